package etcd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// RecentFile is beside the file that ErrorsVar names. The built-in etcd copies its log to it, and
// keeps the part before in RecentFile+".1". Unlike the errors, the copy outlasts a restart.
const RecentFile = "etcd.recent"

// RecentLog returns about the last MiB of the log of the node's etcd, in whole lines. dir is the one
// given to Launch. With an error it may still return what earlier runs have logged.
func RecentLog(ctx context.Context, dir string, state cluster.EtcdState) ([]byte, error) {
	name := logFile
	if sharesOutput() {
		name = RecentFile
	}
	path := filepath.Join(dir, name)
	log := lastLines(path)
	if len(log) < tailSize/2 {
		log = append(lastLines(path+".1"), log...)
	}
	switch _, err := os.Stat(filepath.Join(dir, errorsFile)); {
	case state.Foreign:
		return log, errors.New("quorate did not start this etcd, and does not know where it logs")
	case !sharesOutput() && len(log) == 0:
		return nil, fmt.Errorf("%s is missing, empty or unreadable; etcd may not have started yet", path)
	case !sharesOutput():
		return log, nil
	case err == nil && len(log) > 0: // the last run was of the built-in etcd
		return append(log, crashOutput(lastLines(filepath.Join(dir, errorsFile)))...), nil
	case !logsToJournal():
		return log, errors.New("this etcd logs only to the container's output; read that with `kubectl logs`")
	case state.PID == 0:
		return log, errors.New("etcd is not running, and logs only to systemd's journal; read that with `journalctl -u quorate`")
	}
	match := fmt.Sprintf("_PID=%d", state.PID)
	if text, _ := exec.CommandContext(ctx, "journalctl", "--quiet", "--boot", "--output=cat", "--lines=2000", match).Output(); len(text) > 0 {
		return text, nil
	}
	return log, fmt.Errorf("this etcd logs only to systemd's journal, which the agent may not read; use `journalctl %s` on the node", match)
}

// lastLines is tailOf without a first line that was cut.
func lastLines(path string) []byte {
	text := tailOf(path, 0)
	if len(text) == tailSize {
		_, text, _ = bytes.Cut(text, []byte("\n"))
	}
	return text
}

// crashOutput returns what the Go runtime has added to a JSON log.
func crashOutput(log []byte) []byte {
	return slices.Concat(slices.DeleteFunc(slices.Collect(bytes.Lines(log)), func(line []byte) bool { return line[0] == '{' })...)
}
