package bugreport

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/dustin/go-humanize"
)

// recentSize is how many bytes of its log an agent keeps, at least.
const recentSize = 256 << 10

// RecentLog keeps the end of the agent's log in memory: the agent cannot read back what it has
// written to systemd's journal or to a pipe. The zero value is ready, and safe for concurrent use.
type RecentLog struct {
	mu           sync.Mutex
	older, newer []byte
}

// Handler records messages from the level info up, whatever the agent's own level and format.
func (l *RecentLog) Handler() slog.Handler {
	return slog.NewJSONHandler(l, &slog.HandlerOptions{ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if a.Value.Kind() == slog.KindDuration {
			a.Value = slog.StringValue(a.Value.String())
		}
		return a
	}})
}

// Write takes one whole line.
func (l *RecentLog) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.newer) >= recentSize {
		l.older, l.newer = l.newer, l.older[:0]
	}
	l.newer = append(l.newer, line...)
	return len(line), nil
}

func (l *RecentLog) read() []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	return bytes.Join([][]byte{l.older, l.newer}, nil)
}

var (
	// traceLine is a line of a Go stack trace. A call's arguments are dropped: they are memory contents.
	traceLine = regexp.MustCompile(`^(?:(goroutine \d+ [^"]*\]:|\t\S+\.(?:go|s):\d+|created by \S+)|([\w./@%-]+\.[\w.()*\[\]-]+)\([^()]*\)$)`)
	crashLine = regexp.MustCompile(`^(panic: |fatal error: |flag provided but not defined)`)
	// etcd34Line is a line of etcd 3.4's text log, with its package.
	etcd34Line = regexp.MustCompile(`^[\d-]+ [\d:.]+ [CEWNI] \| ([\w/]+): |^(raft)[\d/]+ [\d:]+ `)
)

// newestLog redacts from the end, and stops after half of the time that ctx has left. On a busy machine
// the whole log takes longer.
func (r *Redactor) newestLog(ctx context.Context, allowed fields, log []byte) (string, error) {
	const chunk = 16 << 10
	deadline, _ := ctx.Deadline()
	until, text := time.Now().Add(time.Until(deadline)/2), ""
	for {
		start := bytes.LastIndexByte(log[:max(0, len(log)-chunk)], '\n') + 1
		if text, log = r.log(allowed, log[start:])+text, log[:start]; len(log) == 0 {
			return text, nil
		}
		if time.Now().After(until) {
			return text, fmt.Errorf("its oldest %s are left out, because the machine is too busy to redact them in time", humanize.IBytes(uint64(len(log))))
		}
	}
}

// log redacts a log line by line. It says where it has left out lines of unknown form.
func (r *Redactor) log(allowed fields, log []byte) string {
	var out strings.Builder
	skipped := 0
	mark := func() {
		if skipped > 0 {
			fmt.Fprintf(&out, "[lines omitted: %d]\n", skipped)
		}
		skipped = 0
	}
	for line := range strings.Lines(string(log)) {
		if kept := r.logLine(allowed, strings.TrimRight(line, "\r\n")); kept != "" {
			mark()
			out.WriteString(kept + "\n")
		} else if strings.TrimSpace(line) != "" {
			skipped++
		}
	}
	mark()
	return out.String()
}

// logLine returns "" for a line that is not known to be safe. etcd's debug lines dump requests.
func (r *Redactor) logLine(allowed fields, line string) string {
	tree, err := decode([]byte(line))
	if entry, ok := tree.(map[string]any); ok && err == nil {
		if entry["level"] == "debug" {
			return ""
		}
		for name, v := range entry {
			if _, nested := v.(map[string]any); nested { // even its keys may be data
				v = omitted
			}
			entry[name] = r.value(allowed, name, v)
		}
		return inReadingOrder(entry)
	}
	if m := etcd34Line.FindStringSubmatch(line); m != nil && etcdPackages[m[1]+m[2]] || crashLine.MatchString(line) {
		return r.Text(line)
	}
	if m := traceLine.FindStringSubmatch(line); m != nil {
		return m[1] + m[2]
	}
	return ""
}

// inReadingOrder encodes a log entry with its time, level and message first.
func inReadingOrder(entry map[string]any) string {
	var parts []string
	for _, name := range []string{"time", "ts", "level", "msg"} {
		if v, ok := entry[name]; ok {
			parts = append(parts, fmt.Sprintf("%q:%s", name, encode(v)))
			delete(entry, name)
		}
	}
	if rest := encode(entry); len(entry) > 0 {
		parts = append(parts, string(rest[1:len(rest)-1]))
	}
	return "{" + strings.Join(parts, ",") + "}"
}
