package journald

import (
	"io"
	"log/slog"
	"regexp"
	"strings"
	"testing"
)

func TestPriorities(t *testing.T) {
	text := func(w io.Writer) slog.Handler {
		return slog.NewTextHandler(w, &slog.HandlerOptions{Level: slog.LevelDebug})
	}
	var out strings.Builder
	log := slog.New(newByLevel(&out, text)).With("node", "a")
	log.Debug("d")
	log.Info("i")
	log.Warn("w")
	log.Error("e")
	slog.New(Handler(&out, text)).Warn("not the journal")
	io.WriteString(marked{&out, 3}, "one\ntwo\n")
	const want = `<7>msg=d node=a
<6>msg=i node=a
<4>msg=w node=a
<3>msg=e node=a
msg="not the journal"
<3>one
<3>two
`
	if got := regexp.MustCompile(`time=\S+ level=\S+ `).ReplaceAllString(out.String(), ""); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}
