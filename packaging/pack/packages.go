package main

import (
	"fmt"
	"io"
	"os"

	"github.com/goreleaser/nfpm/v2"
	"github.com/goreleaser/nfpm/v2/deb"
	"github.com/goreleaser/nfpm/v2/files"
	"github.com/goreleaser/nfpm/v2/rpm"
)

const (
	summary = "Runs and heals an etcd cluster"
	license = "Apache-2.0"
)

func (r release) writeDeb(p platform, w io.Writer) error {
	info := r.describe(p)
	info.Section, info.Priority = "admin", "optional"
	info.Depends = []string{"passwd"}
	info.Deb.Compression = fmt.Sprintf("gzip:%d", r.gzip)
	info.Contents = append(info.Contents,
		r.file(r.staged("quorate.zsh"), "/usr/share/zsh/vendor-completions/_quorate", files.TypeFile, 0o644),
		r.file("LICENSE", "/usr/share/doc/quorate/copyright", files.TypeFile, 0o644))
	return deb.Default.Package(nfpm.WithDefaults(info), w)
}

func (r release) writeRPM(p platform, w io.Writer) error {
	info := r.describe(p)
	info.Depends = []string{"/usr/sbin/useradd", "/usr/bin/find"}
	info.RPM.Compression = fmt.Sprintf("gzip:%d", r.gzip)
	info.RPM.BuildHost = "localhost" // the default is the builder's host name
	info.Contents = append(info.Contents,
		r.file(r.staged("quorate.zsh"), "/usr/share/zsh/site-functions/_quorate", files.TypeFile, 0o644),
		r.file("LICENSE", "/usr/share/licenses/quorate/LICENSE", files.TypeRPMLicense, 0o644))
	return rpm.DefaultRPM.Package(nfpm.WithDefaults(info), w)
}

// describe returns what the deb and the rpm have in common.
func (r release) describe(p platform) *nfpm.Info {
	info := &nfpm.Info{
		Name: "quorate", Platform: p.os, Arch: p.arch, Version: r.version, VersionSchema: "none", MTime: r.time,
		Maintainer: "The quorate authors", License: license,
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
			},
		},
	}
	for _, name := range r.manual {
		info.Contents = append(info.Contents, r.file(name, "/usr/share/doc/quorate/"+name, files.TypeFile, 0o644))
	}
	return info
}

func (r release) file(source, destination, kind string, mode os.FileMode) *files.Content {
	return &files.Content{Source: source, Destination: destination, Type: kind, FileInfo: &files.ContentFileInfo{Mode: mode, MTime: r.time}}
}
