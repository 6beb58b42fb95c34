package etcd

import (
	"crypto/rand"
	"encoding/json"
	"path/filepath"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/durable"
	"github.com/quorate/quorate/internal/sys/format"
)

// DiskIDPath returns the file that holds the disk ID.
func DiskIDPath(dir string) string { return filepath.Join(dir, diskFile) }

// SpentPath returns the file that lists the used member identities.
func SpentPath(dir string) string { return filepath.Join(dir, spentFile) }

// ReplaceDiskID gives the disk a new ID. No start record or invitation is for this disk afterwards.
func ReplaceDiskID(dir string) error {
	return format.WriteFile(DiskIDPath(dir), diskNote{ID: rand.Text()}, 0o600)
}

// ReplaceSpent overwrites the list of used member identities.
func ReplaceSpent(dir string, identities []string) error {
	b, err := json.Marshal(identities)
	if err != nil {
		return err
	}
	return durable.WriteFile(SpentPath(dir), b, 0o600)
}

// ReadData is Read for etcd's own files only. It reports whether they are a member's data.
func (r *DiskReader) ReadData() (d cluster.Disk, ok bool) {
	err := r.readData(&d)
	return d, err == nil && d.State == cluster.DiskData
}
