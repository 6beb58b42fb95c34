package backups

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/agent/node"
)

// TestReread: damage of what is older is told and counted, and is no reason for a new
// snapshot, which would not mend it.
func TestReread(t *testing.T) {
	for _, row := range []struct {
		damaged []string
		err     error
		result  string
		log     string
	}{
		{result: "good"},
		{damaged: []string{"log/1"}, result: "damaged", log: "level=ERROR msg=\"older snapshots or log segments are damaged"},
		{err: errors.New("away"), result: "failed", log: "level=WARN"},
	} {
		var log bytes.Buffer
		a := bare(t, node.Config{Log: slog.New(slog.NewTextHandler(&log, nil))}, Parts{})
		a.Reread = func(context.Context, int64) ([]string, error) { return row.damaged, row.err }
		a.reread(t.Context())
		all, err := a.Registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(all); !strings.Contains(got, "quorate_backup_rereads_total") || !strings.Contains(got, `value:"`+row.result+`"`) {
			t.Errorf("%s is not counted: %s", row.result, got)
		}
		if !strings.Contains(log.String(), row.log) || row.log == "" && log.Len() > 0 || a.proofs.isDamaged() {
			t.Errorf("%s: damaged %v, and it says\n%s", row.result, a.proofs.isDamaged(), &log)
		}
	}
	a := bare(t, node.Config{}, Parts{})
	a.Reread = func(context.Context, int64) ([]string, error) {
		t.Error("read before what replaces damage is proven")
		return nil, nil
	}
	a.proofs.spoil("")
	a.reread(t.Context())
}
