//go:build !linux

package scratch

import "os"

// Release frees nothing on this system.
func Release(*os.File, int64, int64) {}

// InMemory is false on this system, which has no tmpfs.
func InMemory(string) bool { return false }
