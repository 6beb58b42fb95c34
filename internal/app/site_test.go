package app

import (
	"os"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/backup/restore"
	"github.com/quorate/quorate/internal/etcd/locate"
)

func TestRecordedDirectoriesThatNeedConfirming(t *testing.T) {
	ofRoot := map[bool]string{true: "confirm it with --to"}[os.Geteuid() == 0] // another user cannot write there anyway
	for _, c := range []struct {
		setup   locate.Setup
		trusted bool
		want    string
	}{
		{locate.Setup{DataDir: t.TempDir() + "/etcd/default"}, false, ""},
		{locate.Setup{DataDir: "/only/in/a/container"}, true, "this machine has nothing near it"},
		{locate.Setup{DataDir: "/etc/some.d"}, true, ""},
		{locate.Setup{DataDir: "/etc/some.d"}, false, ofRoot},
		{locate.Setup{DataDir: t.TempDir(), WALDir: "/etc/some.d"}, false, ofRoot},
	} {
		err := checkRecorded(restore.Site{Setup: c.setup}, c.trusted)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v, trusted %t: %v, want %q", c.setup, c.trusted, err, c.want)
		}
	}
}
