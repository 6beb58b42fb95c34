// Package record lets the commands on an agent's machine use that agent's settings. The agent
// writes them to its data directory, without secrets. Commands read those from its process.
//
// Root reads a record that the service's user has written. Such a record is not Trusted, and must
// not make root run a program or send a file.
package record

import (
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"syscall"

	"github.com/quorate/quorate/internal/sys/format"
)

// File is the record in a data directory.
const File = "agent-settings.json"

// Record is what an agent writes down.
type Record struct {
	// Settings are the values of flags, by name. Paths are absolute.
	Settings map[string][]string `json:"settings"`
	// File is the agent's configuration file, and FromFile the settings that came from it.
	File     string   `json:"file,omitempty"`
	FromFile []string `json:"from_file,omitempty"`
	// Listen is the HOST:PORT of the agent's port. It is empty while the agent waits to find etcd.
	Listen string `json:"listen,omitempty"`
	// Variables are those of the store that are no secret. Secrets has only the names of the others.
	Variables map[string]string `json:"variables,omitempty"`
	Secrets   []string          `json:"secrets,omitempty"`
	// Held are the agent's descriptors for files that may vanish, by path; see Holder.
	Held map[string]int `json:"held,omitempty"`
	// PID, in the agent's own namespace, and Started, in ticks since boot, identify its process.
	PID     int    `json:"pid"`
	Started uint64 `json:"started"`
}

// Setting returns the value of a flag that takes one, or "".
func (r Record) Setting(name string) string {
	if values := r.Settings[name]; len(values) > 0 {
		return values[0]
	}
	return ""
}

// Write records r, with the identity and the variables of this process.
func (r Record) Write(dataDir string) error {
	r.PID, r.Started = os.Getpid(), ownStart()
	r.Variables, r.Secrets = ownVariables()
	return format.WriteFile(filepath.Join(dataDir, File), r, 0o600)
}

// Agent is a record as a command finds it. The zero value is none.
type Agent struct {
	Record
	DataDir string
	// Trusted says that only root or this user can have written the record.
	Trusted bool
	pid     int // 0: no such process is in sight
}

// Exists reports that there is a record.
func (a Agent) Exists() bool { return a.DataDir != "" }

// Running reports that the process which wrote the record runs.
func (a Agent) Running() bool { return a.pid != 0 }

// SharesNetwork reports that the agent runs in this process's network namespace, so that its loopback is ours.
func (a Agent) SharesNetwork() bool {
	ours, err := os.Readlink("/proc/self/ns/net")
	theirs, _ := os.Readlink("/proc/" + strconv.Itoa(a.pid) + "/ns/net")
	return a.Running() && err == nil && ours == theirs
}

// Read returns the record in a data directory. One that is damaged or unreadable counts as none.
func Read(dataDir string) (a Agent) {
	f, err := os.OpenFile(filepath.Join(dataDir, File), os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return Agent{}
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return Agent{}
	}
	if raw, err := io.ReadAll(io.LimitReader(f, 1<<20)); err != nil || format.Unmarshal(raw, &a.Record) != nil {
		return Agent{}
	}
	a.DataDir, a.Trusted, a.pid = dataDir, isOurs(info), processOf(a.Record, ownerOf(info))
	return a
}

func ownerOf(info fs.FileInfo) int { return int(info.Sys().(*syscall.Stat_t).Uid) }

// isOurs reports that no other user than root and this one can write to the file. In a sticky
// directory such as /tmp, others cannot replace our files.
func isOurs(info fs.FileInfo) bool {
	gid := int(info.Sys().(*syscall.Stat_t).Gid)
	shared := info.Mode()&0o002 != 0 || info.Mode()&0o020 != 0 && gid != 0 && gid != os.Getegid()
	return (ownerOf(info) == 0 || ownerOf(info) == os.Geteuid()) && (!shared || info.IsDir() && info.Mode()&fs.ModeSticky != 0)
}

// IsTrustedFile reports that only root or this user can change what an absolute path holds.
func IsTrustedFile(path string) bool {
	target, err := filepath.EvalSymlinks(path)
	if err != nil || !filepath.IsAbs(path) || path != filepath.Clean(path) {
		return false
	}
	for _, p := range []string{path, target} {
		for ; p != "/"; p = filepath.Dir(p) {
			link, linkErr := os.Lstat(p)
			info, err := os.Stat(p)
			if err != nil || linkErr != nil || !isOurs(info) || ownerOf(link) != 0 && ownerOf(link) != os.Geteuid() {
				return false
			}
		}
	}
	return true
}
