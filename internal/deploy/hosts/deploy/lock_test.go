package deploy

import (
	"bufio"
	"context"
	"io"
	"os/exec"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/deploy/hosts"
)

// TestHolder: the lock is held while lines come in, and free soon after the last,
// though the connection is open still.
func TestHolder(t *testing.T) {
	dir := t.TempDir()
	cmd := exec.Command("sh", "-c", strings.NewReplacer("/etc/systemd/system", dir, "60", "1").Replace(holder))
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	if said, err := bufio.NewReader(out).ReadString('\n'); said != "held\n" {
		t.Fatalf("it says %q: %v", said, err)
	}
	for range 10 {
		if _, err := io.WriteString(in, "\n"); err != nil {
			t.Fatal(err)
		}
		if exec.Command("flock", "-n", dir, "true").Run() == nil {
			t.Fatal("another has it while lines come in")
		}
		time.Sleep(200 * time.Millisecond) // longer than a second, all in all
	}
	if out, err := exec.Command("flock", "-w", "20", dir, "true").CombinedOutput(); err != nil {
		t.Errorf("it is held, and nobody is there any more: %v: %s", err, out)
	}
	in.Close()
	_ = cmd.Wait()
}

// TestLockTaken: a host that another command holds is refused by name.
func TestLockTaken(t *testing.T) {
	f := Fleet{Nodes: []*Node{{Host: hosts.Host{Name: "a"}, Machine: &locked{}}, {Host: hosts.Host{Name: "b"}, Machine: taken{}}}, Say: func(string, string) {}}
	if _, err := f.Lock(t.Context()); err == nil || err.Error() != "b: "+errTaken.Error() {
		t.Errorf("%v, want b to be taken", err)
	}
}

// taken is a host that another holds.
type taken struct{}

func (taken) Exec(_ context.Context, _ io.Reader, out io.Writer, _ ...string) error {
	_, err := io.WriteString(out, "taken\n")
	return err
}

// locked is a host that hears so many lines, and is gone then.
type locked struct{ hears, heard int }

func (l *locked) Exec(_ context.Context, in io.Reader, out io.Writer, words ...string) error {
	if words[0] == "id" {
		_, err := io.WriteString(out, "0\n")
		return err
	}
	if _, err := io.WriteString(out, "held\n"); err != nil {
		return err
	}
	for lines := bufio.NewScanner(in); l.heard < l.hears && lines.Scan(); {
		l.heard++
	}
	return nil
}

// TestLockBeats: the holder hears of us for as long as we hold the lock, and we of
// its end.
func TestLockBeats(t *testing.T) {
	for name, row := range map[string]struct {
		hears, heard int
		said         string
	}{
		"a quarter of an hour": {1000, 90, ""},
		"it is gone":           {3, 3, "a: warning: the host lock was lost with the connection"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := &locked{hears: row.hears}
				said := ""
				f := Fleet{Nodes: []*Node{{Host: hosts.Host{Name: "a"}, Machine: m}}, Say: func(host, line string) { said += host + ": " + line }}
				unlock, err := f.Lock(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				time.Sleep(15*time.Minute - time.Second)
				unlock()
				if m.heard != row.heard || !strings.HasPrefix(said, row.said) || row.said == "" && said != "" {
					t.Errorf("heard %d lines, want %d; said %q", m.heard, row.heard, said)
				}
			})
		})
	}
}
