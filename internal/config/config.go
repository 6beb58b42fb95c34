// Package config is quorate's one configuration: the structs whose comments
// and tags are the manual, filled from flags, environment and a YAML file (in
// this order of strength) by kong. Nothing else in quorate reads flags or
// environment variables of its own, but for a secret (publish/rfc2136).
//
// A command embeds Config (an agent's settings) or Target (which cluster a
// client talks to). Then, for a Config:
//
//	cfg := cmd.Config.Filled(ctx)
//	problems, warnings := cfg.Validate(), cfg.Warnings()
package config

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/alecthomas/kong"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/dns/publish"
	"github.com/quorate/quorate/internal/peers"
	"github.com/quorate/quorate/internal/sys/access"
	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/sys/smallfile"
	"github.com/quorate/quorate/internal/sys/tlsfiles"
)

// Config is what an agent is told: the flags of `quorate run`. Each flag is
// also the variable QUORATE_… and, without dashes in front, a key of the file.
// Copies are independent.
type Config struct {
	File string `name:"config" env:"QUORATE_CONFIG" placeholder:"FILE" help:"YAML file of settings; a key is a flag's name without the leading dashes. Flags override variables, which override the file. Default for run, explain and doctor without --peers: /etc/quorate/config.yaml."`

	Machine    `group:"This node"`
	Membership `group:"The cluster"`
	Naming     `group:"The cluster"`
	Safety     `group:"The cluster"`
	Process    `group:"etcd"`
	Backups    `group:"Backups"`
	Sealing    `group:"Backups"`
	Cloud      `group:"AWS"`
	ServerTLS  `group:"TLS"`
	PeerTLS    `group:"TLS"`
	Logs       `group:"Logs"`

	// asRead are the values of all keys before Filled, for Reload to compare.
	asRead map[string]any
	// inFile are the keys that the file has, with their values.
	inFile fileValues
	// byFlag are the keys that the command line has set: no file changes them.
	byFlag map[string]bool
	// refused are the flags for etcd that WithFlags has put aside.
	refused Words
	// unread are the problems found before Validate, which reports them with the
	// rest: wrong types, those of the file, a machine that does not say who it is.
	unread []error
	// fileRefused says that no key of the file could be read.
	fileRefused bool
	// nobody says that this machine's name and host could not be found, and that
	// unread says why.
	nobody bool
	// translated says that no interface has the host, as with the public address of an EC2 instance.
	translated bool
	// byHostname says that the name is the machine's host name, for want of another.
	byHostname bool
	// unrecalled is why a member's name and host could not be taken from its data directory.
	unrecalled error
	// certsIn replaces the usual directory of the certificates issued from TLSDir.
	certsIn string
	// elsewhere says that TLSDir is on another machine.
	elsewhere bool
	// found is the etcd that --backup-only backs up, or last did; nil: none.
	found *Found
	// asked is what the peers source has said already; nil: it was not asked.
	asked *answer
}

// Machine is who and where this node is.
type Machine struct {
	Name       string `env:"QUORATE_NAME" placeholder:"NODE" help:"This node's name, unique in the cluster; it becomes etcd's member name. Default: the instance ID on AWS, this node's host if --peers lists bare hosts, else the host name. A member with data keeps its recorded name if the host name changes."`
	Host       string `env:"QUORATE_HOST" placeholder:"ADDR" help:"IP address or DNS name, without a port, at which other nodes and clients reach this node. Default: this node's entry in --peers; on AWS, the instance's address. If --peers does not give it, a member with data uses its recorded address, provided that this machine has it."`
	ListenHost string `env:"QUORATE_LISTEN_HOST" placeholder:"IP" help:"IP address to listen on. Default: --host if that is an IP address or localhost; 0.0.0.0 for another DNS name or a public AWS address."`
	Zone       string `env:"QUORATE_ZONE" placeholder:"ZONE" help:"This node's failure domain; voters are spread across zones. Default: this node's entry in --peers."`
	DataDir    string `env:"QUORATE_DATA_DIR" default:"/var/lib/quorate" placeholder:"DIR" help:"Directory for this node's persistent state (default ${default})."`
	ClientPort int    `type:"setting" env:"QUORATE_CLIENT_PORT" default:"2379" placeholder:"PORT" help:"etcd's client port (default ${default})."`
	PeerPort   int    `type:"setting" env:"QUORATE_PEER_PORT" default:"2380" placeholder:"PORT" help:"etcd's peer port (default ${default})."`
	AgentPort  int    `type:"setting" env:"QUORATE_AGENT_PORT" default:"2378" placeholder:"PORT" help:"The agent's port, for its API, metrics and health checks (default ${default})."`
	HealthPort int    `type:"setting" env:"QUORATE_HEALTH_PORT" default:"0" placeholder:"PORT" help:"Extra port for load balancers and probes that serves only /readyz and /livez, in plain HTTP; 0 is off (default ${default})."`
}

// Membership is which cluster it is, who belongs to it, and how it changes.
type Membership struct {
	Cluster string `env:"QUORATE_CLUSTER" default:"quorate" placeholder:"NAME" help:"The cluster's name, which separates clusters that share a store: 1 to 63 letters, digits, dots, dashes or underscores (default ${default})."`
	Peers   string `env:"QUORATE_PEERS" placeholder:"SOURCE" help:"The nodes that should be in the cluster. A list (a=10.0.0.1,b=10.0.0.2, bare hosts, or a=http://10.0.0.1:2380), the path of a YAML file that is read continually, or a discovery provider: aws-asg://GROUP, aws-tag://KEY=VALUE, kubernetes:// (the StatefulSet of this pod), dns+srv://DOMAIN, etcd://HOST:2379/TOKEN, https://HOST/TOKEN, exec:///program. Required, except with --backup-only."`
	Store   string `env:"QUORATE_STORE" placeholder:"URL" help:"Object store for backups and the ledger (the record of bootstraps and recoveries): s3://bucket/prefix, gs://bucket, azblob://container, or a directory that all nodes share. A new cluster needs one, or the value none. With none there are no backups, and a bootstrap needs every node, except with kubernetes://, which keeps the ledger in ConfigMaps."`

	Size Size                 `type:"setting" env:"QUORATE_SIZE" default:"3" placeholder:"N" help:"Number of voters, preferably odd. auto takes it from --peers, such as an Auto Scaling group's desired capacity; 0 is no upper limit (default ${default}). Without it, an adopted cluster keeps its number of voters. May change while running."`
	Join cluster.JoinStrategy `env:"QUORATE_JOIN" default:"replace" placeholder:"STRATEGY" help:"How this node joins: prepared (an operator has added its member), add (only while the cluster is not full), replace (if full, remove one dead member first) or prune (remove all dead members first) (default ${default}). May change while running."`

	LeaderZones Words `env:"QUORATE_LEADER_ZONES" placeholder:"ZONES" help:"Zones or regions in which the leader should be, best first, separated by commas. Use one value on all nodes. Default: the region with the most voters. May change while running."`

	FoundingWait time.Duration `type:"setting" env:"QUORATE_FOUNDING_WAIT" default:"30s" placeholder:"TIME" help:"How long to wait for all --size nodes before a majority of them may bootstrap the cluster, and for a running cluster to veto a recovery (default ${default})."`
	DeadAfter    time.Duration `type:"setting" env:"QUORATE_DEAD_AFTER" default:"5m" placeholder:"TIME" help:"How long a member must be unhealthy before a joining node may replace it, unless --peers shows that its machine is gone (default ${default}). May change while running."`
	HashCheck    time.Duration `name:"hash-check-interval" type:"setting" env:"QUORATE_HASH_CHECK_INTERVAL" default:"1h" placeholder:"TIME" help:"How often to compare the members' key hashes; each member reads its whole database. A minority that differs is replaced, and its data is kept. With 0, they are compared only after an etcd alarm or differing compaction hashes (default ${default}). May change while running."`
	LearnerWait  time.Duration `name:"learner-patience" type:"setting" env:"QUORATE_LEARNER_PATIENCE" default:"1m" placeholder:"TIME" help:"Remove a learner that makes no progress, in entries or bytes, for this long, or is too slow to vote while another node waits (default ${default}). May change while running."`
	CompactKeep  time.Duration `name:"compaction-keep" type:"setting" env:"QUORATE_COMPACTION_KEEP" default:"1h" placeholder:"TIME" help:"How long to keep old revisions before compaction; 0 keeps them until the database reaches its quota. etcd's own --auto-compaction-… flags take precedence (default ${default}). May change while running."`
	DefragBelow  float64       `name:"defragment-below" type:"setting" env:"QUORATE_DEFRAGMENT_BELOW" default:"0.5" placeholder:"PART" help:"Defragment a database of 100 MB or more when less than this fraction is in use, and any database near its quota. Members do so one at a time; 0 is never (default ${default}). May change while running."`
	AutoRecover  bool          `type:"setting" env:"QUORATE_AUTO_RECOVER" default:"true" negatable:"" help:"When a majority is known to be permanently gone, recover automatically from the most complete survivor or backup (default ${default}). May change while running."`
}

// Process is the etcd beside the agent.
type Process struct {
	Etcd             string `env:"QUORATE_ETCD" default:"built-in" placeholder:"ETCD" help:"The etcd to run: built-in; a binary's path or its name in $PATH; a directory of versions (DIR/3.6.14/etcd), which quorate upgrade switches between; or https://…#sha256=HEX, a binary or release .tar.gz that is downloaded once (default ${default})."`
	EtcdDataDir      string `env:"QUORATE_ETCD_DATA_DIR" placeholder:"DIR" help:"etcd's data directory; set it to adopt an existing member. Default: etcd inside --data-dir."`
	EtcdUser         string `env:"QUORATE_ETCD_USER" placeholder:"USER" help:"etcd user with the root role, once authentication is enabled. Default: none."`
	EtcdPasswordFile string `env:"QUORATE_ETCD_PASSWORD_FILE" placeholder:"FILE" help:"File that contains only the password of --etcd-user."`
	EtcdEnableAuth   bool   `type:"setting" env:"QUORATE_ETCD_ENABLE_AUTH" help:"When bootstrapping a cluster, add the user root with the password in --etcd-password-file, and enable authentication before any node is ready. Needs --etcd-user root."`
	EtcdFlags        Words  `env:"QUORATE_ETCD_FLAGS" placeholder:"FLAGS" help:"Extra flags for etcd, separated by spaces, or a list in the file. On the command line they can also follow --. May change while running, in the file; quorate roll applies them."`
	AdoptIgnore      Words  `env:"QUORATE_ADOPT_IGNORE" placeholder:"NAMES" help:"Flags of an adopted etcd not to carry over, by name and separated by spaces, or all. Default: none."`
	// Args are the words after --. Filled makes EtcdFlags of them.
	Args []string `arg:"" optional:"" name:"etcd flags" help:"Extra flags for etcd after --, such as --quota-backend-bytes=8589934592."`
}

// Backups is how often there is a snapshot, and which ones stay.
type Backups struct {
	BackupOnly          bool          `type:"setting" env:"QUORATE_BACKUP_ONLY" help:"Only back up an etcd that something else runs on this machine, and never change it. The agent finds its name, addresses, data directory, TLS files and peers; flags override them. Needs --store."`
	BackupInterval      time.Duration `type:"setting" env:"QUORATE_BACKUP_INTERVAL" default:"1h" placeholder:"TIME" help:"How often to upload a full snapshot to --store; with 0, only when --backup-delta needs one. Without --backup-delta, losing every disk loses up to this much (default ${default}). May change while running."`
	BackupDelta         bool          `type:"setting" env:"QUORATE_BACKUP_DELTA" default:"true" negatable:"" help:"Upload new Raft log entries to --store continually. Losing every disk then loses about a second of writes, and any point in time can be restored (default ${default})."`
	BackupDeltaInterval time.Duration `type:"setting" env:"QUORATE_BACKUP_DELTA_INTERVAL" default:"500ms" placeholder:"TIME" help:"How often to upload new Raft log entries, from 500ms to 30s. A longer interval stores fewer objects, and loses that much more if every disk is lost. Use one value on all nodes (default ${default})."`
	BackupWindow        time.Duration `type:"setting" env:"QUORATE_BACKUP_WINDOW" default:"168h" placeholder:"TIME" help:"Keep what is needed to restore every second of this time, as far as the store has space: 1h or more, or 0 to keep only what the --backup-keep settings do (default ${default}). May change while running; a shorter one applies after an hour."`
	BackupKeep          int           `type:"setting" env:"QUORATE_BACKUP_KEEP" default:"10" placeholder:"N" help:"Keep the newest N snapshots and the log since then (default ${default}). May change while running."`
	BackupKeepHourly    int           `type:"setting" env:"QUORATE_BACKUP_KEEP_HOURLY" default:"24" placeholder:"N" help:"Keep one snapshot for each of the last N hours that have one (default ${default}). May change while running."`
	BackupKeepDaily     int           `type:"setting" env:"QUORATE_BACKUP_KEEP_DAILY" default:"7" placeholder:"N" help:"Keep one snapshot for each of the last N days (UTC) that have one (default ${default}). May change while running."`
	BackupKeepWeekly    int           `type:"setting" env:"QUORATE_BACKUP_KEEP_WEEKLY" default:"4" placeholder:"N" help:"Keep one snapshot for each of the last N weeks (from Monday, UTC) that have one (default ${default}). May change while running."`
	BackupKeepMonthly   int           `type:"setting" env:"QUORATE_BACKUP_KEEP_MONTHLY" default:"0" placeholder:"N" help:"Keep one snapshot for each of the last N months (UTC) that have one (default ${default}). May change while running."`
	BackupVerify        time.Duration `name:"backup-verify-interval" type:"setting" env:"QUORATE_BACKUP_VERIFY_INTERVAL" default:"6h" placeholder:"TIME" help:"How often to test a restore, besides once after each bootstrap, recovery or rewind: a follower restores the backups inside --data-dir, starts an etcd on them and compares it with the cluster; 0 is never (default ${default})."`
	BackupFiles         bool          `type:"setting" env:"QUORATE_BACKUP_FILES" default:"true" negatable:"" help:"With --backup-only and encryption, also save the files that a restore needs: etcd's certificates, kubeadm's PKI and static pods, the API server's encryption configuration, or k3s's token (default ${default})."`
	HeartbeatURL        string        `name:"heartbeat-url" env:"QUORATE_HEARTBEAT_URL" placeholder:"URL" help:"Request this address every minute while status is healthy and the backups are current, for a monitor such as healthchecks.io or Uptime Kuma. It is a secret, so prefer the variable. Default: none."`
	BackupCopy          string        `env:"QUORATE_BACKUP_COPY" placeholder:"URL" help:"A second store with a current copy of the backups and the ledger. It gets the backups while --store is down, and can take over. Default: none."`
}

// ServerTLS is for etcd's client port and the agent's port, and for quorate's
// own connections to them. Changed files count without a restart.
type ServerTLS struct {
	TLSDir    string `name:"tls-dir" env:"QUORATE_TLS_DIR" placeholder:"DIR" help:"Directory of the CAs, from quorate keygen or quorate tls init. The node issues and renews its own certificates from it, and all three ports use mutual TLS. It replaces the certificate, key and CA flags. With none, a cluster that had TLS may start without it. Default: --keys."`
	TLSNames  Words  `name:"tls-names" env:"QUORATE_TLS_NAMES" placeholder:"NAMES" help:"With --keys or --tls-dir: more DNS names or IP addresses for this node's certificates, such as a load balancer's, separated by commas."`
	Operators Words  `env:"QUORATE_OPERATORS" placeholder:"NAMES" help:"With your own CA: the common names of the certificates that may change the cluster, separated by commas. The nodes' own certificates always may. Default: root, and --etcd-user."`

	TLSConvert bool `name:"tls-convert" type:"setting" env:"QUORATE_TLS_CONVERT" help:"Convert a running plain-text cluster to TLS, one member at a time. Until you remove it, the client port and the agent's port also serve anyone who connects without TLS."`

	CertFile       string `env:"QUORATE_CERT_FILE" placeholder:"FILE" help:"This node's PEM certificate for etcd's client port and the agent's port; quorate also uses it as a client certificate. All TLS files are reloaded when they change. Default: no TLS."`
	KeyFile        string `env:"QUORATE_KEY_FILE" placeholder:"FILE" help:"PEM key of --cert-file."`
	TrustedCAFile  string `name:"trusted-ca-file" env:"QUORATE_TRUSTED_CA_FILE" placeholder:"FILE" help:"PEM file of the CAs that sign these certificates. Default: the system's CAs."`
	ClientCertAuth bool   `type:"setting" env:"QUORATE_CLIENT_CERT_AUTH" help:"Require a client certificate signed by --trusted-ca-file."`
}

// PeerTLS is for the traffic between members.
type PeerTLS struct {
	PeerCertFile       string `env:"QUORATE_PEER_CERT_FILE" placeholder:"FILE" help:"This node's PEM certificate for peer traffic, as server and client. Default: no TLS."`
	PeerKeyFile        string `env:"QUORATE_PEER_KEY_FILE" placeholder:"FILE" help:"PEM key of --peer-cert-file."`
	PeerTrustedCAFile  string `name:"peer-trusted-ca-file" env:"QUORATE_PEER_TRUSTED_CA_FILE" placeholder:"FILE" help:"PEM file of the CAs that sign peer certificates."`
	PeerClientCertAuth bool   `type:"setting" env:"QUORATE_PEER_CLIENT_CERT_AUTH" help:"Require a peer certificate signed by --peer-trusted-ca-file."`
}

// Logs is how the agent logs; etcd's own log is set by its flags.
type Logs struct {
	LogLevel  string `env:"QUORATE_LOG_LEVEL" default:"info" placeholder:"LEVEL" help:"Log level: debug, info, warn or error (default ${default}). May change while running."`
	LogFormat string `env:"QUORATE_LOG_FORMAT" default:"text" placeholder:"FORMAT" help:"Log format: text or json (default ${default})."`
}

// Files are the TLS files of the client port and the agent's port.
func (t ServerTLS) Files() tlsfiles.Files {
	return tlsfiles.Files{Cert: t.CertFile, Key: t.KeyFile, CA: t.TrustedCAFile, ClientCertAuth: t.ClientCertAuth}
}

// PeerFiles are the TLS files of the peer port.
func (t PeerTLS) PeerFiles() tlsfiles.Files {
	return tlsfiles.Files{Cert: t.PeerCertFile, Key: t.PeerKeyFile, CA: t.PeerTrustedCAFile, ClientCertAuth: t.PeerClientCertAuth}
}

// Ports are this node's, and so the group's usual ones. Where one is none,
// Validate says so by its key, and no peer is said to be wrong by it too.
func (c Config) Ports() peers.Ports {
	p := peers.Ports{Client: c.ClientPort, Peer: c.PeerPort, Agent: c.AgentPort, Scheme: c.PeerFiles().Scheme()}
	if slices.ContainsFunc([]int{p.Client, p.Peer, p.Agent}, func(n int) bool { return n < 1 || n > 65535 }) {
		p.Client, p.Peer, p.Agent = 2379, 2380, 2378
	}
	if c.TLSConvert {
		p.Scheme = "" // members have either
	}
	return p
}

// LeaderPlaces are the zones and regions of LeaderZones, one by one.
func (m Membership) LeaderPlaces() []string { return commaSeparated(m.LeaderZones) }

// BuiltIn says that the etcd to run is the one in this binary.
func (p Process) BuiltIn() bool { return p.Etcd == "built-in" }

// Level is the level to log at; info when LogLevel is no level.
func (l Logs) Level() slog.Level {
	return levels[l.LogLevel]
}

var levels = map[string]slog.Level{
	"debug": slog.LevelDebug, "info": slog.LevelInfo, "warn": slog.LevelWarn, "error": slog.LevelError,
}

// Password reads the password of EtcdUser: the file's text without the end of
// its last line; empty when no file is set. It is read anew each time.
func (p Process) Password() (Secret, error) {
	return PasswordIn("etcd-password-file", p.EtcdPasswordFile)
}

// PasswordIn reads the file that a key names, as Process.Password does.
func PasswordIn(key, file string) (Secret, error) {
	if file == "" {
		return Secret{}, nil
	}
	text, err := smallfile.ReadSecret(file)
	if errors.Is(err, smallfile.ErrHung) {
		return Secret{}, input.Field(key, smallfile.ErrHung)
	}
	if advice := access.SecretAdvice(err, ""); advice != "" {
		return Secret{}, input.Field(key, fmt.Errorf("%w%s", publish.WithoutPath("reading it", err), advice))
	}
	if err != nil {
		return Secret{}, input.Field(key, fmt.Errorf("%w: want the path of a file", publish.WithoutPath("reading it", err)))
	}
	password := strings.TrimRight(string(text), "\r\n")
	if password == "" || strings.ContainsAny(password, "\r\n") {
		return Secret{}, input.Field(key, fmt.Errorf("%s: want one line, the password", file))
	}
	return Secret{password}, nil
}

// isPathWithSpaces touches the file system only if it must, and briefly: the mount may hang.
func isPathWithSpaces(text string) bool {
	if !strings.ContainsFunc(text, unicode.IsSpace) {
		return false
	}
	_, err := smallfile.AwaitFor(3*time.Second, "stat "+text, func() (os.FileInfo, error) { return os.Stat(text) })
	return err == nil
}

// Words are words separated by spaces, or a list in the file.
type Words []string

// Decode is how kong reads them; a repeated flag adds to them. In a field with the tag `paths`,
// the name of an existing file is one word, even if it has spaces.
func (w *Words) Decode(ctx *kong.DecodeContext) error {
	token, err := ctx.Scan.PopValue("words")
	if err != nil {
		return err
	}
	switch v := token.Value.(type) {
	case string:
		if ctx.Value.Tag.Has("paths") && isPathWithSpaces(v) {
			*w = append(*w, v)
		} else {
			*w = append(*w, strings.Fields(v)...)
		}
	case []string:
		*w = append(*w, v...)
	default:
		return fmt.Errorf("want words, got %v", v)
	}
	return nil
}

func (c Config) clone() Config {
	c.EtcdFlags, c.Args = slices.Clone(c.EtcdFlags), slices.Clone(c.Args)
	c.AdoptIgnore = slices.Clone(c.AdoptIgnore)
	c.BackupRecipient, c.BackupVerifyKeyFile = slices.Clone(c.BackupRecipient), slices.Clone(c.BackupVerifyKeyFile)
	c.asRead, c.byFlag = maps.Clone(c.asRead), maps.Clone(c.byFlag)
	c.TLSNames, c.Operators = slices.Clone(c.TLSNames), slices.Clone(c.Operators)
	c.LeaderZones, c.unread = slices.Clone(c.LeaderZones), slices.Clone(c.unread)
	return c
}

// AgentFiles are the certificates of the agent's port: the clients', or where
// there are none, the members'.
func (c Config) AgentFiles() tlsfiles.Files {
	if files := c.Files(); !files.Empty() {
		return files
	}
	return c.PeerFiles()
}
