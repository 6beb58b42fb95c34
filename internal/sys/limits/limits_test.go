package limits

import (
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/sys/unix"
)

func TestLow(t *testing.T) {
	for name, row := range map[string]struct {
		use Use
		low bool
	}{
		"under four fifths":            {Use{OpenFiles, 799, 1000, 0}, false},
		"four fifths":                  {Use{OpenFiles, 800, 1000, 0}, true},
		"over a limit that was cut":    {Use{OpenFiles, 2000, 1000, 0}, true},
		"four fifths beside a reserve": {Use{OpenFiles, 85, 256, 150}, true},
		"a reserve above the limit":    {Use{DiskSpace, 0, 100 << 20, 128 << 20}, true},
		"a tenth of a small disk":      {Use{DiskSpace, 18 << 30, 20 << 30, 0}, true},
		"a tenth of a large disk":      {Use{DiskSpace, 900 << 30, 1000 << 30, 0}, false},
		"no space for a copy":          {Use{DiskSpace, 990 << 30, 1000 << 30, 8 << 30}, true},
		"few inodes":                   {Use{Inodes, 999_000, 1_000_000, 0}, true},
		"many inodes":                  {Use{Inodes, 900_000, 1_000_000, 0}, false},
	} {
		if row.use.Low() != row.low {
			t.Errorf("%s: low is %t", name, !row.low)
		}
	}
}

func TestString(t *testing.T) {
	const want = "70% of the 1024 open files, of which 150 must stay free: raise LimitNOFILE or `ulimit -n`, or close client connections"
	if got := (Use{OpenFiles, 750, 1024, 150}).String(); got != want {
		t.Errorf("got %q", got)
	}
}

func TestOfProcess(t *testing.T) {
	cmd := exec.Command("sh", "-c", "ulimit -n 20; ulimit -f 2; echo; read x")
	in, _ := cmd.StdinPipe()
	out, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { in.Close(); _ = cmd.Wait() }()
	if _, err := out.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	all := OfProcess(cmd.Process.Pid, 5000)
	if !slices.ContainsFunc(all, func(u Use) bool { return u.Resource == OpenFiles && u.Used >= 3 && u.Limit == 20 }) ||
		!slices.ContainsFunc(all, func(u Use) bool { return u.Resource == FileSize && u.Low() }) {
		t.Errorf("got %#v", all)
	}
}

func TestOfControlGroup(t *testing.T) {
	root := t.TempDir()
	if err := os.MkdirAll(filepath.Join(root, "slice/unit"), 0o700); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"slice/memory.max": "1000\n", "slice/memory.stat": "anon_thp 1\nanon 900\nfile 100\n",
		"slice/unit/memory.max": "max\n", "slice/unit/memory.stat": "anon 900\n", "slice/unit/pids.max": "50\n", "slice/unit/pids.current": "7\n"} {
		if err := os.WriteFile(filepath.Join(root, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if got, want := ofControlGroup(root, "/slice/unit"), []Use{{Tasks, 7, 50, 0}, {Memory, 900, 1000, 0}}; !slices.Equal(got, want) {
		t.Errorf("got %#v", got)
	}
}

func TestFileSystemsWithoutLimit(t *testing.T) {
	for name, row := range map[string]struct {
		fs   unix.Statfs_t
		want []Use
	}{
		"ext4 without a free inode":    {unix.Statfs_t{Files: 10}, []Use{{Inodes, 10, 10, 0}}},
		"btrfs":                        {unix.Statfs_t{}, nil},
		"CephFS":                       {unix.Statfs_t{Files: 10, Ffree: math.MaxUint64}, nil},
		"more free blocks than blocks": {unix.Statfs_t{Bsize: 1, Blocks: 10, Bfree: 11}, nil},
	} {
		if got := ofStatfs(row.fs); !slices.Equal(got, row.want) {
			t.Errorf("%s: got %v, want %v", name, got, row.want)
		}
	}
}
