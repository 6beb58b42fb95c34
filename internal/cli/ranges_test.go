package cli

import (
	"regexp"
	"strings"
	"testing"

	etcdversion "go.etcd.io/etcd/api/v3/version"

	"github.com/quorate/quorate/internal/testutil/storefixture"
)

func TestCommandsShowTheSameRanges(t *testing.T) {
	dir, _ := storefixture.Write(t, etcdversion.Version, true, nil)
	on := func(line string) (out, errOut string, err error) {
		return quorate(append(strings.Fields(line), "--store", "file://"+dir, "--cluster", "test")...)
	}
	out, errOut, err := on("backup list")
	shown := regexp.MustCompile(`restorable: (\S+) to (\S+) \(epoch 1, revisions (\d+) to (64)\)`).FindStringSubmatch(errOut)
	if err != nil || shown == nil || strings.Count(out, "\n") != 4 {
		t.Fatalf("%v\n%s%s", err, out, errOut)
	}
	for _, bound := range shown[1:] {
		if _, _, err := on("data get k --at " + bound); err != nil {
			t.Errorf("--at %s: %v", bound, err)
		}
	}
	for _, line := range []string{"restore --dry-run", "restore --to " + t.TempDir(), "backup export " + t.TempDir() + "/x.db", "data get k"} {
		if _, _, err := on(line + " --at 2020-01-01T00:00:00Z"); err == nil || strings.Count(err.Error(), shown[0]) != 1 {
			t.Errorf("%s: %v", line, err)
		}
	}
}
