package access

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/quorate/quorate/internal/sys/human"
)

// ConfigDir holds the packaged service's configuration. Root owns it, and every user may enter it.
const ConfigDir = "/etc/quorate"

// SecretAdvice returns what to append to the message of a failed read of a key or a password: who was
// denied, and the command that fixes it. It is empty unless permission was denied. keyDir is the
// directory that a setting names for such files, or "".
//
// It names only a path that exists, because people put a secret where its path should be.
func SecretAdvice(err error, keyDir string) string {
	failed, ok := errors.AsType[*fs.PathError](err)
	if !ok || !errors.Is(failed, fs.ErrPermission) {
		return ""
	}
	path, _ := filepath.Abs(failed.Path) // without a working directory, nothing is found
	denied := deniedAt(path)
	if denied == nil {
		return ""
	}
	if keyDir != "" {
		keyDir, _ = filepath.Abs(keyDir)
	}
	return "; " + denied.Error() + "; " + denied.secretRemedy(os.Geteuid(), keyDir)
}

// secretRemedy must also suit a person who has only forgotten sudo, and must not take the service's keys.
func (d *Denied) secretRemedy(uid int, keyDir string) string {
	who := UserName(uid)
	inKeyDir := keyDir != "" && keyDir != ConfigDir && Within(d.Path, keyDir) && !isHome(keyDir, d.Owner)
	var remedy string
	switch {
	case d.Path == ConfigDir:
		remedy = "run `sudo chmod 755 " + ConfigDir + "`"
	case d.Owner == uid:
		return "run `chmod u+rX " + human.ShellWord(d.Path) + "`"
	case inKeyDir:
		remedy = fmt.Sprintf("run `sudo chown -R %s %s`", who, human.ShellWord(keyDir))
	case !d.Mode.IsDir():
		remedy = fmt.Sprintf("run `sudo chown %s %s`", who, human.ShellWord(d.Path))
	case Within(d.Path, ConfigDir):
		remedy = fmt.Sprintf("run `sudo chown -R %s %s`", who, human.ShellWord(d.Path))
	default: // the directory may hold other programs' secrets
		remedy = "move the files to " + ConfigDir + ", or let that user enter the directory"
	}
	if uid == 0 {
		return remedy
	}
	return fmt.Sprintf("if the agent runs as %s, %s; otherwise use sudo", who, remedy)
}

// deniedAt describes path, or the closed directory above it.
func deniedAt(path string) *Denied {
	info, err := os.Stat(path)
	for ; err != nil && path != filepath.Dir(path); info, err = os.Stat(path) {
		path = filepath.Dir(path)
	}
	if err != nil {
		return nil
	}
	return &Denied{path, int(info.Sys().(*syscall.Stat_t).Uid), info.Mode()}
}

// Within reports that a clean path is dir, or below it.
func Within(path, dir string) bool { return strings.HasPrefix(path+"/", dir+"/") }

func isHome(dir string, uid int) bool {
	u, err := user.LookupId(strconv.Itoa(uid))
	return err == nil && u.HomeDir == dir
}
