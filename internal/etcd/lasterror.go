package etcd

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"
	"unicode"

	"github.com/quorate/quorate/internal/sys/pid1"
)

const (
	// ErrorsVar names a file to which the built-in etcd copies its errors and panics. It is set
	// when etcd logs to the journal or a container's output, which the agent cannot always read.
	ErrorsVar  = "QUORATE_ETCD_ERRORS"
	errorsFile = "etcd.errors"

	tailSize    = 1 << 20 // holds the goroutine dump that follows a fatal error
	longestLine = 400
)

func logsToJournal() bool { return isJournal(os.Stderr, os.Getenv("JOURNAL_STREAM")) }

// sharesOutput reports that etcd writes to the agent's standard error, and not to a file.
func sharesOutput() bool { return logsToJournal() || pid1.InPod() }

// LastError returns the last error of an etcd that has exited, in one line, and where its log
// is. dir is the one given to Launch or Adopt. The line is empty if etcd logged no error.
func (p *Process) LastError(dir string) (line, log string) {
	if !sharesOutput() {
		log = filepath.Join(dir, logFile)
		return lastError(tailOf(log, p.logStart)), log
	}
	match := fmt.Sprintf("_PID=%d", p.PID())
	text := tailOf(filepath.Join(dir, errorsFile), 0)
	if !logsToJournal() {
		return lastError(text), "the container's log"
	}
	if text == nil { // an external etcd
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		text, _ = exec.CommandContext(ctx, "journalctl", "--quiet", "--boot", "--output=cat", "--lines=2000", match).Output()
	}
	return lastError(text), "journalctl " + match
}

// tailOf returns the end of a file, from an offset at the earliest; nil if it cannot be read.
func tailOf(path string, from int64) []byte {
	f, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer f.Close()
	size, _ := f.Seek(0, io.SeekEnd)
	if from > size { // the log was trimmed since
		from = 0
	}
	text, _ := io.ReadAll(io.NewSectionReader(f, max(from, size-tailSize), tailSize))
	return text
}

// plainError matches the errors that the Go runtime and the flag parser print.
var plainError = regexp.MustCompile(`^(panic: |fatal error: |flag provided but not defined|flag needs an argument|invalid (boolean )?value )`)

// lastError picks the first fatal message of etcd's last run, or else its last error.
func lastError(log []byte) string {
	var fatal, last string
	for line := range bytes.Lines(log) {
		var entry struct{ Level, Msg, Error string }
		if line[0] != '{' || json.Unmarshal(line, &entry) != nil {
			if plainError.Match(line) {
				fatal = cmp.Or(fatal, string(line))
			}
			continue
		}
		text := strings.TrimSuffix(entry.Msg+": "+entry.Error, ": ")
		switch {
		case entry.Msg == "Running: ": // an adopted etcd's log also holds earlier runs
			fatal, last = "", ""
		case entry.Level == "fatal", entry.Level == "panic":
			fatal = cmp.Or(fatal, text)
		case entry.Level == "error", entry.Msg == "failed to verify flags", entry.Msg == "server error":
			last = text
		}
	}
	return oneLine(cmp.Or(fatal, last))
}

// oneLine makes text fit one line of a terminal.
func oneLine(text string) string {
	text = strings.Join(strings.FieldsFunc(text, func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) }), " ")
	if len(text) > longestLine {
		text = text[:longestLine] + "..."
	}
	return strings.ToValidUTF8(text, "")
}
