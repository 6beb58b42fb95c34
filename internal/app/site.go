package app

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/quorate/quorate/internal/agent"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/restore"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/config/record"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/etcd/locate"
	"github.com/quorate/quorate/internal/sys/volume"
)

// Machine is what a command knows of the agent beside it.
type Machine struct {
	Node  config.Config // the agent's settings, or the defaults
	Agent record.Agent  // zero if no agent has run here
}

// FoundAt returns the etcd that an agent with --backup-only has found in that data directory.
func (m Machine) FoundAt(dir string) (restore.Site, bool) {
	for _, a := range m.agents() {
		if site, ok := siteOf(a.DataDir); ok && restore.SamePath(site.DataDir, dir) && !m.runsEtcdIn(dir) {
			site.IsUnused = site.IsUnused && site.HoldsData() // an empty one is the operator's choice
			return site, true
		}
	}
	return restore.Site{}, false
}

// Site returns the etcd whose data `restore --in-place` replaces. dir is its data directory, or "" for
// the one that the agent knows. store chooses among several agents.
func (m Machine) Site(dir, store string) (restore.Site, error) {
	if m.runsEtcdIn(cmp.Or(dir, m.etcdDir())) {
		return restore.Site{}, restore.ErrRunByQuorate
	}
	if dir != "" {
		site, found := m.FoundAt(dir)
		if usual, recorded := siteOf(m.agents()[0].DataDir); !found && recorded && !usual.IsUnused && !strings.HasPrefix(usual.DataDir, "/proc/") {
			site.Elsewhere = usual.DataDir
		}
		site.DataDir = dir
		return site, nil
	}
	for i, a := range m.agents() {
		if site, ok := siteOf(a.DataDir); ok && (i == 0 || config.SameStore(a.Setting("store"), store)) {
			return site, checkRecorded(site, a.Trusted)
		}
	}
	if m.Node.EtcdDataDir != "" { // the agent still waits for its first sight of etcd
		site := restore.Site{Setup: locate.Setup{DataDir: m.Node.EtcdDataDir}}
		return site, checkRecorded(site, m.Agent.Trusted)
	}
	advice := "set QUORATE_DATA_DIR to its --data-dir"
	if os.Geteuid() != 0 {
		advice = "use sudo, or " + advice
	}
	return restore.Site{}, errors.New("to: not given, and no agent on this machine has recorded etcd's data directory; " +
		"give it, such as --to /var/lib/etcd for kubeadm or --to /var/lib/etcd/default for Debian's package. " +
		"If an agent has run here, " + advice)
}

// agents returns this machine's usual agent, which need not exist, and then all that run.
func (m Machine) agents() []record.Agent {
	usual := m.Agent
	usual.DataDir = cmp.Or(usual.DataDir, m.Node.DataDir)
	return append([]record.Agent{usual}, record.AllRunning()...)
}

func (m Machine) etcdDir() string {
	found, _ := config.ReadFound(m.Node.DataDir)
	return cmp.Or(m.Node.EtcdDataDir, found.DataDir, filepath.Join(m.Node.DataDir, "etcd"))
}

// runsEtcdIn reports that an agent starts etcd on that data directory, or will once it has data.
func (m Machine) runsEtcdIn(dir string) bool {
	isOwn := restore.SamePath(dir, m.etcdDir())
	_, found := config.ReadFound(m.Node.DataDir)
	_, stamped, _ := etcd.ReadStamp(dir)
	switch {
	case isOwn && found && m.Node.BackupOnly:
		return false
	case isOwn && m.Agent.Exists() && !m.Node.BackupOnly:
		return !found || stamped || agent.WorkedFlags(m.Node.DataDir) != nil
	}
	return isManaged(m.Node, dir)
}

// siteOf returns what an agent has recorded in its data directory.
func siteOf(agentDir string) (restore.Site, bool) {
	f, ok := config.ReadFound(agentDir)
	s := restore.Site{Setup: f.Setup, Name: f.Name, PeerURL: f.PeerURL, Peers: f.Peers, KnowsWAL: f.PID != 0 && f.Setup.DataDir != ""}
	s.DataDir, s.WALDir = cmp.Or(s.DataDir, f.DataDir), cmp.Or(s.WALDir, f.SeparateWAL)
	db, err := os.Stat(datadir.ToBackendFileName(s.DataDir))
	s.IsUnused = !f.UnusedSince.IsZero() && (err != nil || db.ModTime().Before(f.UnusedSince))
	return s, ok && filepath.IsAbs(s.DataDir)
}

// LoginAt returns the login of the agent beside that etcd, or nil if this command cannot read it.
func (m Machine) LoginAt(s restore.Site) *backup.Login {
	found, _ := config.ReadFound(m.Node.DataDir)
	login, err := loginOf(m.Node.WithFound(found))()
	isItsAgent := m.Agent.Exists() && s.PeerURL != "" && s.PeerURL == found.PeerURL
	if !isItsAgent || err != nil || login.User != m.Agent.Setting("etcd-user") {
		return nil
	}
	return &login
}

// systemDirs hold files that root obeys.
var systemDirs = []string{"/etc", "/usr", "/bin", "/sbin", "/lib", "/lib64", "/boot", "/root", "/run", "/dev", "/sys", "/var/spool"}

// checkRecorded asks for --to where the record alone is not enough. An agent in a container records
// its own paths. And root must not give a system directory to the user who wrote the record.
func checkRecorded(s restore.Site, trusted bool) error {
	if _, err := os.Stat(filepath.Dir(s.DataDir)); err != nil && !strings.HasPrefix(s.DataDir, "/proc/") {
		if _, err := os.Stat(filepath.Dir(filepath.Dir(s.DataDir))); err != nil {
			return fmt.Errorf("the agent has recorded the data directory %s, but this machine has nothing near it; mount its disk, or name the directory with --to", s.DataDir)
		}
	}
	for _, dir := range []string{s.DataDir, s.WALDir} {
		if dir == "" || trusted || os.Geteuid() != 0 {
			continue
		}
		near, _ := filepath.EvalSymlinks(volume.Nearest(dir))
		isSystem := slices.ContainsFunc(systemDirs, func(top string) bool { return strings.HasPrefix(near+"/", top+"/") })
		if owner, _ := locate.OwnerOf(near); owner.UID == 0 && isSystem {
			return fmt.Errorf("the agent's record names %s, which is root's, and another user can change that record; if it is right, confirm it with --to %s", dir, s.DataDir)
		}
	}
	return nil
}
