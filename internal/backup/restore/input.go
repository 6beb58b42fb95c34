package restore

import (
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"go.etcd.io/etcd/client/pkg/v3/types"

	"github.com/quorate/quorate/internal/sys/volume"
)

// membersOf reads --initial-cluster. A password in it is refused, and never said:
// so is everything that etcd says of such a text.
func membersOf(text string) (types.URLsMap, error) {
	if strings.Contains(text, "@") {
		return nil, errors.New("a URL contains a user or password: want NAME=URL,… without credentials")
	}
	members, err := types.NewURLsMap(text)
	if err != nil {
		return nil, err
	}
	taken := map[string]string{}
	for name, urls := range members {
		for _, u := range urls {
			if err := portOf(u); err != nil {
				return nil, err
			}
			if other, found := taken[u.String()]; found {
				return nil, fmt.Errorf("%s is given to both %s and %s: each member needs its own URL", u.String(), min(name, other), max(name, other))
			}
			taken[u.String()] = name
		}
	}
	return members, namesOf(members)
}

func portOf(u url.URL) error {
	if n, err := strconv.Atoi(u.Port()); u.Port() != "" && (err != nil || n < 1 || n > 65535) {
		return fmt.Errorf("%s: port %s: want 1 to 65535", u.String(), u.Port())
	}
	return nil
}

// namesOf refuses names that cannot be a directory's.
func namesOf(members types.URLsMap) error {
	if len(members) == 0 {
		return errors.New("no members given: want NAME=URL,…")
	}
	for name := range members {
		if name != filepath.Base(name) || name == "." || name == ".." || name == unfinished || name == "lost+found" {
			return fmt.Errorf("%q cannot be used as a directory name", name)
		}
	}
	return nil
}

// etcdThere looks whether there is what --etcd names, and no more: it is run, or
// fetched, only for a log that needs it.
func etcdThere(spec string) error {
	switch {
	case spec == "":
		return errors.New("empty: want built-in, a path, a directory of versions or a URL")
	case spec == "built-in", strings.Contains(spec, "://"):
		return nil
	}
	_, err := os.Stat(spec)
	if !strings.Contains(spec, "/") && err != nil {
		_, err = exec.LookPath(spec)
	}
	return err
}

// empty refuses a directory that holds anything, but for what a run of ours that
// was killed has left, and what a disk is formatted with.
func empty(dir string) error {
	entries, err := os.ReadDir(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	}
	for _, e := range entries {
		if e.Name() != unfinished && e.Name() != "lost+found" {
			return fmt.Errorf("%s is not empty (it contains %s): want a new or empty directory, because --to never overwrites files; --in-place quarantines the data of an etcd, and replaces it", dir, e.Name())
		}
	}
	return nil
}

// makeable says why dir cannot be made, without making it: the nearest directory
// that exists must be writable.
func makeable(dir string) error {
	at, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	return volume.Creatable(at)
}

// exist is true of a link to nothing, too: nothing can be made in its place.
func exist(name string) bool {
	_, err := os.Lstat(name)
	return err == nil
}
