package stack

import (
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/deploy/unit"
)

// Where things are on a machine.
const (
	dataDir  = "/var/lib/quorate"
	tlsDir   = "/etc/quorate/tls"
	keysDir  = "/etc/quorate/backup"
	binPath  = "/usr/local/bin/quorate"
	etcdPath = "/opt/etcd/etcd"

	configPath      = "/etc/quorate/config.yaml"
	environmentPath = "/etc/quorate/environment"
	setupConfPath   = "/etc/quorate/setup.conf"
)

// config is the configuration file of the agent and of the operator's commands.
// Marks (see marked) stand for what only CloudFormation knows.
func (b *builder) config() string {
	var out strings.Builder
	set := func(key string, value any) { fmt.Fprintf(&out, "%s: %q\n", key, fmt.Sprint(value)) }
	list := func(key string, values []string) {
		if len(values) > 0 {
			fmt.Fprintf(&out, "%s:\n", key)
		}
		for _, v := range values {
			fmt.Fprintf(&out, "  - %q\n", v)
		}
	}
	set("cluster", b.Stack)
	set("peers", b.peers())
	set("store", "s3://"+mark(b.bucketName())+"?region="+mark(b.bucketRegion()))
	set("size", b.wanted())
	set("data-dir", dataDir)
	set("listen-host", "0.0.0.0")
	set("health-port", HealthPort)
	set("queue", "@{Queue}")
	set("cloudwatch", MetricsNamespace)
	set("backup-interval", b.BackupInterval)
	if b.BackupWindow != nil {
		set("backup-window", *b.BackupWindow)
	}
	if b.BackupKeep != Default().BackupKeep {
		set("backup-keep", b.BackupKeep)
	}
	set("backup-keep-hourly", b.BackupKeepHourly)
	set("backup-keep-daily", b.BackupKeepDaily)
	if b.HostedZoneID != "" {
		set("dns", b.records())
	}
	if b.multiRegion() {
		set("backup-copy", "s3://"+mark(b.copyName())+"?region="+b.Regions[1])
		set("firewall", FirewallTag+"="+b.Stack)
	}
	if b.tls() {
		set("tls-dir", tlsDir)
		set("tls-names", strings.Join(b.tlsNames(), ","))
	}
	if b.sealedByKeys() {
		set("backup-key-dir", keysDir)
	} else if b.sealed() {
		set("backup-identity-file", keysDir+"/identity")
		set("backup-sign-key-file", keysDir+"/sign.key")
	}
	if b.AllowUnsigned {
		out.WriteString("backup-allow-unsigned: true\n")
	}
	if b.ownEtcd() {
		set("etcd", etcdPath)
	}
	list("backup-recipient", b.BackupRecipient)
	list("etcd-flags", b.etcdArgs())
	return out.String()
}

// waiver is where Protection reads --insecure back from a deployed stack.
const waiver = "QUORATE_INSECURE=true\n"

// environment is the agent's variables.
func (b *builder) environment() string {
	const region = "AWS_REGION=@{AWS::Region}\n"
	if b.Insecure && !b.protected() {
		return region + waiver
	}
	return region
}

// tlsNames are the names by which clients reach any machine.
func (b *builder) tlsNames() []string {
	names := []string{"@{Balancer.DNSName}"}
	if b.HostedZoneID != "" {
		zone := strings.TrimSuffix(b.HostedZone, ".")
		if b.DNSPrefix != "" {
			zone = b.DNSPrefix + "." + zone
		}
		names = append(names, zone, "*."+zone)
	}
	return names
}

// NameTag is the tag in which CloudFormation gives a machine its stack's name.
const NameTag = "aws:cloudformation:stack-name"

// peers is the source: a single stack's own group, or all machines of the
// stacks of this name in all regions.
func (b *builder) peers() string {
	if !b.multiRegion() {
		return "aws-asg://?region=@{AWS::Region}"
	}
	return "aws-tag://" + NameTag + "=" + b.Stack + "?regions=" + strings.Join(b.Regions, ",") + "&address=" + b.Address
}

// records is the zone to publish in; its id, as IAM allows no other zone of
// the same name.
func (b *builder) records() string {
	out := fmt.Sprintf("route53://%s?id=%s&ttl=%d&style=%s", strings.TrimSuffix(b.HostedZone, "."), b.HostedZoneID, b.DNSTTL/time.Second, b.DNSStyle)
	if b.DNSPrefix != "" {
		out += "&prefix=" + b.DNSPrefix
	}
	return out
}

// wanted is the number of voters: the group's own, or in several regions, where no
// group knows the total, the number itself.
func (b *builder) wanted() string {
	if b.multiRegion() {
		return fmt.Sprint(b.Size)
	}
	return "auto"
}

func (b *builder) etcdArgs() []string {
	var out []string
	if b.multiRegion() {
		out = append(out, fmt.Sprintf("--heartbeat-interval=%d", b.Heartbeat/time.Millisecond), fmt.Sprintf("--election-timeout=%d", b.Election/time.Millisecond))
	}
	return append(out, b.EtcdFlags...)
}

// unit is the agent's service.
func (b *builder) unit() string {
	s := unit.Service{DataDir: dataDir, Environment: []string{"EnvironmentFile=" + environmentPath}, Confinement: unit.Hardening(dataDir)}
	if b.ownEtcd() {
		s.Confinement += unit.HoldsClients
	}
	command := binPath
	if b.Image != "" {
		command = "/usr/bin/docker run --name quorate --read-only --tmpfs /tmp --cap-drop ALL --security-opt no-new-privileges --ulimit nofile=65536 " + b.containerArgs()
		s.Confinement, s.After = container, []string{"docker.service"}
	}
	s.Command = command + " run --config=" + configPath
	return s.Text()
}

// container replaces the hardening: docker does it.
const container = `ExecStartPre=-/usr/bin/docker rm --force quorate
ExecStop=/usr/bin/docker stop --time 150 quorate
`

// containerArgs end a `docker run` of the agent or of a command.
func (b *builder) containerArgs() string {
	return "--rm --network host --user 2379:2379 --env-file " + environmentPath +
		" --volume " + dataDir + ":" + dataDir + " --volume /etc/quorate:/etc/quorate:ro " + b.Image
}

// certifyUnit and certifyTimer fetch the CAs each week and at each boot, so that a replaced CA
// arrives. The agent waits for one try alone; the others follow beside it.
const certifyUnit = `[Unit]
Description=certificate authorities for quorate
After=network-online.target
Wants=network-online.target
Before=quorate.service

[Service]
Type=oneshot
Environment=AWS_REGION=@{AWS::Region}
ExecStart=/usr/local/lib/quorate/certify
TimeoutStartSec=1min
Restart=on-failure
RestartSec=1min

[Install]
WantedBy=multi-user.target
`

const certifyTimer = `[Unit]
Description=weekly fetch of the certificate authorities for quorate

[Timer]
OnCalendar=weekly
RandomizedDelaySec=1d
Persistent=yes

[Install]
WantedBy=timers.target
`
