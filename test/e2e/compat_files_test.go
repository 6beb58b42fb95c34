package e2e

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/hostfiles"
	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
)

// The checks of the fixture "saved-files".

const (
	// savedDir holds the files that etcd's flags name. The fixture has a plain copy of it.
	savedDir = "test-pki"
	// sealedPrefix is what the fixture's rewind names.
	sealedPrefix = "confidential/"
)

var savedModes = map[string]fs.FileMode{"ca.pem": 0o644, "peer.pem": 0o640, "peer-key.pem": 0o600}

// savedFlags name the files. etcd's peer URL is plain, so their dates do not matter.
func (f fixture) savedFlags() []string {
	dir := filepath.Join(f.dir, savedDir)
	return []string{"--peer-trusted-ca-file=" + dir + "/ca.pem", "--peer-cert-file=" + dir + "/peer.pem", "--peer-key-file=" + dir + "/peer-key.pem"}
}

// putsBackSavedFiles: `restore --in-place` plans each file, and each comes back with its content and mode.
// The sealed paths are below writtenIn, so the check applies the plan itself, below another root.
func (f fixture) putsBackSavedFiles() {
	a := f.machine("a", 11)
	a.addr = fixtureHosts[f.kind]
	planned := parsed[struct {
		InPlace struct{ Files []string } `json:"in_place"`
	}](f.t, f.does(f.onStore("restore", "--in-place", "--dry-run", "-o", "json", "--to", a.ownersDir(),
		"--name", "a", "--initial-cluster", "a="+a.url(2380))...)).InPlace.Files

	st, err := store.Open(f.t.Context(), f.store, "test")
	must(f.t, err)
	defer st.Close()
	keys := seal.New(seal.Keys{IdentityFile: filepath.Join(f.dir, "test-keys", "identity.txt"),
		VerifyKeyFiles: []string{filepath.Join(f.dir, "test-keys", "verify.pem")}})
	versions, skipped, err := hostfiles.Load(f.t.Context(), st, keys)
	if err != nil || len(skipped) > 0 {
		f.t.Fatalf("reading the saved files: %v; skipped: %v", err, skipped)
	}
	root := f.t.TempDir()
	p, err := hostfiles.Prepare(versions, hostfiles.Target{Self: cluster.Member{Name: "a", PeerURLs: []string{a.url(2380)}}}, root)
	must(f.t, err)
	must(f.t, p.Apply())

	for name, mode := range savedModes {
		path := filepath.Join(writtenIn, savedDir, name)
		if !slices.Contains(planned, path) {
			f.t.Errorf("the restore would put back %q, want %s too", planned, path)
		}
		info, err := os.Stat(filepath.Join(root, path))
		must(f.t, err)
		back, err := os.ReadFile(filepath.Join(root, path))
		must(f.t, err)
		if same := string(back) == f.read(filepath.Join(savedDir, name)); !same || info.Mode() != mode {
			f.t.Errorf("%s is back with mode %s, want %s; same content: %t", name, info.Mode(), mode, same)
		}
	}
}

// opensSealedOrder: the journal shows the rewind's prefix with the keys, and only with them.
func (f fixture) opensSealedOrder() {
	must(f.t, containsAll(f.does(f.onStore("journal")...), []string{sealedPrefix}))
	f.keys = nil
	if out := f.does(f.onStore("journal")...); strings.Contains(out, sealedPrefix) || !strings.Contains(out, "rewind") {
		f.t.Errorf("without the keys, want the rewind without its prefix:\n%s", out)
	}
}

// remembersSavedFiles: saved-files.json alone gives the store the release's version again.
// The check also decodes the times in unshipped.json.
func (f fixture) remembersSavedFiles() {
	times := parsed[struct{ Times chain.Sightings }](f.t, f.packed("unshipped.json")).Times
	if len(times) == 0 || times.Until(times[len(times)-1].Index).Before(f.last().Idle) {
		f.t.Errorf("unshipped.json has the times %+v, want etcd idle until after %s", times, f.last().Idle)
	}

	versions, err := fs.Glob(os.DirFS(f.dir), "store/test/files/*/*.json")
	if len(versions) != 1 {
		f.t.Fatalf("the fixture has the versions %q, want one: %v", versions, err)
	}
	want := f.read(versions[0])
	must(f.t, os.RemoveAll(f.object("files")))
	a := f.machine("a", 11)
	a.addr = fixtureHosts[f.kind]
	f.unpackDataDir(a)
	f.unpack("owners-dir.zip", a.ownersDir())
	etcd := exec.Command(program, append([]string{"etcd", "--name=a", "--data-dir=" + a.ownersDir(), "--listen-client-urls=" + a.url(2379),
		"--advertise-client-urls=" + a.url(2379), "--listen-peer-urls=" + a.url(2380), "--initial-advertise-peer-urls=" + a.url(2380)}, f.savedFlags()...)...)
	must(f.t, etcd.Start())
	f.t.Cleanup(func() { _, _ = etcd.Process.Kill(), etcd.Wait() })
	a.wantState(f.last())
	f.startBesideOwner(a)
	f.eventually(time.Minute, "the version is in the store again", func() error {
		_, err := os.Stat(filepath.Join(f.dir, versions[0]))
		return err
	})
	if got := f.read(versions[0]); got != want {
		f.t.Errorf("the version is stored as\n%s\nwant\n%s", got, want)
	}
}
