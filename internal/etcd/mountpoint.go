package etcd

import (
	"os"
	"path/filepath"
)

// IsMountPoint reports that a directory exists, and is another mount than its parent. It cannot be renamed then.
func IsMountPoint(dir string) bool {
	_, err := os.Stat(dir)
	return err == nil && !sameMount(filepath.Dir(dir), dir)
}
