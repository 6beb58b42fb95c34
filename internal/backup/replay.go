package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/sys/child"
	"github.com/quorate/quorate/internal/sys/scratch"
	"github.com/quorate/quorate/internal/sys/socket"
)

const (
	// lookEvery is the pace of asking the private etcd whether it serves.
	lookEvery = 20 * time.Millisecond
	// stopGrace is what it gets between SIGTERM and SIGKILL.
	stopGrace = 30 * time.Second
	logTail   = 2 << 10
)

// replay runs etcd alone on a data directory until it has applied its whole
// log, and stops it. It listens on unix sockets in a directory of our own: no
// old member and no client can reach it, and no port can be taken. There is no
// time limit but ctx, because a long log takes long. The process has ended
// when replay returns.
func replay(ctx context.Context, etcd []string, dataDir, logFile string) error {
	// The short election spares a second, for there is nobody to elect but itself.
	flags := privateFlags(dataDir, "--force-new-cluster", "--heartbeat-interval=10", "--election-timeout=100")
	return privately(ctx, etcd, flags, logFile, func(p process, at string) error {
		client := overSocket(at, clientURL)
		return p.until(ctx, "it was ready", func() bool { return serves(ctx, client) })
	})
}

// What a private etcd listens at: sockets in its working directory. Up to 3.6
// etcd wants a host and a port even there.
const (
	clientURL  = "unix://localhost:1"
	peerURL    = "unix://localhost:2"
	metricsURL = "unix://localhost:3"
)

// privately runs etcd in a directory of its own for sockets, which done is told,
// until that returns, and stops it.
func privately(ctx context.Context, argv, flags []string, logFile string, done func(p process, sockets string) error) error {
	sockets, err := scratch.Dir("quorate-", filepath.Dir(logFile))
	if err != nil {
		return err
	}
	defer os.RemoveAll(sockets)
	log, err := os.OpenFile(logFile, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()

	cmd := exec.Command(argv[0], slices.Concat(argv[1:], flags)...)
	cmd.Env = withoutEtcd(os.Environ())
	cmd.Dir = sockets
	cmd.Stdout, cmd.Stderr = log, log
	started, err := child.Start(cmd)
	if err != nil {
		return fmt.Errorf("starting a temporary etcd: %w", err)
	}
	p := process{started}
	err = done(p, sockets)
	if stopErr := p.stop(ctx); err == nil && stopErr != nil {
		err = fmt.Errorf("stopping it: %w", stopErr)
	}
	if err == nil {
		return nil
	}
	said := tailOf(log)
	if ctx.Err() == nil && p.State().ExitCode() > 0 && !etcd.BlamesMachine(said) {
		err = fmt.Errorf("%w: %w", ErrCrashed, err)
	}
	return fmt.Errorf("replaying the log in a temporary etcd: %w%s", err, said)
}

// ErrCrashed says that a temporary etcd exited with an error, which does not blame the machine.
var ErrCrashed = errors.New("etcd crashed")

// privateFlags are those of every private etcd, and are understood since 3.5. A quota would raise
// an alarm that outlives the seed, so there is none.
func privateFlags(dataDir string, more ...string) []string {
	return append([]string{
		"--name=seed",
		"--data-dir=" + dataDir,
		"--listen-client-urls=" + clientURL,
		"--advertise-client-urls=" + clientURL,
		"--listen-peer-urls=" + peerURL,
		"--initial-advertise-peer-urls=" + peerURL,
		"--initial-cluster=seed=" + peerURL,
		"--quota-backend-bytes=-1",
		"--log-level=warn",
	}, more...)
}

// withoutEtcd drops etcd's own variables: one that doubles a flag is fatal, and
// any other would be a setting that nobody meant for this process.
func withoutEtcd(env []string) []string {
	return slices.DeleteFunc(env, func(e string) bool { return strings.HasPrefix(e, "ETCD_") })
}

// process is a private etcd.
type process struct{ *child.Process }

// overSocket is a client of what listens at a URL, whose file is in the directory.
func overSocket(dir, url string) *http.Client {
	file := filepath.Join(dir, strings.TrimPrefix(url, "unix://"))
	return &http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			reach, release, err := socket.Reachable(file)
			if err != nil {
				return nil, err
			}
			defer release()
			var d net.Dialer
			return d.DialContext(ctx, "unix", reach)
		},
	}}
}

// until waits for it to be so, or for its end.
func (p process) until(ctx context.Context, what string, so func() bool) error {
	again := time.Tick(lookEvery)
	for !so() {
		select {
		case <-again:
		case <-p.Ended():
			return fmt.Errorf("etcd exited: %w", errors.Join(p.Wait(), errors.New("before "+what)))
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// serves is a linearizable read, which etcd answers only when it has applied
// everything committed before. Users and alarms do not stop it.
func serves(ctx context.Context, client *http.Client) bool {
	resp, err := get(ctx, client, "/health?exclude=NOSPACE&exclude=CORRUPT")
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, 4<<10))
	return err == nil && resp.StatusCode == http.StatusOK && bytes.Contains(body, []byte(`"health":"true"`))
}

func get(ctx context.Context, client *http.Client, path string) (*http.Response, error) {
	req, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://etcd"+path, nil) // the paths are valid
	return client.Do(req)
}

// stop asks it to end, and makes it end: at once when nobody wants the result
// any more.
func (p process) stop(ctx context.Context) error {
	if err := p.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	select {
	case <-p.Ended():
	case <-time.After(stopGrace):
	case <-ctx.Done():
	}
	p.Kill() // nothing, if it has ended
	return endedBy(p.State(), syscall.SIGTERM)
}

// endedBy is content with a clean exit and with the end that we asked for:
// etcd, having closed its database, sends the signal to itself again.
func endedBy(state *os.ProcessState, sig syscall.Signal) error {
	status, ok := state.Sys().(syscall.WaitStatus)
	if state.Success() || ok && status.Signaled() && status.Signal() == sig {
		return nil
	}
	return fmt.Errorf("etcd exited with %v", state)
}

// tailOf is the end of etcd's own words, for the error.
func tailOf(log *os.File) string {
	size, err := log.Seek(0, io.SeekEnd)
	if err != nil || size == 0 {
		return ""
	}
	b := make([]byte, min(size, logTail))
	n, err := log.ReadAt(b, size-int64(len(b)))
	if err != nil {
		return ""
	}
	return "; etcd's output: " + strings.TrimSpace(string(b[:n]))
}
