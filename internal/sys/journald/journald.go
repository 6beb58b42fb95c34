// Package journald gives log lines their priority in systemd's journal, so that
// `journalctl -p warning` finds them. See sd-daemon(3).
package journald

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"

	"github.com/coreos/go-systemd/v22/journal"
)

// priorities are syslog's numbers for debug, info, warning and error.
var priorities = [...]int{7, 6, 4, 3}

func rank(l slog.Level) int { return min(max(int(l-slog.LevelDebug)/4, 0), len(priorities)-1) }

func isJournal(w io.Writer) bool {
	is, _ := journal.StderrIsJournalStream()
	return is && w == os.Stderr
}

// Writer returns w, with every line marked with the level if w is the journal.
func Writer(w io.Writer, level slog.Level) io.Writer {
	if !isJournal(w) {
		return w
	}
	return marked{w, priorities[rank(level)]}
}

// Handler returns build(w), with every record marked with its level if w is the journal.
func Handler(w io.Writer, build func(io.Writer) slog.Handler) slog.Handler {
	if !isJournal(w) {
		return build(w)
	}
	return newByLevel(w, build)
}

// marked takes whole lines, and passes them on in one write: etcd shares the stream.
type marked struct {
	to       io.Writer
	priority int
}

func (m marked) Write(text []byte) (int, error) {
	var out []byte
	for line := range bytes.Lines(text) {
		out = fmt.Appendf(out, "<%d>%s", m.priority, line)
	}
	if _, err := m.to.Write(out); err != nil {
		return 0, err
	}
	return len(text), nil
}

// byLevel has one handler for each priority.
type byLevel [len(priorities)]slog.Handler

func newByLevel(w io.Writer, build func(io.Writer) slog.Handler) (b byLevel) {
	for i, priority := range priorities {
		b[i] = build(marked{w, priority})
	}
	return b
}

func (b byLevel) Enabled(ctx context.Context, l slog.Level) bool { return b[rank(l)].Enabled(ctx, l) }

func (b byLevel) Handle(ctx context.Context, r slog.Record) error {
	return b[rank(r.Level)].Handle(ctx, r)
}

func (b byLevel) WithAttrs(attrs []slog.Attr) slog.Handler {
	for i := range b {
		b[i] = b[i].WithAttrs(attrs)
	}
	return b
}

func (b byLevel) WithGroup(name string) slog.Handler {
	for i := range b {
		b[i] = b[i].WithGroup(name)
	}
	return b
}
