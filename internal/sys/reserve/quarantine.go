package reserve

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/dustin/go-humanize"

	"github.com/quorate/quorate/internal/sys/human"
)

// QuarantineManual is the command that shows when and how to delete quarantined data.
const QuarantineManual = "`quorate manual disk-faults#delete-quarantined-data`"

// namedCopies is how many copies a message lists.
const namedCopies = 5

// copyName matches the directories that etcd.SetAside makes: a label, the time, and perhaps a number.
var copyName = regexp.MustCompile(`-\d{8}T\d{6}Z(-\d+)?$`)

var agentDir atomic.Pointer[string]

// LookForCopiesIn has Quarantined look in an agent's data directory, also while its etcd is stopped.
func LookForCopiesIn(dataDir string) { agentDir.Store(&dataDir) }

// Quarantined names the quarantined copies of etcd's data on the file system of dir, with their sizes,
// and says how to delete them. It returns "" if there are none. Every refusal for space ends with this
// text, which changes only when the copies do.
//
// It looks in aside and quorate/aside below dir, below each protected etcd's directory, and below
// the ancestors of both.
func Quarantined(dir string) string {
	copies := copiesOn(measure(dir))
	if len(copies) == 0 {
		return ""
	}
	var total uint64
	var listed, paths []string
	for i, c := range copies {
		total += c.size
		if i < namedCopies {
			listed = append(listed, fmt.Sprintf("%s (%s)", c.path, humanize.IBytes(c.size)))
			paths = append(paths, human.ShellWord(c.path))
		}
	}
	if more := len(copies) - len(listed); more > 0 {
		listed = append(listed, fmt.Sprintf("and %d more", more))
	}
	return fmt.Sprintf("quarantined data takes %s of that volume: %s; it may hold writes that exist nowhere else, so read %s before you delete it with `rm -r %s`",
		humanize.IBytes(total), strings.Join(listed, ", "), QuarantineManual, strings.Join(paths, " "))
}

// WithQuarantined adds the text of Quarantined to a refusal for space in dir. It returns nil for nil.
func WithQuarantined(refusal error, dir string) error {
	if refusal == nil {
		return nil
	}
	if text := Quarantined(dir); text != "" {
		return fmt.Errorf("%w; %s", refusal, text)
	}
	return refusal
}

type quarantinedCopy struct {
	path string
	size uint64
}

// copiesOn returns the largest first. It omits what this user cannot read.
func copiesOn(d disk) (copies []quarantinedCopy) {
	for _, place := range quarantinePlaces(d.dir) {
		entries, _ := os.ReadDir(place)
		if len(entries) == 0 || !d.shares(measure(place)) {
			continue
		}
		for _, e := range entries {
			if !e.IsDir() || !copyName.MatchString(e.Name()) {
				continue
			}
			path := filepath.Join(place, e.Name())
			if size := treeSize(path); size > 0 {
				copies = append(copies, quarantinedCopy{path, uint64(size)})
			}
		}
	}
	slices.SortStableFunc(copies, func(a, b quarantinedCopy) int { return cmp.Compare(b.size, a.size) })
	return copies
}

// quarantinePlaces returns each existing directory once, however many links lead to it.
func quarantinePlaces(dir string) (places []string) {
	starts := []string{dir}
	if agents := agentDir.Load(); agents != nil {
		starts = append(starts, *agents, filepath.Join(*agents, "etcd"))
	}
	if find := protected.Load(); find != nil {
		for _, e := range (*find)() {
			starts = append(starts, e.DataDir, e.WALDir)
		}
	}
	var seen []fs.FileInfo
	for _, start := range starts {
		for _, parent := range withAncestors(start) {
			for _, place := range []string{filepath.Join(parent, "aside"), filepath.Join(parent, "quorate", "aside")} {
				info, err := os.Stat(place)
				if err == nil && !slices.ContainsFunc(seen, func(other fs.FileInfo) bool { return os.SameFile(info, other) }) {
					seen, places = append(seen, info), append(places, place)
				}
			}
		}
	}
	return places
}

// withAncestors omits the root directory, and returns nothing for "".
func withAncestors(dir string) (all []string) {
	at, err := filepath.Abs(dir)
	if dir == "" || err != nil {
		return nil
	}
	for ; at != filepath.Dir(at); at = filepath.Dir(at) {
		all = append(all, at)
	}
	return all
}

// treeSize omits the holes in files, such as the one at the end of a database.
func treeSize(root string) (size int64) {
	_ = filepath.WalkDir(root, func(_ string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			if info, err := e.Info(); err == nil {
				size += min(info.Size(), int64(info.Sys().(*syscall.Stat_t).Blocks)*512)
			}
		}
		return nil
	})
	return size
}
