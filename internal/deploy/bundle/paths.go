package bundle

import (
	"fmt"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/deploy/hosts"
	"github.com/quorate/quorate/internal/deploy/hosts/deploy"
	"github.com/quorate/quorate/internal/deploy/unit"
	"github.com/quorate/quorate/internal/etcd"
)

type KeyedPath struct{ Key, Path string }

// unit paths are written into the service's file as they are.
var plainPath = regexp.MustCompile(`^(/[A-Za-z0-9._-]+){2,}$`)

// hiddenPaths are where the service is not let.
var hiddenPaths = []string{"/tmp/", "/var/tmp/", "/home/", "/root/", "/run/user/", "/proc/", "/sys/", "/dev/"}

// hiddenBelow is the directory that hides a path from the service; empty: none.
func hiddenBelow(path string) string {
	hidden, _ := cluster.First(hiddenPaths, func(hidden string) bool { return strings.HasPrefix(filepath.Clean(path)+"/", hidden) })
	return strings.TrimSuffix(hidden, "/")
}

// CheckUnitPath is about a path in the service's file.
func CheckUnitPath(key, path string) error {
	if !plainPath.MatchString(filepath.Clean(path)) {
		return fmt.Errorf("%s: %q: want an absolute path of letters, digits, dots, dashes and underscores, at least two levels deep", key, path)
	}
	if hidden := hiddenBelow(path); hidden != "" {
		return fmt.Errorf("%s: %s: the service cannot see %s", key, path, hidden)
	}
	return nil
}

// OwnPath are the problems with where the service keeps things, and listens.
func (d *Deployment) OwnPath() []error {
	var problems []error
	for _, w := range Writable(d.Spec.Config) {
		err := CheckUnitPath(w.Key, w.Path)
		if err == nil && strings.HasPrefix(filepath.Clean(w.Path)+"/", deploy.Base+"/") {
			err = fmt.Errorf("%s: %s: this directory is reserved for quorate's binaries and configuration", w.Key, w.Path)
		}
		problems = append(problems, err)
	}
	c := d.Spec.Config
	for _, p := range append(portsOf(c), hosts.Port{Key: "health-port", Number: c.HealthPort}) {
		if p.Number > 0 && p.Number < 1024 {
			problems = append(problems, fmt.Errorf("%s: %d: the service does not run as root, so it cannot listen on ports below 1024", p.Key, p.Number))
		}
	}
	return slices.DeleteFunc(problems, func(err error) bool { return err == nil })
}

// Doomed are the problems with backups that would go with the data, where `quorate
// ssh destroy` is there to take it.
func (d *Deployment) Doomed() []error {
	c := d.Spec.Config
	var problems []error
	for _, s := range []KeyedPath{{"store", c.Store}, {"backup-copy", c.BackupCopy}} {
		u, err := url.Parse(s.Path)
		if err == nil && u.Scheme == "file" && hosts.Doomed(filepath.Join(u.Path, u.Query().Get("prefix"), c.Cluster), c.DataDir, c.EtcdDataDir) {
			problems = append(problems, fmt.Errorf("%s: %s: `quorate ssh destroy --data` would delete it together with the data; use another directory", s.Key, u.Path))
		}
	}
	return problems
}

// Writable are the directories that the service writes to.
func Writable(c config.Config) []KeyedPath {
	out := []KeyedPath{{"data-dir", c.DataDir}}
	if c.EtcdDataDir != "" {
		out = append(out, KeyedPath{"etcd-data-dir", c.EtcdDataDir})
	}
	for _, s := range []KeyedPath{{"store", c.Store}, {"backup-copy", c.BackupCopy}} {
		if u, err := url.Parse(s.Path); err == nil && u.Scheme == "file" {
			out = append(out, KeyedPath{s.Key, u.Path})
		}
	}
	return out
}

// Confinement lets the service write where it must.
func (d *Deployment) Confinement() string {
	var writable []string
	for _, w := range Writable(d.Spec.Config) {
		path := filepath.Clean(w.Path)
		if w.Key != "data-dir" {
			path = "-" + path // it may be missing: then the agent says so better
		}
		writable = append(writable, path)
	}
	if !d.Spec.Config.BuiltIn() {
		return unit.Hardening(writable...) + unit.HoldsClients
	}
	return unit.Hardening(writable...)
}

// Readable are the files that the service reads or runs, with the placeholders
// filled in.
func Readable(c config.Config, fill *strings.Replacer) []KeyedPath {
	c.Peers, c.DNS = fill.Replace(c.Peers), fill.Replace(c.DNS)
	all := []KeyedPath{{"etcd-password-file", c.EtcdPasswordFile}, {"cert-file", c.CertFile}, {"key-file", c.KeyFile}, {"trusted-ca-file", c.TrustedCAFile},
		{"peer-cert-file", c.PeerCertFile}, {"peer-key-file", c.PeerKeyFile}, {"peer-trusted-ca-file", c.PeerTrustedCAFile},
		{"backup-identity-file", c.BackupIdentityFile}, {"backup-sign-key-file", c.BackupSignKeyFile}}
	for _, path := range c.BackupVerifyKeyFile {
		all = append(all, KeyedPath{"backup-verify-key-file", path})
	}
	if !c.BuiltIn() && !etcd.IsURL(c.Etcd) && strings.Contains(c.Etcd, "/") { // else it is looked for in $PATH
		all = append(all, KeyedPath{"etcd", c.Etcd})
	}
	if u, err := url.Parse(c.Peers); err == nil && (u.Scheme == "file" || u.Scheme == "exec") {
		all = append(all, KeyedPath{"peers", u.Path})
	}
	if t, err := c.Naming.Target(); c.DNS != "" && err == nil {
		all = append(all, KeyedPath{"dns: key-file", t.KeyFile}, KeyedPath{"dns: token-file", t.TokenFile})
	}
	for i := range all {
		all[i].Path = fill.Replace(all[i].Path)
	}
	return slices.DeleteFunc(all, func(p KeyedPath) bool { return p.Path == "" })
}

// Unseen are the problems with what the service reads. A path is told only if
// it was to be uploaded: people put a secret itself where its path should be.
func (d *Deployment) Unseen(fill *strings.Replacer) []error {
	var problems []error
	for _, p := range Readable(d.Spec.Config, fill) {
		file, ours := strings.CutPrefix(filepath.Clean(p.Path), deploy.FilesDir+"/")
		switch hidden := hiddenBelow(p.Path); {
		case !filepath.IsAbs(p.Path):
			problems = append(problems, fmt.Errorf("%s: want an absolute path on the machine", p.Key))
		case hidden != "":
			problems = append(problems, fmt.Errorf("%s: the service cannot see %s", p.Key, hidden))
		case ours && !d.uploads(file):
			problems = append(problems, fmt.Errorf("%s: {files}/%s: no --file uploads it", p.Key, file))
		}
	}
	return problems
}

// uploads says that some --file has this name.
func (d *Deployment) uploads(file string) bool {
	return slices.ContainsFunc(d.Spec.Files, func(item string) bool {
		name, _, _ := strings.Cut(item, "=")
		return name == file
	})
}

// Placeholders are what stands in flags for each host's own.
func Placeholders(h hosts.Host) *strings.Replacer {
	return strings.NewReplacer("{name}", h.Name, "{host}", h.Address, "{files}", deploy.FilesDir)
}
