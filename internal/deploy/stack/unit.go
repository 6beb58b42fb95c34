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
)

// agentArgs are the words after `quorate`: the agent's whole configuration.
// Marks (see marked) stand for what only CloudFormation knows.
func (b *builder) agentArgs() []string {
	out := []string{"run",
		"--cluster=" + b.Stack,
		"--peers=" + b.peers(),
		"--store=s3://" + mark(b.bucketName()) + "?region=" + mark(b.bucketRegion()),
		"--size=" + b.wanted(),
		"--data-dir=" + dataDir,
		"--listen-host=0.0.0.0",
		fmt.Sprintf("--health-port=%d", HealthPort),
		"--queue=@{Queue}",
		"--cloudwatch=" + MetricsNamespace,
		"--backup-interval=" + b.BackupInterval.String(),
		fmt.Sprintf("--backup-keep=%d", b.BackupKeep),
		fmt.Sprintf("--backup-keep-hourly=%d", b.BackupKeepHourly),
		fmt.Sprintf("--backup-keep-daily=%d", b.BackupKeepDaily),
	}
	if b.HostedZoneID != "" {
		out = append(out, "--dns="+b.records())
	}
	if b.multiRegion() {
		out = append(out, "--backup-copy=s3://"+mark(b.copyName())+"?region="+b.Regions[1], "--firewall="+FirewallTag+"="+b.Stack)
	}
	if b.tls() {
		out = append(out, "--tls-dir="+tlsDir, "--tls-names="+strings.Join(b.tlsNames(), ","))
	}
	if b.sealed() {
		for _, r := range b.BackupRecipient {
			out = append(out, "--backup-recipient="+r)
		}
		out = append(out, "--backup-identity-file="+keysDir+"/identity", "--backup-sign-key-file="+keysDir+"/sign.key")
	}
	if b.ownEtcd() {
		out = append(out, "--etcd="+etcdPath)
	}
	if extra := b.etcdArgs(); len(extra) > 0 {
		out = append(append(out, "--"), extra...)
	}
	return out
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

// peers is the source: a single stack's own group, or all machines of the
// stacks of this name in all regions.
func (b *builder) peers() string {
	if !b.multiRegion() {
		return "aws-asg://?region=@{AWS::Region}"
	}
	return "aws-tag://aws:cloudformation:stack-name=" + b.Stack + "?regions=" + strings.Join(b.Regions, ",") + "&address=" + b.Address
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
	s := unit.Service{DataDir: dataDir, Environment: []string{"Environment=AWS_REGION=@{AWS::Region}"}, Confinement: unit.Hardening(dataDir)}
	if b.ownEtcd() {
		s.Confinement += unit.HoldsClients
	}
	command := binPath
	if b.Image != "" {
		command = "/usr/bin/docker run --name quorate " + strings.Join(b.containerArgs(), " ")
		s.Confinement, s.After = container, []string{"docker.service"}
	}
	s.Command = command + " " + strings.Join(b.systemdArgs(), " \\\n  ")
	return s.Text()
}

// systemdArgs are the agent's words as systemd reads them: % is its own mark.
func (b *builder) systemdArgs() []string {
	var out []string
	for _, a := range b.agentArgs() {
		out = append(out, strings.ReplaceAll(a, "%", "%%"))
	}
	return out
}

// container replaces the hardening: docker does it.
const container = `ExecStartPre=-/usr/bin/docker rm --force quorate
ExecStop=/usr/bin/docker stop --time 150 quorate
`

func (b *builder) containerArgs() []string {
	return []string{"--rm", "--network host", "--user 2379:2379", "--read-only", "--tmpfs /tmp", "--cap-drop ALL", "--security-opt no-new-privileges",
		"--ulimit nofile=65536", "--env AWS_REGION", "--volume " + dataDir + ":" + dataDir, "--volume /etc/quorate:/etc/quorate:ro", b.Image}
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
