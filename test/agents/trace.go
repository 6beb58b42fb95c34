package agents

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// trace is everything that has happened in a run: faults, commands, and the agents' logs. It has
// its own lock, so that it can be read while a run hangs.
type trace struct {
	mu    sync.Mutex
	began time.Time
	lines []string
	ticks atomic.Int64 // heartbeats of virtual time
}

const longestLine = 360

func (t *trace) add(who, text string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lines = append(t.lines, fmt.Sprintf("%8.3f %-3s %.*s", time.Since(t.began).Seconds(), who, longestLine, strings.ReplaceAll(text, "\n", "; ")))
}

func (t *trace) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return strings.Join(t.lines, "\n")
}

// note adds an event on a machine, or with nil one of the schedule, which stands out as "==".
func (w *world) note(m *machine, format string, args ...any) {
	who := "=="
	if m != nil {
		who = m.label
	}
	w.trace.add(who, fmt.Sprintf(format, args...))
}

// agentLog is the slog.Handler that adds one agent's log to the trace.
type agentLog struct {
	run   *run
	attrs string
}

func (agentLog) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelInfo }
func (l agentLog) WithGroup(string) slog.Handler                  { return l }

func (l agentLog) WithAttrs(attrs []slog.Attr) slog.Handler {
	for _, a := range attrs {
		l.attrs += " " + a.String()
	}
	return l
}

func (l agentLog) Handle(_ context.Context, r slog.Record) error {
	if l.run.crashed() {
		return nil
	}
	code, text, attrs := "", r.Message, l.attrs
	for a := range r.Attrs {
		switch a.Key {
		case "decision": // it includes the message
			text = a.Value.String()
		case "code":
			code = "[" + a.Value.String() + "] "
		default:
			attrs += " " + a.String()
		}
	}
	if text = code + text + attrs; r.Level > slog.LevelInfo {
		text = r.Level.String() + " " + text
	}
	m := l.run.m
	m.w.note(m, "%s", strings.ReplaceAll(text, m.w.root, ""))
	return nil
}
