//go:build integration

package etcd

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

// Whatever Args makes, the version that it is made for takes.
func TestArgsAreKnownToEveryVersion(t *testing.T) {
	files := TLSFiles{Cert: "c", Key: "k", CA: "a"}
	c := Config{Name: "a", DataDir: "/d", AdvertiseHost: "127.0.59.1", ClientPort: 1, PeerPort: 2, Client: files, Peer: files, ClientCertAuth: true}
	for _, version := range []string{etcdbin.V34, etcdbin.OldV35, etcdbin.V35, etcdbin.V36, etcdbin.V37} {
		bin := Binary{Path: etcdbin.Etcd(t, version)}
		v, err := bin.Check(limit(t), nil)
		if err != nil {
			t.Fatal(err)
		}
		args := Args(v, c, Start{State: StateNew, InitialCluster: "a=https://127.0.59.1:2", Token: "t", ForceNewCluster: true})
		if _, err := bin.Check(limit(t), args); err != nil {
			t.Error(err)
		}
	}
}

func TestOffersOfADirectory(t *testing.T) {
	dir := etcdbin.Directory(t, etcdbin.V37, etcdbin.V35)
	write(t, filepath.Join(dir, "README"), "not a version")
	write(t, filepath.Join(dir, "empty", "etcdctl"), "not etcd")
	o, err := OpenOffers(limit(t), dir, t.TempDir(), []string{"--snapshot-count=7"})
	if err != nil {
		t.Fatal(err)
	}
	wantOffers(t, o, "3.5.37 3.7.5")
	etcdbin.Add(t, dir, etcdbin.V36)
	if err := o.Refresh(limit(t)); err != nil {
		t.Fatal(err)
	}
	wantOffers(t, o, "3.5.37 3.6.18 3.7.5")
	if c, ok := o.Exact(Version{Major: 3, Minor: 6, Patch: 18}); !ok || c.Binary.Path != filepath.Join(dir, "3.6.18", "etcd") {
		t.Errorf("3.6.18: %v %v", c, ok)
	}
	if c, ok := o.Exact(Version{Major: 3, Minor: 6, Patch: 13}); ok {
		t.Errorf("3.6.13: %v", c)
	}
	if c, ok := o.OfMinor(Version{Major: 3, Minor: 6}); !ok || c.Version.Patch != 18 || c.Command()[0] != c.Binary.Path {
		t.Errorf("3.6: %v %v", c, ok)
	}
	if c, ok := o.OfMinor(Version{Major: 3, Minor: 4, Patch: 1}); ok {
		t.Errorf("3.4: %v", c)
	}
	if c := o.Newest(); c.Version != builtInVersion {
		t.Errorf("newest: %v", c)
	}
}

// TestTakeFlags: flags that the etcd that runs knows count from then on. What it does not
// know changes nothing: it could come back as a newer one. Nor, where it is not there any
// more, does what one of those that are does not know.
func TestTakeFlags(t *testing.T) {
	o, err := OpenOffers(limit(t), etcdbin.Directory(t, etcdbin.V37, etcdbin.V35), t.TempDir(), nil)
	if err != nil {
		t.Fatal(err)
	}
	gates := []string{"--feature-gates=InitialCorruptCheck=true"}
	for _, ran := range []Version{{Major: 3, Minor: 5, Patch: 37}, {Major: 3, Minor: 6, Patch: 18}} {
		if err := o.TakeFlags(limit(t), ran, gates); err == nil || !strings.Contains(err.Error(), "3.5.37") {
			t.Errorf("%s runs, and 3.5 does not know it: %v", ran, err)
		}
	}
	for want, flags := range map[string][]string{"3.5.37 3.7.5": {"--snapshot-count=7"}, "3.7.5": gates} {
		if err := o.TakeFlags(limit(t), builtInVersion, flags); err != nil {
			t.Error(err)
		}
		if err := o.Refresh(limit(t)); err != nil {
			t.Error(err)
		}
		wantOffers(t, o, want)
	}
}

// A directory's name is a hint; the binary says what it is.
func TestOffersBelieveTheBinary(t *testing.T) {
	dir := etcdbin.Directory(t, etcdbin.V35)
	path := filepath.Join(dir, "3.5.37")
	if err := os.Rename(path, filepath.Join(dir, "3.6.18")); err != nil {
		t.Fatal(err)
	}
	o, err := OpenOffers(limit(t), dir, t.TempDir(), nil)
	if err != nil {
		t.Fatal(err)
	}
	wantOffers(t, o, "3.5.37")
	if err := os.Remove(filepath.Join(dir, "3.6.18", "etcd")); err != nil {
		t.Fatal(err)
	}
	if err := o.Refresh(limit(t)); err == nil || !strings.Contains(err.Error(), "without a VERSION/etcd") {
		t.Errorf("of an empty directory: %v", err)
	}
	wantOffers(t, o, "3.5.37") // what was found last
	if err := os.Symlink(etcdbin.Etcd(t, etcdbin.V36), filepath.Join(dir, "3.6.18", "etcd")); err != nil {
		t.Fatal(err)
	}
	if err := o.Refresh(limit(t)); err != nil {
		t.Fatal(err)
	}
	wantOffers(t, o, "3.6.18") // replaced in its place
}

// A version that does not know a flag is not offered, and says which; the
// others are. Where it is the only one, that is the error.
func TestOffersNameTheFlagAndTheVersion(t *testing.T) {
	flags := []string{"--enable-v2", "--experimental-initial-corrupt-check"}
	dir := etcdbin.Directory(t, etcdbin.V35, etcdbin.V36)
	write(t, filepath.Join(dir, "broken", "etcd"), "no program")
	o, err := OpenOffers(limit(t), dir, t.TempDir(), flags)
	if err != nil {
		t.Fatal(err)
	}
	wantOffers(t, o, "3.5.37")
	var said []string
	for _, u := range o.Unfit() {
		said = append(said, fmt.Sprint(u.Version, " ", u.Err))
	}
	all := strings.Join(said, "\n")
	if len(said) != 2 || !strings.Contains(all, "3.6.18 etcd-flags: unknown flag --enable-v2 (checking the flags with etcd 3.6.18)") || !strings.Contains(all, filepath.Join("broken", "etcd")) {
		t.Errorf("unfit: %s", all)
	}
	_, err = OpenOffers(limit(t), BuiltInSpec, t.TempDir(), flags)
	if err == nil || !strings.Contains(err.Error(), "(checking the flags with etcd 3.7.5)") || strings.Count(err.Error(), "etcd-flags:") != 2 {
		t.Errorf("built in: %v; want both flags named", err)
	}
}

func TestOffersOfOne(t *testing.T) {
	o, err := OpenOffers(limit(t), BuiltInSpec, t.TempDir(), nil)
	if err != nil {
		t.Fatal(err)
	}
	wantOffers(t, o, "3.7.5")
	if o, err = OpenOffers(limit(t), etcdbin.Etcd(t, etcdbin.V35), t.TempDir(), nil); err != nil {
		t.Fatal(err)
	}
	wantOffers(t, o, "3.5.37")
	if _, err = OpenOffers(limit(t), filepath.Join(t.TempDir(), "etcd"), t.TempDir(), nil); err == nil || !strings.HasPrefix(err.Error(), "etcd: ") {
		t.Errorf("of nothing: %v", err)
	}
}

// release is an archive as etcd publishes them.
func release(t *testing.T, name string, content []byte) []byte {
	var buf bytes.Buffer
	zipped := gzip.NewWriter(&buf)
	archive := tar.NewWriter(zipped)
	for _, f := range []struct {
		name    string
		content []byte
	}{{"etcd-v3.5.37/README", []byte("read me")}, {name, content}} {
		if err := archive.WriteHeader(&tar.Header{Name: f.name, Typeflag: tar.TypeReg, Mode: 0o755, Size: int64(len(f.content))}); err != nil {
			t.Fatal(err)
		}
		if _, err := archive.Write(f.content); err != nil {
			t.Fatal(err)
		}
	}
	if err := archive.Close(); err != nil {
		t.Fatal(err)
	}
	if err := zipped.Close(); err != nil {
		t.Fatal(err)
	}
	return buf.Bytes()
}

// TestOffersOfAURL: fetched once, by its hash, whole or not at all.
func TestOffersOfAURL(t *testing.T) {
	program, err := os.ReadFile(etcdbin.Etcd(t, etcdbin.V35))
	if err != nil {
		t.Fatal(err)
	}
	archive := release(t, "etcd-v3.5.37/etcd", program)
	for name, content := range map[string][]byte{"a program": program, "a release": archive} {
		dir := t.TempDir()
		url, asked := served(t, &content)
		spec := url + sumOf(content)
		for range 2 {
			o, err := OpenOffers(limit(t), spec, dir, nil)
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			wantOffers(t, o, "3.5.37")
		}
		if *asked != 1 {
			t.Errorf("%s: fetched %d times", name, *asked)
		}
	}
	for name, c := range map[string]struct {
		content []byte
		sum     string
		want    string
	}{
		"other content":         {program[:len(program)-1], sumOf(program), "does not match the one in --etcd"},
		"nothing":               {nil, sumOf(program), "404"},
		"an archive without it": {release(t, "etcd/etcdctl", program), "", "no file named etcd"},
		"half an archive":       {archive[:len(archive)/2], "", "unexpected EOF"},
	} {
		dir := t.TempDir()
		url, _ := served(t, &c.content)
		if c.sum == "" {
			c.sum = sumOf(c.content)
		}
		_, err := OpenOffers(limit(t), url+c.sum, dir, nil)
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v; want %q and no secret", name, err, c.want)
		}
		left, err := os.ReadDir(filepath.Join(dir, "binaries", c.sum))
		if err != nil || len(left) > 0 {
			t.Errorf("%s leaves %v %v", name, left, err)
		}
	}
}
