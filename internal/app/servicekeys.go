package app

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/quorate/quorate/internal/sys/access"
	"github.com/quorate/quorate/internal/sys/human"
	"github.com/quorate/quorate/internal/sys/slice"
)

// serviceDirs are where a key can only be meant for this machine's service.
var serviceDirs = []string{access.ConfigDir, "/var/lib/quorate"}

// WriteServiceKeys calls write, which puts new files into dir. If root makes them in one of the
// service's directories, the installed service's user gets them; their modes stay. note is for the
// operator, and says who owns them. It is empty for other users than root.
func WriteServiceKeys(ctx context.Context, dir string, write func(dir string) error) (note string, err error) {
	if dir == "" {
		return "", errors.New("empty: want a directory")
	}
	path, err := filepath.Abs(dir)
	if err != nil || os.Geteuid() != 0 {
		return "", write(dir)
	}
	forService := slices.ContainsFunc(serviceDirs, func(top string) bool { return access.Within(path, top) })
	if access.Within(path, access.ConfigDir) {
		if err := makeOpenDirs(path); err != nil {
			return "", err
		}
	}
	before := namesIn(path)
	if err := write(dir); err != nil {
		return "", err
	}
	made := slice.Without(namesIn(path), before)
	chown := "sudo chown USER"
	for i, name := range made {
		made[i] = filepath.Join(path, name)
		chown += " " + human.ShellWord(made[i])
	}
	if len(before) == 0 && !slices.Contains(serviceDirs, path) { // the directory is only for these keys
		made, chown = append(made, path), "sudo chown -R USER "+human.ShellWord(path)
	}
	note = fmt.Sprintf("Only root can read the keys. If the agent runs as another user, run `%s`.\n", chown)
	if !forService {
		return note, nil
	}
	service := showService(ctx)
	owner, found := accountOf(service.User())
	if service == nil || !found || owner.uid == 0 {
		return note, nil
	}
	for _, file := range made {
		if err := os.Lchown(file, owner.uid, owner.gid); err != nil {
			return fmt.Sprintf("warning: the service's user %s did not get the keys: %v\n", service.User(), err) + note, nil
		}
	}
	return fmt.Sprintf("The keys belong to %s, the service's user. If you change that user, run `%s`.\n", service.User(), chown), nil
}

// makeOpenDirs makes the missing directories from ConfigDir down to the parent of path, so that every user
// can enter them whatever the umask. A package that is installed later keeps their modes.
func makeOpenDirs(path string) error {
	dir := path
	if path != access.ConfigDir {
		dir = filepath.Dir(path)
	}
	if dir != access.ConfigDir {
		if err := makeOpenDirs(dir); err != nil {
			return err
		}
	}
	if err := os.Mkdir(dir, 0o755); errors.Is(err, fs.ErrExist) {
		return nil
	} else if err != nil {
		return err
	}
	return os.Chmod(dir, 0o755)
}

// namesIn is empty for a directory that cannot be read; writing there reports why.
func namesIn(dir string) []string {
	entries, _ := os.ReadDir(dir)
	return slice.Map(entries, os.DirEntry.Name)
}
