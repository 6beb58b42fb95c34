package hostfiles

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/locate"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/pki"
)

type failer interface {
	Helper()
	Fatal(...any)
}

func must(t failer, err error) {
	if t.Helper(); err != nil {
		t.Fatal(err)
	}
}

func newKeys(t *testing.T) *seal.Sealer {
	dir := t.TempDir()
	must(t, seal.Generate(dir))
	recipient, err := os.ReadFile(dir + "/recipient.txt")
	must(t, err)
	return seal.New(seal.Keys{Recipients: strings.Fields(string(recipient)), IdentityFile: dir + "/identity.txt", SignKeyFile: dir + "/sign.pem"})
}

func newStore(t *testing.T) *store.Store {
	st, err := store.Open(t.Context(), "file://"+t.TempDir(), "test")
	must(t, err)
	t.Cleanup(func() { st.Close() })
	return st
}

var (
	memberA = cluster.Member{Name: "a", PeerURLs: []string{"https://10.0.0.1:2380"}}
	start   = time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
)

const encryptionPath = "/enc.yaml"

func file(path string, role locate.Role, text string) File {
	return File{Needed: locate.Needed{Path: path, Role: role}, Mode: 0o600, Data: []byte(text)}
}

func version(at time.Time, files ...File) Version {
	slices.SortFunc(files, func(a, b File) int { return strings.Compare(a.Path, b.Path) })
	return Version{Member: "a", PeerURL: memberA.PeerURLs[0], API: locate.APIServer{Address: "10.0.0.1", Port: 6443}, Files: files, At: at}
}

func secretOf(name string) []byte { return fmt.Appendf(nil, "%-32s", "secret of "+name) }

func encryptionConfig(names ...string) string {
	text := "resources:\n- resources: [secrets]\n  providers:\n  - aesgcm:\n      keys:\n"
	for _, name := range names {
		text += fmt.Sprintf("      - {name: %s, secret: %s}\n", strings.TrimSuffix(name, "'"), base64.StdEncoding.EncodeToString(secretOf(name)))
	}
	return text + "  - identity: {}\n"
}

func targetUsing(at time.Time, keys ...string) Target {
	t := Target{Self: memberA, IsAlone: true, At: at}
	for _, name := range keys {
		t.Plane.Add("/registry/secrets/default/"+name, []byte("k8s:enc:aesgcm:v1:"+name+":x"))
	}
	return t
}

// TestEveryPointGetsItsKeys: keys rotate, snapshots expire and the agent prunes, with clocks that differ.
// Every point from the oldest snapshot on still gets a configuration with the keys that its state has.
func TestEveryPointGetsItsKeys(t *testing.T) {
	keys, empty := newKeys(t), t.TempDir()
	rapid.Check(t, func(r *rapid.T) {
		type point struct {
			at   time.Time
			uses []string
		}
		st, now := newStore(t), start
		skew := time.Duration(rapid.IntRange(-600, 600).Draw(r, "skew")) * time.Minute
		var points []point
		var newest Object
		saved := 0
		pass := func(uses ...string) {
			now = now.Add(time.Duration(rapid.SampledFrom([]int{1, 60, 100_000, 900_000}).Draw(r, "seconds")) * time.Second)
			points = append(points, point{now, uses})
		}
		save := func(names ...string) {
			var err error
			newest, err = Seal(version(now.Add(skew), file(encryptionPath, locate.RoleEncryption, encryptionConfig(names...))), keys)
			must(r, errors.Join(err, newest.Ensure(t.Context(), st)))
			saved++
		}
		save("k0")
		pass("k0")
		for i := range rapid.IntRange(0, 4).Draw(r, "rotations") {
			old, next := fmt.Sprint("k", i), fmt.Sprint("k", i+1)
			save(next, old)
			pass(old, next)
			pass(next)
			save(next)
			pass(next)
		}
		points = points[rapid.IntRange(0, len(points)-1).Draw(r, "oldest snapshot"):]
		must(r, st.Put(t.Context(), "backups/0000000001/"+points[0].at.Format("20060102T150405Z")+"-1-c3cd3708c1ada523.db.zst.age", []byte("x")))
		must(r, newest.PruneBefore(t.Context(), st))

		all, skipped, err := Load(t.Context(), st, keys)
		must(r, errors.Join(append(skipped, err)...))
		for _, p := range points {
			target := targetUsing(p.at, p.uses...)
			plan, err := Prepare(all, target, empty)
			if must(r, err); len(plan.Missing) != 1 || len(plan.Warnings) > 0 || len(target.Plane.Lacking(plan.Missing[0].Data)) > 0 {
				r.Fatalf("the point at %s needs %s, and gets %s", p.at, p.uses, plan.Warnings)
			}
		}
		if len(all) > 1 && all[1].At.Add(clockSkew).Before(points[0].at) {
			r.Fatalf("%d of %d versions are left, and no point needs the first", len(all), saved)
		}
	})
}

func tree(t failer, root string) map[string]string {
	all := map[string]string{}
	must(t, filepath.Walk(root, func(path string, info fs.FileInfo, err error) error {
		if path != root {
			data, _ := os.ReadFile(path)
			all[path] = fmt.Sprint(info.Mode(), string(data))
		}
		return err
	}))
	return all
}

// TestPutBack: whatever a machine has lost or changed, a restore creates exactly the paths of its plan,
// as they were, and changes no other.
func TestPutBack(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		root := t.TempDir()
		var needs locate.Needs
		for _, name := range []string{"one", "pki/two", "pki/etcd/three", "a b/fünf"} {
			path := filepath.Join(root, name)
			must(r, os.MkdirAll(filepath.Dir(path), 0o755))
			must(r, os.WriteFile(path, rapid.SliceOf(rapid.Byte()).Draw(r, name), 0o600))
			must(r, os.Chmod(path, rapid.SampledFrom([]fs.FileMode{0o600, 0o644, 0o400, 0o660}).Draw(r, "mode")))
			must(r, os.Chmod(filepath.Dir(path), rapid.SampledFrom([]fs.FileMode{0o700, 0o755, 0o770}).Draw(r, "directory's mode")))
			needs.Etcd = append(needs.Etcd, locate.Needed{Path: path})
		}
		v, err := Read(locate.Etcd{Name: "a", PeerURL: memberA.PeerURLs[0]}, needs)
		must(r, err)
		want := tree(r, root)
		for _, n := range needs.Etcd {
			switch rapid.SampledFrom([]string{"keep", "change", "lose", "lose its directory"}).Draw(r, n.Path[len(root):]) {
			case "change":
				if os.Remove(n.Path) == nil {
					must(r, os.WriteFile(n.Path, []byte("newer"), 0o600))
				}
			case "lose":
				must(r, os.RemoveAll(n.Path))
			case "lose its directory":
				if dir := filepath.Dir(n.Path); dir != root {
					must(r, os.RemoveAll(dir))
				}
			}
		}
		left := tree(r, root)
		plan, err := Prepare([]Version{v}, Target{Self: memberA}, "/")
		must(r, errors.Join(err, plan.Apply()))
		got := tree(r, root)
		for path, was := range want {
			now, isLeft := left[path]
			isPlanned := slices.ContainsFunc(plan.Missing, func(f File) bool { return f.Path == path })
			if isLeft == isPlanned || isLeft && got[path] != now || !isLeft && got[path] != was || len(got) != len(want) {
				r.Fatalf("%s was %q, then %q, and is %q; planned: %v", path, was, now, got[path], isPlanned)
			}
		}
	})
}

func TestOnlyTrustedCiphertext(t *testing.T) {
	keys, st := newKeys(t), newStore(t)
	v := version(start, file("/etc/kubernetes/pki/ca.key", "", "MARKER"))
	if _, err := Seal(v, nil); !errors.Is(err, ErrUnencrypted) {
		t.Errorf("without keys: %v", err)
	}
	o, err := Seal(v, keys)
	must(t, errors.Join(err, o.Ensure(t.Context(), st)))
	if text := o.Key + string(o.Data); strings.Contains(text, "ca.key") || strings.Contains(text, "TUFSS0VS") {
		t.Errorf("the store shows %s", text)
	}
	v.At = start.Add(time.Hour)
	forged, err := Seal(v, newKeys(t))
	must(t, errors.Join(err, forged.Ensure(t.Context(), st)))
	must(t, st.Put(t.Context(), strings.Replace(o.Key, "2027", "2028", 1), o.Data))
	if all, skipped, err := Load(t.Context(), st, keys); err != nil || len(all) != 1 || len(skipped) != 2 {
		t.Errorf("beside a forged and a renamed version: %d, skipped %v, %v", len(all), skipped, err)
	}
	must(t, st.Put(t.Context(), o.Key, o.Data[:100]))
	must(t, o.Ensure(t.Context(), st))
	if all, _, _ := Load(t.Context(), st, keys); len(all) != 1 {
		t.Error("a damaged version is not stored again")
	}
}

func newCA(t *testing.T) string {
	dir := t.TempDir()
	must(t, pki.Init(dir))
	text, err := os.ReadFile(dir + "/ca.crt")
	must(t, err)
	return string(text)
}

func TestConflicts(t *testing.T) {
	ca, otherCA := newCA(t), newCA(t)
	for _, c := range []struct {
		story          string
		role           locate.Role
		saved, present string
		refusal        string
	}{
		{"a renewed certificate", locate.RoleOwn, "old", "new", ""},
		{"kubeadm init came first", locate.RoleClusterCA, ca, otherCA, "another CA"},
		{"a CA is being replaced", locate.RoleClusterCA, ca, otherCA + ca, ""},
		{"k3s has started first", locate.RoleToken, "K10a::server:one\n", "K10b::server:two\n", "another token"},
		{"the token in its short form", locate.RoleToken, "K10a::server:one\n", "one", ""},
		{"a key was added", locate.RoleEncryption, encryptionConfig("k1"), encryptionConfig("k2", "k1"), ""},
		{"the key was dropped", locate.RoleEncryption, encryptionConfig("k1"), encryptionConfig("k2"), "lacks the aesgcm key k1"},
		{"a new key has the old name", locate.RoleEncryption, encryptionConfig("k1"), encryptionConfig("k1'"), "lacks the aesgcm key k1"},
	} {
		root := t.TempDir()
		must(t, os.WriteFile(root+"/file.crt", []byte(c.present), 0o600))
		p, err := Prepare([]Version{version(start, file("/file.crt", c.role, c.saved), file("/file.key", "", "its key"))}, targetUsing(start, "k1"), root)
		if (err == nil) != (c.refusal == "") || !strings.Contains(fmt.Sprint(err), c.refusal) || len(p.Missing) > 0 || len(p.Differing) != 1 {
			t.Errorf("%s: %v, %+v", c.story, err, p)
		}
	}
	for _, path := range []string{"relative", "/etc/../root/x", "/etc/a\n\x1b[2Kb"} {
		if _, err := Prepare([]Version{version(start, file(path, "", "x"))}, Target{}, t.TempDir()); err == nil {
			t.Errorf("%q is accepted", path)
		}
	}
}

func TestIncompleteVersions(t *testing.T) {
	early, whole, unread := version(start, file("/etcd.crt", "", "1")), version(start.Add(time.Hour), file("/etcd.crt", "", "1"), file("/ca.key", "", "2")), version(start.Add(2*time.Hour), file("/etcd.crt", "", "3"))
	early.API, unread.Unread = locate.APIServer{}, []string{"/ca.key", "/never"}
	for _, at := range []time.Time{start.Add(-time.Hour), start, unread.At, {}} {
		target := Target{Self: memberA, At: at}
		target.Plane.Add("/registry/namespaces/default", nil)
		p, err := Prepare([]Version{early, whole, unread}, target, t.TempDir())
		if warns := at.IsZero() || at.Equal(unread.At); err != nil || len(p.Missing) != 2 || warns != (len(p.Warnings) == 1) {
			t.Errorf("at %s: %v, %+v", at, err, p)
		}
	}
}

// TestWhoseFiles: a member gets its own files also under a new name or at a new address, and never another's certificate.
func TestWhoseFiles(t *testing.T) {
	ofA, ofB := version(start, file("/ca.crt", "", "ca"), file("/own.crt", locate.RoleOwn, "a")), version(start.Add(time.Hour), file("/ca.crt", "", "ca"), file("/own.crt", locate.RoleOwn, "b"))
	ofA.API, ofB.API, ofB.Member, ofB.PeerURL = locate.APIServer{}, locate.APIServer{}, "b", "https://10.0.0.2:2380"
	for _, c := range []struct {
		name, host, want string
		warns            bool
	}{{"a", "10.0.0.1", "caa", false}, {"a", "10.0.0.9", "caa", true}, {"new", "10.0.0.1", "caa", false}, {"b", "10.0.0.2", "cab", false}, {"c", "10.0.0.3", "ca", true}} {
		p, err := Prepare([]Version{ofA, ofB}, Target{Self: cluster.Member{Name: c.name, PeerURLs: []string{"https://" + c.host + ":2380"}}}, t.TempDir())
		var got string
		for _, f := range p.Missing {
			got += string(f.Data)
		}
		if err != nil || got != c.want || c.warns != (len(p.Warnings) > 0) {
			t.Errorf("%s at %s gets %q, %q, %v", c.name, c.host, got, p.Warnings, err)
		}
	}
}

// TestKubeadm uses aesgcm. test/kubeadm has a real API server encrypt with the other providers.
func TestKubeadm(t *testing.T) {
	const key, pod = "/registry/configmaps/kube-system/kubeadm-config", locate.Manifests + "/etcd.yaml"
	block, _ := aes.NewCipher(secretOf("k1"))
	gcm, _ := cipher.NewGCM(block)
	nonce := bytes.Repeat([]byte{7}, gcm.NonceSize())
	configMap := `{"apiVersion": "v1", "kind": "ConfigMap", "data": {"ClusterConfiguration": "apiVersion: kubeadm.k8s.io/v1beta3\nkubernetesVersion: v1.30.1\netcd: {local: {dataDir: /data/etcd}}"}}`
	target := Target{Self: cluster.Member{Name: "d", PeerURLs: []string{"https://10.0.0.4:2380"}}, IsAlone: true}
	target.Plane.Add(key, gcm.Seal(append([]byte("k8s:enc:aesgcm:v1:k1:"), nonce...), nonce, []byte(configMap), []byte(key)))
	all := []Version{version(start, file(encryptionPath, locate.RoleEncryption, encryptionConfig("k1")), file("/server.crt", locate.RoleOwn, "for a"),
		file(pod, locate.RoleManifest, "- --name=a\n- --initial-cluster=a=https://10.0.0.1:2380,b=https://10.0.0.11:2380\n"))}
	root := t.TempDir()
	p, err := Prepare(all, target, root)
	must(t, err)
	var written string
	for _, f := range p.Missing {
		written += f.Path[len(root):] + "\n" + string(f.Data)
	}
	for _, want := range []string{Stopped + "/etcd.yaml\n- --name=d\n- --initial-cluster=d=https://10.0.0.4:2380,b=https://10.0.0.11:2380",
		"v1beta3\nkind: InitConfiguration", `"10.0.0.4"`, "DirAvailable--data-etcd", "kubernetesVersion: v1.30.1"} {
		if !strings.Contains(written, want) || strings.Contains(written, "server.crt") {
			t.Errorf("want %q, and no certificate of a's, in:\n%s", want, written)
		}
	}

	must(t, os.MkdirAll(root+Stopped, 0o755))
	must(t, os.WriteFile(root+Stopped+"/etcd.yaml", []byte("of an early kubeadm init"), 0o600))
	if _, err := Prepare(all, target, root); !strings.Contains(fmt.Sprint(err), "another static pod") {
		t.Errorf("beside static pods that `kubeadm reset` has left: %v", err)
	}
	must(t, os.WriteFile(root+kubeletConfig, nil, 0o600))
	must(t, os.WriteFile(root+Stopped+"/kube-apiserver.yaml", []byte("without encryption"), 0o600))
	if _, err := Prepare(all, target, root); !strings.Contains(fmt.Sprint(err), "lacks --encryption-provider-config") {
		t.Errorf("beside an API server that does not decrypt: %v", err)
	}
	must(t, os.RemoveAll(root+Stopped))
	if p, _ = Prepare(all, target, root); p.Kubeadm != nil || slices.ContainsFunc(p.Missing, func(f File) bool { return f.Role == locate.RoleManifest }) {
		t.Errorf("beside a kubelet that runs: %+v", p)
	}
}

func TestDataDirOfPod(t *testing.T) {
	const pod = `spec:
  containers:
  - command: [etcd, %s]
    volumeMounts: [{name: data, mountPath: /var/lib/etcd}, {name: all, mountPath: /var}, {name: part, mountPath: /part, subPath: etcd}, {name: empty, mountPath: /empty}]
  volumes: [{name: data, hostPath: {path: /mnt/disk}}, {name: all, hostPath: {path: /srv}}, {name: part, hostPath: {path: /mnt}}, {name: empty, emptyDir: {}}]`
	for flag, want := range map[string]string{"--data-dir=/var/lib/etcd": "/mnt/disk", "--data-dir=/var/lib/etcd/a/": "/mnt/disk/a", "--data-dir=/var/lib/etcd2": "/srv/lib/etcd2",
		"--data-dir=/part": "/mnt/etcd", "--data-dir=/empty": "", "--data-dir=/other": "", "--config-file=/var/etcd.yaml": "", "[": ""} {
		if got := dataDirOf(fmt.Appendf(nil, pod, flag)); got != want {
			t.Errorf("%s: got %q, want %q", flag, got, want)
		}
	}
}
