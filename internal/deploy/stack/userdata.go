package stack

import (
	_ "embed"
	"fmt"
	"regexp"
	"strings"

	"github.com/quorate/quorate/internal/deploy/unit"
)

// The scripts of a machine's first boot.
var (
	//go:embed boot/setup.sh
	setupScript string
	//go:embed boot/volume.sh
	volumeScript string
	//go:embed boot/fetch.sh
	fetchScript string
	//go:embed boot/certify.sh
	certifyScript string
	//go:embed boot/keys.sh
	keysScript string
)

type (
	cloudConfig = unit.CloudConfig
	writtenFile = unit.File
)

// FetchScript is fetch URL SHA256 FILE: it downloads, and lets nothing through
// that has another sum. https:// and s3://.
func FetchScript() string { return fetchScript }

// userData is cloud-init's configuration. It holds marks: see marked.
func (b *builder) userData() (string, error) {
	const lib = "/usr/local/lib/quorate/"
	files := []writtenFile{
		{Path: setupConfPath, Permissions: "0644", Content: b.setupConf()},
		{Path: lib + "setup", Permissions: "0755", Content: shortened(setupScript)},
		{Path: lib + "volume", Permissions: "0755", Content: shortened(volumeScript)},
		{Path: lib + "fetch", Permissions: "0755", Content: shortened(fetchScript)},
		{Path: "/etc/systemd/system/quorate.service", Permissions: "0644", Content: b.unit()},
		{Path: controlPath, Permissions: "0755", Content: b.controlScript()},
		{Path: commandPath, Permissions: "0755", Content: b.command()},
		{Path: configPath, Permissions: "0644", Content: b.config()},
		{Path: environmentPath, Permissions: "0600", Content: b.environment()},
	}
	if b.Image != "" {
		files = append(files, writtenFile{Path: binPath, Permissions: "0755", Content: b.wrapper()})
	}
	if b.tls() {
		files = append(files, []writtenFile{
			{Path: lib + "certify", Permissions: "0755", Content: shortened(certifyScript)},
			{Path: "/etc/systemd/system/quorate-certify.service", Permissions: "0644", Content: certifyUnit},
			{Path: "/etc/systemd/system/quorate-certify.timer", Permissions: "0644", Content: certifyTimer}}...)
	}
	if b.sealed() {
		files = append(files, writtenFile{Path: lib + "keys", Permissions: "0755", Content: shortened(keysScript)})
	}
	return cloudConfig{WriteFiles: files, RunCmd: [][]string{{lib + "setup"}}}.UserData()
}

var padding = regexp.MustCompile(`(?m)^ *(# .*\n|\n)?`)

// shortened is a script without comment lines, empty lines and indentation, which leaves more
// user data for the settings. No script may have a string of several lines.
func shortened(script string) string { return padding.ReplaceAllString(script, "") }

// userDataLimit is the most that EC2 accepts, in bytes.
const userDataLimit = 16384

// checkSize refuses user data that may exceed the limit once CloudFormation has filled it in.
func (b *builder) checkSize(data string) error {
	const region, bucket, queue, balancer = 16, 63, 140, 90 // the longest of each
	var longest []string
	for name, n := range map[string]int{"AWS::Region": region, "AWS::StackName": len(b.Stack), BucketParameter: bucket, CopyParameter: bucket, "Queue": queue, "Balancer.DNSName": balancer} {
		longest = append(longest, "@{"+name+"}", strings.Repeat("x", n))
	}
	if n := len(strings.NewReplacer(longest...).Replace(data)); n > userDataLimit {
		return fmt.Errorf("the machines' user data would have %d bytes, but EC2 accepts %d; give fewer or shorter backup-recipient and etcd-flags values (a post-quantum recipient is 2 KB)", n, userDataLimit)
	}
	return nil
}

// FailedBoots is the folder, below the cluster's in the store, for the logs of machines whose setup failed.
const FailedBoots = "failed-boots"

// setupConf is what the scripts are told: shell assignments whose values
// Validate has kept free of what a shell would read.
func (b *builder) setupConf() string {
	etcdURL := ""
	if b.ownEtcd() {
		etcdURL = b.etcdURL()
	}
	var out strings.Builder
	for _, v := range [][2]string{{"STACK", "@{AWS::StackName}"}, {"GROUP", GroupResource}, {"IMAGE", b.Image}, {"BINARY_URL", b.BinaryURL}, {"BINARY_SHA256", b.BinarySHA256},
		{"ETCD_URL", etcdURL}, {"ETCD_SHA256", b.EtcdSHA256}, {"TLS_PATH", b.CAPath()},
		{"BACKUP_KEYS", b.backupKeysPath()}, {"HEALTH_URL", fmt.Sprintf("http://127.0.0.1:%d/readyz", HealthPort)},
		{"LOG_URL", "s3://" + mark(b.bucketName()) + "/" + b.Stack + "/" + FailedBoots}, {"LOG_REGION", mark(b.bucketRegion())}} {
		fmt.Fprintf(&out, "%s='%s'\n", v[0], v[1])
	}
	if b.Keys != "" { // for the next deployment
		fmt.Fprintf(&out, "KEYS='%s'\n", b.Keys)
	}
	if b.sealedByKeys() {
		out.WriteString("BACKUP_FILES='identity.txt recipient.txt sign.pem verify.pem'\n")
	}
	out.WriteString("export AWS_REGION='@{AWS::Region}' AWS_DEFAULT_REGION='@{AWS::Region}'\n")
	return out.String()
}

// marked turns a text with marks, @{Name}, into one for Fn::Sub: its own ${…}
// belong to shells and are kept from CloudFormation.
func marked(text string) string {
	return strings.ReplaceAll(strings.ReplaceAll(text, "${", "${!"), "@{", "${")
}

// mark turns what is written for Fn::Sub into a mark.
func mark(text string) string { return strings.ReplaceAll(text, "${", "@{") }
