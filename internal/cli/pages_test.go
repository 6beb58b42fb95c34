package cli

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"github.com/quorate/quorate/docs"
	"github.com/quorate/quorate/internal/config"
)

// theirFlags are of the other programs that the pages speak of: etcd's own, and
// those of etcdctl, gcloud, aws, openssl, kube-apiserver.
var theirFlags = []string{
	"--auth-jwt-token", "--auto-compaction-", "--client-cert-auth", "--data-dir", "--discovery-srv", "--discovery-srv-name", "--endpoints",
	"--experimental-compact-hash-check-enabled", "--initial-cluster", "--listen-metrics-urls", "--peer-client-cert-file", "--plaintext", "--version", "--compact-hash-check-time", "--consistency",
	"--destination-cidr-block", "--logical-resource-id", "--peer-region", "--peer-vpc-id", "--route-table-id", "--stack-name", "--vpc-id", "--vpc-ids", "--vpc-peering-connection-ids", "--vpc-peering-connection-id", "--key-id", "--instance-ids", "--type", "--value", "--query", "--output",
	"--advertise-client-urls", "--initial-advertise-peer-urls", "--listen-client-urls", "--listen-client-http-urls", "--listen-peer-urls", "--initial-cluster-state", "--initial-cluster-token",
	"--quota-backend-bytes", "--max-txn-ops", "--max-request-bytes", "--heartbeat-interval", "--election-timeout", "--auto-compaction-retention", "--auto-compaction-mode", "--enable-v2", "--snapshot-catchup-entries", "--snapshot-count",
	"--preserve-env", "--set", "--force-conflicts", "--reuse-values", "--from-literal", "--from-file", "--with-decryption", "--names", "--from-env-file", "--profile", "--attach", "--no-block",
	"--ignore-failed-read", "--print-join-command", "--control-plane", "--node-name", "--apiserver-advertise-address",
	"--physical", "--cascade", "--server", "--peer-urls", "--dial-timeout", "--interactive", "--limit", "--peer-skip-client-san-verification",
	"--now", "--network", "--restart", "--stop-timeout", "--target", "--no-healthcheck", "--volumes", "--empty-password", "--no-password", "--command-timeout",
	"--force-new-cluster", "--config-file", "--host-whitelist", "--wal-dir", "--unsafe-no-fsync", "--strict-reconfig-check", "--experimental-",
	"--watch-progress-notify-interval", "--etcd-servers", "--etcd-cafile", "--etcd-certfile", "--etcd-keyfile",
	"--enable-pprof", "--v2-deprecation", "--bump-revision", "--mark-compacted", "--cluster-reset", "--cluster-reset-restore-path", "--etcd-s3", "--etcd-expose-metrics", "--auto-tls",
	"--x-s3", "--xa-s3", // the suffixes of S3 directory buckets
}

// TestPagesFlags: each flag that the pages for users name is one that quorate
// takes, or another program's.
func TestPagesFlags(t *testing.T) {
	t.Parallel()
	parser, err := kong.New(&cli{}, config.Lenient(), kong.Vars{"features": featureNames()})
	if err != nil {
		t.Fatal(err)
	}
	known := map[string]bool{"--help": true}
	var walk func(n *kong.Node)
	walk = func(n *kong.Node) {
		for _, f := range n.Flags {
			known["--"+f.Name] = true
			known["--no-"+f.Name] = f.Tag.Negatable != ""
		}
		for _, child := range n.Children {
			walk(child)
		}
	}
	walk(parser.Model.Node)
	for _, page := range append(docs.Pages(), "../README.md") {
		raw, err := os.ReadFile("../../docs/" + page)
		if err != nil {
			t.Fatal(err)
		}
		if strings.HasPrefix(page, "reference/c") { // generated from the flags themselves
			continue
		}
		for _, flag := range regexp.MustCompile(`--[a-z][a-z0-9-]+`).FindAllString(string(raw), -1) {
			if !known[flag] && !slices.Contains(theirFlags, flag) {
				t.Errorf("%s names %s: there is no such flag", page, flag)
			}
		}
	}
}
