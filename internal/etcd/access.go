package etcd

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/sys/access"
)

// CheckAccess says which file in quorate's directory dir or in etcd's data directory the
// current user cannot use, as after a run as root, and how to repair that.
func CheckAccess(dir, etcdDir string) error {
	for _, top := range []string{dir, etcdDir} {
		denied := access.Check(top, func(path string) access.Need { return needOn(path, filepath.Join(top, path) == etcdDir) })
		if denied != nil && os.Geteuid() == 0 && strings.HasPrefix(denied.Path, top) {
			return fmt.Errorf("%w; add CAP_DAC_OVERRIDE to the service's CapabilityBoundingSet, or run `%s`", denied, denied.Remedy(top))
		} else if denied != nil && strings.HasPrefix(denied.Path, top) {
			return fmt.Errorf("%w; run `%s`", denied, denied.Remedy(top))
		} else if denied != nil {
			return fmt.Errorf("%w; let that user enter the directory", denied)
		}
	}
	return nil
}

// needOn leaves out quarantined data and the operator's own files. State files are replaced,
// not written in place.
func needOn(path string, isEtcdDir bool) access.Need {
	first, _, _ := strings.Cut(path, "/")
	switch ext := filepath.Ext(first); {
	case path == ".", first == memberDir, slices.Contains([]string{".lock", ".log", ".jsonl", ".pulse"}, ext), path == asideDir:
		return access.ReadWrite
	case isEtcdDir: // it is checked by itself
	case ext == ".json", first == "tls":
		return access.Read
	}
	return access.Nothing
}
