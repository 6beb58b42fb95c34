package config

import (
	"cmp"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/locate"
	"github.com/quorate/quorate/internal/sys/format"
	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/sys/tlsfiles"
	"github.com/quorate/quorate/internal/sys/volume"
)

// foundFile, in the data directory, holds a Found.
const foundFile = "found-etcd.json"

// Found is the etcd that --backup-only backs up. The agent records it for three readers: a restart
// while etcd is down, the commands on this node, and the adoption once the flag is dropped.
type Found struct {
	locate.Etcd
	Agent  string `json:"agent"`           // its URL
	Peers  string `json:"peers,omitempty"` // the members, as --peers takes them
	Voters int    `json:"voters,omitempty"`
	// KeyToken shows the agent that a command can read this file. It is new at each start.
	KeyToken string `json:"key_token,omitempty"`
	// UnusedSince is when etcd was first seen to run without DataDir. It is zero if etcd last used it.
	UnusedSince time.Time `json:"unused_since,omitzero"`
}

// ReadFound returns what is recorded in a data directory.
func ReadFound(dataDir string) (f Found, ok bool) {
	raw, err := os.ReadFile(filepath.Join(dataDir, foundFile))
	ok = err == nil && dataDir != "" && format.Unmarshal(raw, &f) == nil
	return f, ok
}

// Write records it.
func (f Found) Write(dataDir string) error {
	return format.WriteFile(filepath.Join(dataDir, foundFile), f, 0o600)
}

// adoptable is false for an etcd that is part of another program, or whose files are only in its container.
func (f Found) adoptable() bool {
	return f.PID != 0 && !strings.HasPrefix(f.DataDir, "/proc/") && !strings.HasPrefix(f.Client.Cert, "/proc/") && !strings.HasPrefix(f.Peer.Cert, "/proc/")
}

// Found returns what WithFound or the data directory has given, or the zero value.
func (c Config) Found() Found { return *cmp.Or(c.found, new(Found)) }

// Overrides returns the settings that override what is found of etcd.
func (c Config) Overrides() locate.Given {
	g := locate.Given{DataDir: c.EtcdDataDir, Host: c.Host, TLS: c.Files()}
	if c.isGiven("client-port") {
		g.ClientPort = c.ClientPort
	}
	return g
}

func (c Config) withRecorded() Config {
	if f, ok := ReadFound(c.DataDir); ok && c.found == nil && (c.BackupOnly || f.adoptable()) {
		return c.WithFound(f)
	}
	return c
}

// WithFound fills in the settings that are not given.
func (c Config) WithFound(f Found) Config {
	host, peerPort := locate.HostPort(f.PeerURL)
	c.found, c.Name, c.Host, c.EtcdDataDir = &f, cmp.Or(c.Name, f.Name), cmp.Or(c.Host, host), cmp.Or(c.EtcdDataDir, f.DataDir)
	if !c.isGiven("peer-port") {
		c.PeerPort = peerPort
	}
	if !c.isGiven("client-port") {
		_, c.ClientPort = locate.HostPort(f.Endpoint)
	}
	isOwnAddress := c.Host == "localhost" || net.ParseIP(c.Host) != nil && isHere(c.Host)
	if !isOwnAddress {
		c.ListenHost = cmp.Or(c.ListenHost, f.ListenHost)
	}
	c.ListenHost = cmp.Or(c.ListenHost, listen(c.Host, !isOwnAddress))
	if c.fromKeys(tlsDirKey) && (cluster.IsTLS(f.PeerURL) || !f.Client.Empty()) {
		c.TLSDir = "" // an adopted etcd keeps its owner's certificates
	}
	if c.PeerFiles().Empty() && cluster.IsTLS(f.PeerURL) {
		c.PeerTLS = PeerTLS{f.Peer.Cert, f.Peer.Key, f.Peer.CA, f.Peer.ClientCertAuth}
	}
	if c.BackupOnly {
		c.setFiles(f.Caller)
		return c
	}
	if c.Peers = cmp.Or(c.Peers, f.Peers); c.Files().Empty() {
		c.setFiles(f.Client)
	}
	return c
}

func (t *ServerTLS) setFiles(f tlsfiles.Files) {
	t.CertFile, t.KeyFile, t.TrustedCAFile, t.ClientCertAuth = f.Cert, f.Key, f.CA, f.ClientCertAuth
}

// AsBackupOnly returns the settings as if --backup-only had been given, with absolute paths.
func (c Config) AsBackupOnly() Config {
	if c = c.clone(); c.fromKeys(tlsDirKey) {
		c.TLSDir = ""
	}
	c.BackupOnly = true
	c.pathsToURLs(func(string) bool { return true })
	c.absolute()
	return c
}

func (c Config) checkBackupOnly(p *problems) {
	if !c.BackupOnly {
		return
	}
	if c.Store == "" {
		p.say("store", "%w: --backup-only needs a place for the backups, such as --store ./backups or --store s3://BUCKET", input.ErrNotGiven)
	}
	if c.TLSDir != "" || c.TLSConvert || c.EtcdEnableAuth {
		p.say("backup-only", "cannot be combined with tls-dir, tls-convert or etcd-enable-auth, which change etcd's settings")
	}
	if c.found == nil {
		p.add("data-dir", volume.Creatable(c.DataDir))
	}
	for _, place := range [][2]string{{"data-dir", c.DataDir}, {"store", c.Store}, {"backup-copy", c.BackupCopy}} {
		if path := strings.TrimPrefix(place[1], "file://"); isWithin(path, c.EtcdDataDir) {
			p.say(place[0], "%s is in etcd's data directory, where backup-only writes nothing", path)
		}
	}
}

// isWithin follows links. The path need not exist yet.
func isWithin(path, dir string) bool {
	if path == "" || dir == "" || strings.Contains(path, "://") {
		return false
	}
	rel, err := filepath.Rel(volume.Resolve(dir), volume.Resolve(path))
	return err == nil && filepath.IsLocal(rel)
}

// LocalDataDir is where a command expects the data directory of this machine's agent.
func LocalDataDir() string { return cmp.Or(os.Getenv("QUORATE_DATA_DIR"), "/var/lib/quorate") }

// agentDir is the data directory of the node's agent. Without a node, it is that of the agent which runs here.
func (t Target) agentDir() string {
	if t.node != nil && t.node.DataDir != "" {
		return t.node.DataDir
	}
	if dir := os.Getenv("QUORATE_DATA_DIR"); dir != "" {
		return dir
	}
	var c Config
	c.DataDir, c.AgentPort = LocalDataDir(), cmp.Or(t.AgentPort, 2378)
	return cmp.Or(c.LocalAgent().DataDir, c.DataDir)
}

// KeyToken returns the token for the agent at that URL, if it is this machine's and has one.
func (t Target) KeyToken(agent string) string {
	if f, _ := ReadFound(t.agentDir()); f.Agent == agent {
		return f.KeyToken
	}
	return ""
}

// OwnAgent returns the target for the agent with --backup-only on this machine, whose address and
// TLS files are in no configuration.
func OwnAgent() (Config, bool) {
	f, ok := ReadFound(Target{}.agentDir())
	c := Config{}
	c.Host, c.AgentPort = locate.HostPort(f.Agent)
	if cluster.IsTLS(f.Agent) {
		c.setFiles(cmp.Or(f.Caller, f.Peer))
	}
	return c, ok
}
