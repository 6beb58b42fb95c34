package bundle

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/deploy/hosts/deploy"
	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/sys/pki"
	"github.com/quorate/quorate/internal/sys/tlsfiles"
)

// keyUploads returns the local keys that a host needs, as NAME=FILE. A host that issues no
// certificates gets no CA, even if the directory has one.
func keyUploads(c config.Config) (items []string, err error) {
	add := func(dir string, names []string) {
		for _, name := range names {
			items = append(items, name+"="+filepath.Join(dir, name))
		}
	}
	if c.TLSDir != "" {
		if err := pki.Check(c.TLSDir); err != nil {
			return nil, input.Field(settingOf(c, KeyedPath{"tls-dir", c.TLSDir}), err)
		}
		add(c.TLSDir, pki.CAFiles)
	}
	if err := c.IncompleteKeys(); err != nil {
		return nil, err
	}
	if c.BackupKeyDir != "" {
		names, err := config.KeyFilesIn(c.BackupKeyDir)
		if err != nil {
			return nil, input.Field(settingOf(c, KeyedPath{"backup-key-dir", c.BackupKeyDir}), err)
		}
		add(c.BackupKeyDir, names)
	}
	return items, nil
}

// withUploadedKeys replaces the local directories with the host's. It spells --keys out, so that
// a deployment that leaves out either kind of key is noticed, however the last one gave it.
func withUploadedKeys(c config.Config) config.Config {
	c.KeysDir = ""
	if c.TLSDir != "" {
		c.TLSDir = deploy.FilesDir
	}
	if c.BackupKeyDir != "" {
		c.BackupKeyDir = deploy.FilesDir
	}
	return c
}

// KeyDirs are the directories of keys, each under the setting that gave it.
func KeyDirs(c config.Config) []KeyedPath {
	all := []KeyedPath{{"keys", c.KeysDir}, {"tls-dir", c.TLSDir}, {"backup-key-dir", c.BackupKeyDir}}
	return slices.DeleteFunc(all, func(dir KeyedPath) bool { return dir.Path == "" || settingOf(c, dir) != dir.Key })
}

// settingOf is the setting in which the owner gave a directory.
func settingOf(c config.Config, dir KeyedPath) string {
	if dir.Path == c.KeysDir {
		return "keys"
	}
	return dir.Key
}

// reread names the uploads that a running agent reads again, and among them the CAs of the client port and the peer port.
func reread(c config.Config, fill *strings.Replacer) (names []string, cas [2]string) {
	upload := func(path string) string { return strings.TrimPrefix(fill.Replace(path), deploy.FilesDir+"/") }
	for i, f := range []tlsfiles.Files{c.Files(), c.PeerFiles()} {
		names, cas[i] = append(names, upload(f.Cert), upload(f.Key), upload(f.CA)), upload(f.CA)
	}
	if c.TLSDir != "" {
		names = append(names, pki.CAFiles...)
	}
	return append(names, upload(strings.TrimPrefix(c.Peers, "file://"))), cas
}
