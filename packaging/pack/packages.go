package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/goreleaser/nfpm/v2"
	"github.com/goreleaser/nfpm/v2/deb"
	"github.com/goreleaser/nfpm/v2/files"
	"github.com/goreleaser/nfpm/v2/rpm"
)

const (
	summary = "Runs and heals an etcd cluster"
	license = "Apache-2.0"
	// A deb must name an address, and the project has none. RFC 2606 reserves .invalid for that.
	maintainer = "The quorate authors <no-address@quorate.invalid>"
)

func (r release) writeDeb(p platform, w io.Writer) error {
	info, err := r.describe(p, entry{name: "/usr/share/doc/quorate/changelog.gz", mode: 0o644, data: gzipped(r.debianChangelog())})
	if err != nil {
		return err
	}
	info.Section, info.Priority = "admin", "optional"
	info.Depends = []string{"passwd"}
	info.Deb.Compression = fmt.Sprintf("gzip:%d", r.gzip)
	info.Contents = append(info.Contents,
		r.file(r.staged("quorate.zsh"), "/usr/share/zsh/vendor-completions/_quorate", files.TypeFile, 0o644),
		r.file("packaging/debian/copyright", "/usr/share/doc/quorate/copyright", files.TypeFile, 0o644),
		r.file("packaging/debian/lintian-overrides", "/usr/share/lintian/overrides/quorate", files.TypeFile, 0o644))
	return deb.Default.Package(nfpm.WithDefaults(info), w)
}

func (r release) debianChangelog() []byte {
	return fmt.Appendf(nil, "quorate (%s) unstable; urgency=medium\n\n  * See /usr/share/doc/quorate/CHANGELOG.md.\n\n -- %s  %s\n",
		r.version, maintainer, r.time.Format(time.RFC1123Z))
}

func (r release) writeRPM(p platform, w io.Writer) error {
	info, err := r.describe(p)
	if err != nil {
		return err
	}
	info.Depends = []string{"/usr/sbin/useradd", "/usr/bin/find"}
	info.RPM.Compression = fmt.Sprintf("gzip:%d", r.gzip)
	info.RPM.BuildHost = "localhost" // the default is the builder's host name
	info.Contents = append(info.Contents,
		r.file(r.staged("quorate.zsh"), "/usr/share/zsh/site-functions/_quorate", files.TypeFile, 0o644),
		r.file("LICENSE", "/usr/share/licenses/quorate/LICENSE", files.TypeRPMLicense, 0o644))
	return rpm.DefaultRPM.Package(nfpm.WithDefaults(info), w)
}

// describe returns what the deb and the rpm have in common, and adds the generated files that are given.
func (r release) describe(p platform, generated ...entry) (*nfpm.Info, error) {
	info := &nfpm.Info{
		Name: "quorate", Platform: p.os, Arch: p.arch, Version: r.version, VersionSchema: "none", MTime: r.time,
		Maintainer: maintainer, License: license,
		Description: summary + "\nOne binary with etcd built in. It bootstraps the cluster, replaces failed\nmembers, takes backups and recovers from the loss of quorum.",
		Overridables: nfpm.Overridables{
			Recommends: []string{"ca-certificates"},
			Scripts: nfpm.Scripts{
				PostInstall: "packaging/scripts/postinstall.sh",
				PreRemove:   "packaging/scripts/preremove.sh",
				PostRemove:  "packaging/scripts/postremove.sh",
			},
			Contents: files.Contents{
				r.file(r.binary(p), "/usr/bin/quorate", files.TypeFile, 0o755),
				r.file("", "/etc/quorate", files.TypeDir, 0o755),
				r.file("packaging/config.yaml", "/etc/quorate/config.yaml", files.TypeConfigNoReplace, 0o644),
				r.file(r.staged("quorate.service"), "/usr/lib/systemd/system/quorate.service", files.TypeFile, 0o644),
				r.file(r.staged("quorate.bash"), "/usr/share/bash-completion/completions/quorate", files.TypeFile, 0o644),
				r.file(r.staged("quorate.fish"), "/usr/share/fish/vendor_completions.d/quorate.fish", files.TypeFile, 0o644),
				r.file("", "/usr/share/quorate", files.TypeDir, 0o755),
			},
		},
	}
	for _, name := range r.manual {
		info.Contents = append(info.Contents, r.file(name, "/usr/share/doc/quorate/"+name, files.TypeFile, 0o644))
	}
	// The notices are not in /usr/share/doc, which minimal systems do not unpack.
	documents, err := r.documents(p, "/usr/share/quorate/", "/usr/share/man/man1/")
	if err != nil {
		return nil, err
	}
	for _, e := range append(documents, generated...) {
		source := filepath.Join(filepath.Dir(r.binary(p)), filepath.Base(e.name)) // nfpm packs only files
		if err := os.WriteFile(source, e.data, 0o644); err != nil {
			return nil, err
		}
		info.Contents = append(info.Contents, r.file(source, e.name, files.TypeFile, os.FileMode(e.mode)))
	}
	return info, nil
}

func (r release) file(source, destination, kind string, mode os.FileMode) *files.Content {
	return &files.Content{Source: source, Destination: destination, Type: kind, FileInfo: &files.ContentFileInfo{Mode: mode, MTime: r.time}}
}
