package e2e

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/klauspost/compress/zstd"
)

// packedAs wraps files, which are pairs of a name and content. gzip and zstd take one.
func packedAs(t *testing.T, format string, files ...string) string {
	var out bytes.Buffer
	var closer io.Closer
	var next func(name string, size int) (io.Writer, error)
	switch format {
	case "gzip":
		w := gzip.NewWriter(&out)
		closer, next = w, func(string, int) (io.Writer, error) { return w, nil }
	case "zstd":
		w, err := zstd.NewWriter(&out)
		closer, next = w, func(string, int) (io.Writer, error) { return w, err }
	case "zip":
		w := zip.NewWriter(&out)
		closer, next = w, func(name string, _ int) (io.Writer, error) { return w.Create(name) }
	case "tar":
		w := tar.NewWriter(&out)
		closer, next = w, func(name string, size int) (io.Writer, error) {
			return w, w.WriteHeader(&tar.Header{Name: name, Size: int64(size), Mode: 0o600})
		}
	}
	for file := range slices.Chunk(files, 2) {
		w, err := next(file[0], len(file[1]))
		must(t, err)
		_, err = io.WriteString(w, file[1])
		must(t, err)
	}
	must(t, closer.Close())
	return out.String()
}

func TestSnapshotForms(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	db := r.does(append([]string{"backup", "export", "-", "--exact"}, quietStore(t)...)...)
	member := db[:len(db)-32] + strings.Repeat("\x00", 1<<20)
	gz := func(content string) string { return packedAs(t, "gzip", "", content) }
	headers := 2 * os.Getpagesize()
	const imported, skip = "at revision 2 ", "--skip-hash-check"
	for name, tt := range map[string]struct {
		content, flag, want string
		piped               bool
	}{
		"gzip":                {content: gz(db), want: imported},
		"zstd":                {content: packedAs(t, "zstd", "", db), want: imported},
		"zip":                 {content: packedAs(t, "zip", "README", "text", "on-demand-1", db), want: imported},
		"tar.gz":              {content: gz(packedAs(t, "tar", "../s.db", db, "z", "text")), want: imported},
		"piped":               {content: db, piped: true, want: imported},
		"piped zip":           {content: packedAs(t, "zip", "s", db), piped: true, want: imported},
		"member":              {content: member, flag: skip, want: imported},
		"data directory":      {content: packedAs(t, "tar", "member/snap/db", member, "member/wal/0.wal", "text"), flag: skip, want: imported},
		"member without flag": {content: member, want: "needs --skip-hash-check"},
		"zeroed pages":        {content: db[:headers] + member[len(db):], flag: skip, want: "has a wrong header"},
		"cut member":          {content: db[:headers], flag: skip, want: "truncated"},
		"cut gzip":            {content: gz(db)[:len(gz(db))-4], want: "unexpected EOF"},
		"two databases":       {content: packedAs(t, "tar", "x", db, "y", db), want: `also has the database "x"`},
		"no database":         {content: packedAs(t, "zip", "x", "text"), want: "contains no etcd snapshot"},
		"zeros":               {content: gz(member[len(db):]), want: "not an etcd snapshot"},
		"too large":           {content: gz(member), flag: "--max-size=512KiB", want: "more than 512 KiB; if that is expected, raise --max-size"},
		"too large an entry":  {content: packedAs(t, "zip", "x", member[len(db):]), flag: "--max-size=512KiB", want: "too large"},
		"packed too often":    {content: gz(gz(gz(gz(gz(db))))), want: "packed more than"},
		"no size":             {content: db, flag: "--max-size=big", want: "max-size: "},
	} {
		t.Run(name, func(t *testing.T) {
			file, scratch, store := filepath.Join(t.TempDir(), "file"), t.TempDir(), []string{"--store", t.TempDir(), "--cluster", "c"}
			must(t, os.WriteFile(file, []byte(tt.content), 0o600))
			cmd := exec.Command(program, slices.Concat([]string{"backup", "import", file, "--scratch", scratch}, store, strings.Fields(tt.flag))...)
			if tt.piped {
				cmd.Args[3], cmd.Stdin = "-", strings.NewReader(tt.content)
			}
			out, err := cmd.CombinedOutput()
			if !strings.Contains(string(out), tt.want) || cmd.ProcessState.ExitCode() != map[bool]int{true: 0, false: 2}[tt.want == imported] {
				t.Fatalf("%v, want %q in: %s", err, tt.want, out)
			}
			if after, _ := os.ReadFile(file); string(after) != tt.content {
				t.Error("the import has changed its input")
			}
			if left, _ := os.ReadDir(scratch); len(left) > 0 {
				t.Errorf("it has left %v", left)
			}
			if name == "member" {
				(&rig{t: t}).does(append([]string{"backup", "verify", "--deep", "--scratch", scratch}, store...)...)
			}
		})
	}

	held, err := os.Create(filepath.Join(r.dir, "db")) // as a running etcd holds its database
	must(t, err)
	defer held.Close()
	_, err = held.WriteString(member)
	must(t, err)
	must(t, syscall.Flock(int(held.Fd()), syscall.LOCK_EX))
	if _, errOut, code := r.quorate(append([]string{"backup", "import", held.Name(), skip}, r.storeFlags(nil)...)...); code != 2 || !strings.Contains(errOut, "in use by a running etcd") {
		t.Errorf("a locked database: exit code %d: %s", code, errOut)
	}
}
