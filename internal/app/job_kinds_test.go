package app

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/kinds"
)

func TestJobsFailureKeepsItsKind(t *testing.T) {
	for _, want := range []cluster.FailureKind{{}, {FullStore: "s3://b"}, {FullStore: "file:///d", Reserve: true}} {
		child := serveJob(func(context.Context, struct{}) (Taken, error) {
			return Taken{}, kinds.Mark(errors.New("reworded"), want)
		})
		_, err := runJob[Taken](t.Context(), TakeSubcommand, struct{}{}, time.Second, func(cmd *exec.Cmd) error {
			fmt.Fprintln(cmd.Stderr, child(t.Context(), strings.NewReader("{}"), cmd.Stdout))
			return errors.New("exit status 1")
		})
		if kinds.Of(err) != want || err.Error() != "exit status 1: reworded" {
			t.Errorf("got %q with %+v, want %+v", err, kinds.Of(err), want)
		}
	}
}
