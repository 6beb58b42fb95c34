package main

import (
	"bytes"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// imageUser is the user and group ID that `quorate aws deploy --image` runs the image as.
const imageUser = 2379

// rootFS is the image's file system, without the documents. There is no base image.
func (r release) rootFS(p platform) []entry {
	return []entry{
		{name: "etc/", mode: 0o755},
		{name: "etc/group", mode: 0o644, data: fmt.Appendf(nil, "root:x:0:\nquorate:x:%d:\n", imageUser)},
		{name: "etc/passwd", mode: 0o644, data: fmt.Appendf(nil, "root:x:0:0::/:/sbin/nologin\nquorate:x:%d:%[1]d::/var/lib/quorate:/sbin/nologin\n", imageUser)},
		{name: "etc/quorate/", mode: 0o755},
		{name: "etc/ssl/", mode: 0o755},
		{name: "etc/ssl/certs/", mode: 0o755},
		{name: "etc/ssl/certs/ca-certificates.crt", mode: 0o644, data: rootCertificates()},
		{name: "tmp/", mode: 0o1777},
		{name: "usr/", mode: 0o755},
		{name: "usr/bin/", mode: 0o755},
		{name: "usr/bin/quorate", mode: 0o755, source: r.binary(p)},
		{name: "usr/share/", mode: 0o755},
		{name: "usr/share/man/", mode: 0o755},
		{name: "usr/share/man/man1/", mode: 0o755},
		{name: "usr/share/quorate/", mode: 0o755},
		{name: "usr/share/quorate/LICENSE", mode: 0o644, source: "LICENSE"},
		{name: "var/", mode: 0o755},
		{name: "var/backups/", mode: 0o755},
		{name: "var/backups/quorate/", mode: 0o700, owner: imageUser}, // a new volume for a directory store gets this owner
		{name: "var/lib/", mode: 0o755},
		{name: "var/lib/quorate/", mode: 0o700, owner: imageUser},
	}
}

// rootCertificates returns Mozilla's root CAs, as pinned in go.mod. It leaves out those
// with a distrust date, which PEM cannot express.
func rootCertificates() (text []byte) {
	for root := range bundle.Roots() {
		if root.Constraint == nil {
			text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate})...)
		}
	}
	return text
}

// rootsNotice covers the one third-party file that is not in the binary.
const rootsNotice = `/etc/ssl/certs/ca-certificates.crt is generated from Mozilla's root store, the
file certdata.txt of NSS: https://hg.mozilla.org/projects/nss

This Source Code Form is subject to the terms of the Mozilla Public
License, v. 2.0. If a copy of the MPL was not distributed with this
file, You can obtain one at http://mozilla.org/MPL/2.0/.
`

// rootsModule describes the source of rootCertificates.
func rootsModule() (module, error) {
	const path = "golang.org/x/crypto/x509roots/fallback"
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, dep := range info.Deps {
			if dep.Path == path {
				return module{path, dep.Version, dep.Sum, []legalFile{{"LICENSE.certificates", rootsNotice}}}, nil
			}
		}
	}
	return module{}, fmt.Errorf("pack's build information has no version of %s", path)
}

func (r release) image(p platform) (v1.Image, error) {
	roots, err := rootsModule()
	if err != nil {
		return nil, err
	}
	p.modules = append(slices.Clone(p.modules), roots)
	documents, err := r.documents(p, "usr/share/quorate/", "usr/share/man/man1/")
	if err != nil {
		return nil, err
	}
	var packed bytes.Buffer
	if err := r.writeTarGz(&packed, append(r.rootFS(p), documents...)); err != nil {
		return nil, err
	}
	open := func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(packed.Bytes())), nil }
	layer, err := tarball.LayerFromOpener(open, tarball.WithMediaType(types.OCILayer))
	if err != nil {
		return nil, err
	}
	created := v1.Time{Time: r.time}
	base, err := mutate.ConfigFile(empty.Image, &v1.ConfigFile{OS: p.os, Architecture: p.arch, Created: created, RootFS: v1.RootFS{Type: "layers"},
		Config: v1.Config{
			Entrypoint:   []string{"/usr/bin/quorate"},
			Cmd:          []string{"run"},
			User:         fmt.Sprintf("%d:%[1]d", imageUser),
			Env:          []string{"PATH=/usr/local/bin:/usr/bin"},
			Volumes:      map[string]struct{}{"/var/lib/quorate": {}},
			ExposedPorts: map[string]struct{}{"2378/tcp": {}, "2379/tcp": {}, "2380/tcp": {}},
			Healthcheck: &v1.HealthConfig{Test: []string{"CMD", "/usr/bin/quorate", "ready"},
				Interval: 5 * time.Second, Timeout: 10 * time.Second, StartPeriod: 2 * time.Minute, Retries: 3},
			Labels: map[string]string{
				"org.opencontainers.image.title":       "quorate",
				"org.opencontainers.image.description": summary,
				"org.opencontainers.image.version":     r.version,
				"org.opencontainers.image.licenses":    license,
			},
		}})
	if err != nil {
		return nil, err
	}
	base = mutate.ConfigMediaType(mutate.MediaType(base, types.OCIManifestSchema1), types.OCIConfigJSON)
	return mutate.Append(base, mutate.Addendum{Layer: layer, History: v1.History{Created: created, CreatedBy: "make dist"}})
}

// writeImage writes a tar of an OCI image layout. Like `docker save`, it adds the
// manifest.json that `docker load` reads.
func (r release) writeImage(p platform, w io.Writer) error {
	img, err := r.image(p)
	if err != nil {
		return err
	}
	tag := r.imageTag()
	dir := filepath.Join(r.stage, p.os, p.arch, "image")
	oci, err := layout.Write(dir, empty.Index)
	if err != nil {
		return err
	}
	names := map[string]string{"org.opencontainers.image.ref.name": tag, "io.containerd.image.name": "localhost/quorate:" + tag}
	if err := oci.AppendImage(img, layout.WithPlatform(v1.Platform{OS: p.os, Architecture: p.arch}), layout.WithAnnotations(names)); err != nil {
		return err
	}
	docker, err := dockerManifest(img, "localhost/quorate:"+tag)
	if err != nil {
		return err
	}
	entries := []entry{
		{name: "oci-layout", mode: 0o644, source: filepath.Join(dir, "oci-layout")},
		{name: "index.json", mode: 0o644, source: filepath.Join(dir, "index.json")},
		{name: "manifest.json", mode: 0o644, data: docker},
		{name: "blobs/", mode: 0o755},
		{name: "blobs/sha256/", mode: 0o755},
	}
	blobs, err := os.ReadDir(filepath.Join(dir, "blobs/sha256"))
	if err != nil {
		return err
	}
	for _, blob := range blobs {
		name := "blobs/sha256/" + blob.Name()
		entries = append(entries, entry{name: name, mode: 0o644, source: filepath.Join(dir, name)})
	}
	return r.writeTar(w, entries)
}

func dockerManifest(img v1.Image, name string) ([]byte, error) {
	m, err := img.Manifest()
	if err != nil {
		return nil, err
	}
	d := tarball.Descriptor{Config: "blobs/sha256/" + m.Config.Digest.Hex, RepoTags: []string{name}}
	for _, layer := range m.Layers {
		d.Layers = append(d.Layers, "blobs/sha256/"+layer.Digest.Hex)
	}
	return json.Marshal(tarball.Manifest{d})
}
