package volume

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
)

// share is a node with a directory store. A link stands in for the mount.
type share struct {
	*Stores
	t        *testing.T
	dir      string
	at       probe
	accepted int
}

func (s *share) must(err error) {
	if s.t.Helper(); err != nil {
		s.t.Fatal(err)
	}
}

func (s *share) mount(v cluster.Volume, withLedger bool) {
	target, link := s.t.TempDir(), filepath.Join(s.dir, "store")
	if withLedger {
		epoch := filepath.Join(target, "test/ledger/0000000001")
		s.must(errors.Join(os.MkdirAll(epoch, 0o700), os.WriteFile(filepath.Join(epoch, "charter.json"), nil, 0o600)))
	}
	s.must(errors.Join(os.RemoveAll(link), os.Symlink(target, link)))
	s.at.volume = v
}

func (s *share) start() {
	st, err := store.Open(s.t.Context(), "file://"+filepath.Join(s.dir, "store"), "test")
	s.must(err)
	s.Stores = GuardStores(node.New(node.Config{DataDir: s.dir}), &s.at, st, nil)
	s.Accepted = func() { s.accepted++ }
	s.fstab = filepath.Join(s.dir, "fstab")
}

func (s *share) wantDown(down bool) {
	s.t.Helper()
	ctx, d := s.t.Context(), s.all[0]
	s.look(ctx, d)
	if notice := s.NoticeOf(node.Unavailable); strings.Contains(notice, "touch "+s.waiver(d)) != down {
		s.t.Errorf("status: %q", notice)
	}
	second := func(_ any, err error) error { return err }
	for i, err := range []error{d.Create(ctx, "a", nil), d.Delete(ctx, "a"), d.Put(ctx, "b", nil), second(d.Upload(ctx, "b", strings.NewReader("b"))),
		second(d.Read(ctx, "a")), second(d.NewReader(ctx, "a")), second(d.Size(ctx, "a")), second(d.List(ctx, "log/"))} {
		if answered := err == nil || errors.Is(err, store.ErrNotFound); answered == down {
			s.t.Errorf("request %d: %v", i, err)
		}
	}
	if _, err := os.Stat(filepath.Join(d.Folder(), "b")); down && err == nil {
		s.t.Error("an object was written")
	}
}

func TestStoreNotMounted(t *testing.T) {
	for name, row := range map[string]struct {
		was, now     cluster.Volume
		ledger, down bool
	}{
		"unmounted":                        {mounted, unmounted, false, true},
		"an old ledger beneath the mount":  {mounted, unmounted, true, true},
		"an empty volume hides the store":  {unmounted, mounted, false, true},
		"moved onto a volume":              {unmounted, mounted, true, false},
		"an ordinary directory is emptied": {unmounted, unmounted, false, false},
		"a mounted share is emptied":       {mounted, mounted, false, false},
		"the mounts are unknown":           {mounted, cluster.Volume{}, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := &share{t: t, dir: t.TempDir()}
			s.mount(row.was, true)
			s.start()
			s.must(os.WriteFile(s.waiver(s.all[0]), nil, 0o600)) // it must not cover a later fault
			s.wantDown(false)
			s.mount(row.now, row.ledger)
			s.wantDown(row.down)
			s.start()
			if s.wantDown(row.down); !row.down {
				return
			}
			s.mount(row.was, true)
			s.wantDown(false)
			s.mount(row.now, row.ledger)
			s.must(os.WriteFile(s.waiver(s.all[0]), nil, 0o600))
			s.wantDown(false)
			s.start()
			if s.wantDown(false); s.accepted != 1 {
				t.Errorf("accepted %d times", s.accepted)
			}
		})
	}
}

func TestStoreNeverSeen(t *testing.T) {
	s := &share{t: t, dir: t.TempDir()}
	s.mount(unmounted, false)
	s.start()
	s.must(os.WriteFile(s.fstab, []byte("/dev/a / ext4\n#nas:/q /data nfs\nnas:/r /dat nfs\n"), 0o600))
	s.wantDown(false)
	s.mount(unmounted, false)
	s.must(os.WriteFile(s.fstab, []byte("nas:/q /data/ nfs nofail\n"), 0o600))
	s.wantDown(true)
	s.mount(mounted, false)
	s.wantDown(false)
}

func TestOnlyTheLeaderSeesTheStore(t *testing.T) {
	s := &share{t: t, dir: t.TempDir()}
	hears := func(reports ...cluster.Report) {
		s.Publish(&node.Snapshot{Observation: plan.Observation{Ledger: plan.Ledger{Charter: cluster.Absent[cluster.Charter]()}, Reports: reports}})
	}
	s.mount(unmounted, false)
	s.start()
	hears(cluster.Report{Name: "b", Keeper: true, Backup: &cluster.Backup{}, Care: cluster.Care{Store: "it is lost"}})
	s.wantDown(false)
	s.mount(unmounted, false)
	hears(cluster.Report{Name: "b", Keeper: true, Backup: &cluster.Backup{}})
	s.wantDown(true)
	hears() // this node leads now
	s.wantDown(true)
	s.mount(mounted, true)
	s.wantDown(false)
}
