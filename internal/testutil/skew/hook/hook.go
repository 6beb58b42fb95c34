//go:build integration

// Package hook shifts the clocks of the Go program that imports it. Only binaries
// from skew.Build do.
//
// A static Go binary ignores LD_PRELOAD, and a time namespace can neither shift the wall
// clock nor change under a running process. So this package replaces the runtime's pointer
// to the vDSO's clock_gettime with a function that adds offsets from a shared file.
package hook

import (
	"os"
	"syscall"
	"unsafe"
)

// Variable names the file of offsets. Without it, the clocks are not shifted.
const Variable = "SKEW_CLOCK_FILE"

// Offsets are nanoseconds, indexed by clock ID.
type Offsets [2]int64

// The clock IDs.
const (
	Wall      = 0 // CLOCK_REALTIME
	Monotonic = 1 // CLOCK_MONOTONIC
)

// Map maps a file of offsets into memory for the life of the process.
func Map(path string) (*Offsets, error) {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	mem, err := syscall.Mmap(int(f.Fd()), 0, int(unsafe.Sizeof(Offsets{})), syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED)
	if err != nil {
		return nil, err
	}
	return (*Offsets)(unsafe.Pointer(&mem[0])), nil
}

func init() {
	path := os.Getenv(Variable)
	if path == "" {
		return
	}
	offsets, err := Map(path)
	if err != nil {
		panic(err)
	}
	// The runtime has already read the monotonic clock, so only later changes may count.
	if !install(offsets, offsets[Monotonic]) {
		panic("shifting the clocks needs linux/amd64 with a vDSO")
	}
}
