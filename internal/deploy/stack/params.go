package stack

import (
	"cmp"
	"time"
)

// Params say what stack is wanted. They are the flags of `quorate aws
// template` and `deploy`; the tags are the manual. Copies share their slices.
type Params struct {
	Stack string `placeholder:"NAME" help:"Name of the CloudFormation stack and of its cluster: up to 63 letters, digits and dashes, starting with a letter. Required."`
	Size  int    `default:"3" placeholder:"N" help:"Number of machines, all voters: 1, 3, 5 or 7. With --regions it is the total, and each region needs one (default ${default})."`

	Machines  `group:"Machines"`
	Network   `group:"Network"`
	Software  `group:"Software"`
	Retention `group:"Backups"`
	Security  `group:"Security"`
	Names     `group:"DNS"`
	Alarms    `group:"Alarms"`
	Spread    `group:"Several regions"`
}

// Machines are what runs.
type Machines struct {
	InstanceType string `default:"t4g.medium" placeholder:"TYPE" help:"EC2 instance type (default ${default})."`
	Arch         string `placeholder:"ARCH" help:"CPU architecture: arm64 or x86_64. It must match --instance-type. Default: taken from --instance-type."`
	AMI          string `name:"ami" placeholder:"IMAGE" help:"Amazon Linux 2023 image: ami-…, or the path of an SSM parameter that holds its ID. Default: the newest for --arch, so a stack update may replace the machines, one at a time."`
	KeyPair      string `placeholder:"NAME" help:"EC2 key pair for SSH, which also needs --ssh-cidrs. Default: none."`
	VolumeSize   int    `default:"20" placeholder:"GIB" help:"Size of each machine's encrypted gp3 data volume in GiB (default ${default})."`
}

// Network is where it runs and who may reach it.
type Network struct {
	VPCCIDR     string   `name:"vpc-cidr" default:"10.73.0.0/16" placeholder:"CIDR" help:"IPv4 range of the new VPC, /16 to /24, with one subnet in each zone. Each further region takes the next range of that size (default ${default})."`
	Zones       int      `default:"3" placeholder:"N" help:"Number of availability zones in the new VPC, 1 to 3. Lower it if the region offers your account only two (default ${default})."`
	VPC         string   `name:"vpc" placeholder:"ID" help:"Use this VPC instead of a new one; needs --subnets."`
	Subnets     []string `placeholder:"IDS" help:"Subnets of --vpc for the machines and the load balancer, at most one in each zone, separated by commas. They must reach the AWS APIs through an internet gateway with public addresses, a NAT gateway or VPC endpoints."`
	ClientCIDRs []string `name:"client-cidrs" placeholder:"CIDRS" help:"Address ranges that may reach etcd's client port, directly or through the load balancer. Default: none."`
	AgentCIDRs  []string `name:"agent-cidrs" placeholder:"CIDRS" help:"Address ranges that may reach port 2378: metrics, the status page and the agent API. Without TLS, they control the cluster. Default: none."`
	SSHCIDRs    []string `name:"ssh-cidrs" placeholder:"CIDRS" help:"Address ranges that may reach port 22. Default: none."`
}

// Software is what the machines install at boot. Every download has a SHA-256
// or a digest: a wrong one stops the machine before it starts anything.
type Software struct {
	BinaryURL    string   `name:"binary-url" placeholder:"URL" help:"Where the machines download quorate: https://… or s3://bucket/key (read with the machine's role). With --regions, {region} in this URL, --etcd-url or --image stands for the machine's region. Required without --image or --binary."`
	BinarySHA256 string   `name:"binary-sha256" placeholder:"HEX" help:"SHA-256 of the quorate binary. Required with --binary-url."`
	Image        string   `placeholder:"NAME@sha256:…" help:"Run quorate from this public container image, pinned by digest, instead of a binary. In a container, etcd stops if the agent crashes."`
	EtcdVersion  string   `placeholder:"X.Y.Z" help:"Run this release of etcd, downloaded at boot from --etcd-url. Default: the etcd built into quorate."`
	EtcdURL      string   `name:"etcd-url" placeholder:"URL" help:"etcd release archive (.tar.gz): https://… or s3://…. Default with --etcd-version: etcd's official release."`
	EtcdSHA256   string   `name:"etcd-sha256" placeholder:"HEX" help:"SHA-256 of the etcd archive. Required with --etcd-version or --etcd-url."`
	EtcdFlags    []string `sep:" " placeholder:"FLAGS" help:"Extra flags for etcd, separated by spaces."`
}

// Retention is how often there is a snapshot, and for how long.
type Retention struct {
	Bucket           string         `placeholder:"NAME" help:"Existing bucket for the store. The stack does not change its settings. Default: the one that the stack has, or a new bucket."`
	BackupInterval   time.Duration  `default:"1h" placeholder:"TIME" help:"Time between full snapshots; with 0, only when log shipping needs one (default ${default})."`
	BackupWindow     *time.Duration `placeholder:"TIME" help:"Keep what is needed to restore every second of this time. Default: 7d."`
	BackupKeep       int            `default:"10" placeholder:"N" help:"Keep the newest N snapshots (default ${default})."`
	BackupKeepHourly int            `default:"24" placeholder:"N" help:"Keep one snapshot for each of the last N hours (default ${default})."`
	BackupKeepDaily  int            `default:"7" placeholder:"N" help:"Keep one snapshot for each of the last N days (default ${default})."`
	BackupRecipient  []string       `placeholder:"AGE1…" help:"Encrypt backups for these age recipients, separated by commas; needs --backup-keys. Default: the recipient in --keys."`
	BackupKeys       string         `placeholder:"/PATH" help:"Backup keys of your own, in place of those in --keys: a Parameter Store path with two SecureStrings in each region: PATH/identity, the age identity that decrypts backups, and PATH/sign.key, the PEM ed25519 key that signs them. quorate backup keygen writes them as identity.txt and sign.pem. Machines read both at first boot, and refuse backups without that signature."`
	AllowUnsigned    bool           `name:"backup-allow-unsigned" help:"Let the machines restore unsigned backups from --bucket, such as an open stack's. Deploy again without it once a signed backup exists."`
	KeepDeleted      int            `default:"30" placeholder:"DAYS" help:"Days that the bucket keeps deleted and overwritten objects (default ${default})."`
}

// Security is encryption, in flight and at rest.
type Security struct {
	Keys     string `placeholder:"/PATH" help:"Parameter Store path, not a directory, with one SecureString for each file of quorate keygen. It gives mutual TLS, and encrypted and signed backups. Default with deploy: what the stack has, or /quorate/STACK for a new one, where deploy creates the keys."`
	Insecure bool   `env:"QUORATE_INSECURE" help:"Let a new stack do without TLS and backup keys. It takes nothing from a stack that has them."`
	TLS      string `name:"tls" placeholder:"off|/PATH" help:"CAs of your own, in place of those in --keys: a Parameter Store path with PATH/ca.crt, PATH/ca.key and, optionally, PATH/peer-ca.crt and PATH/peer-ca.key. With off, --keys protects only the backups."`
	KMSKey   string `name:"kms-key" placeholder:"ARN" help:"KMS key for the data volumes, the bucket and the parameters. The Auto Scaling service role must be granted its use. Default with deploy: what the stack has. Otherwise, and with none: AWS's own keys."`
}

// Names are the DNS records that quorate publishes and keeps.
type Names struct {
	HostedZoneID string        `placeholder:"ID" help:"Route 53 hosted zone for the cluster's records. Default: no records."`
	HostedZone   string        `placeholder:"NAME" help:"Domain name of the hosted zone. Required with --hosted-zone-id."`
	DNSPrefix    string        `name:"dns-prefix" placeholder:"NAME" help:"Subdomain of the zone for the cluster's records. Default: none."`
	DNSTTL       time.Duration `name:"dns-ttl" default:"60s" placeholder:"TIME" help:"The records' time to live (default ${default})."`
	DNSStyle     string        `name:"dns-style" default:"etcd" placeholder:"STYLE" help:"Naming scheme of the records: etcd, stups or stups-readme (default ${default})."`
}

// Alarms are who hears of trouble.
type Alarms struct {
	Email string `placeholder:"ADDRESS" help:"Send alarms to this e-mail address, which must confirm the subscription. Default: none."`
}

// Spread is one cluster in several regions.
type Spread struct {
	Regions    []string      `placeholder:"A,B" help:"Two to five regions for one cluster, with a stack of the same name in each. The first has the store, and the second its copy; keep the order in later updates. Default: one stack in the region of your AWS configuration."`
	CopyBucket string        `placeholder:"NAME" help:"Existing bucket in the second region for the copy of the store. Default: a new bucket."`
	Address    string        `default:"public" placeholder:"KIND" help:"How machines of different regions reach each other: public addresses (needs TLS), or private where you have peered the VPCs (default ${default})."`
	Heartbeat  time.Duration `default:"300ms" placeholder:"TIME" help:"etcd's heartbeat interval with --regions: about the longest round trip between them (default ${default})."`
	Election   time.Duration `default:"3s" placeholder:"TIME" help:"etcd's election timeout with --regions: at least five heartbeats (default ${default})."`
}

// arch is the architecture that the machines have.
func (p Params) arch() string { return cmp.Or(p.Arch, archOf(p.InstanceType)) }

// MachinesIn is the number of a region's machines, and their architecture.
func (p Params) MachinesIn(region string) (n int, arch string) { return p.sizeIn(region), p.arch() }

func (p Params) newVPC() bool  { return p.VPC == "" }
func (p Params) ownEtcd() bool { return p.EtcdVersion != "" || p.EtcdURL != "" }

// Default are the parameters with every default, for those that do not come
// from a command line. The tags say the same; a test holds them together.
func Default() Params {
	return Params{
		Size:      3,
		Machines:  Machines{InstanceType: "t4g.medium", VolumeSize: 20},
		Network:   Network{VPCCIDR: "10.73.0.0/16", Zones: 3},
		Retention: Retention{BackupInterval: time.Hour, BackupKeep: 10, BackupKeepHourly: 24, BackupKeepDaily: 7, KeepDeleted: 30},
		Names:     Names{DNSTTL: time.Minute, DNSStyle: "etcd"},
		Spread:    Spread{Address: "public", Heartbeat: 300 * time.Millisecond, Election: 3 * time.Second},
	}
}

// etcdURL is where the etcd other than the built-in one comes from.
func (p Params) etcdURL() string {
	return cmp.Or(p.EtcdURL, "https://github.com/etcd-io/etcd/releases/download/v"+p.EtcdVersion+"/etcd-v"+p.EtcdVersion+"-linux-"+p.GoArch()+".tar.gz")
}
