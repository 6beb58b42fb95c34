package app

import (
	"fmt"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// withCapabilities calls changeUser, and leaves every thread only the capabilities in the mask.
func withCapabilities(mask uint64, changeUser func() error) error {
	if _, _, errno := syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_KEEPCAPS, 1, 0); errno == unix.ENOTSUP {
		return changeUser() // a build with cgo cannot change all threads; no release has it
	}
	if err := changeUser(); err != nil {
		return err
	}
	header, sets := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, [2]unix.CapUserData{}
	if err := unix.Capget(&header, &sets[0]); err != nil {
		return fmt.Errorf("reading the capabilities: %w", err)
	}
	for i := range sets {
		kept := sets[i].Permitted & uint32(mask>>(32*i))
		sets[i] = unix.CapUserData{Effective: kept, Permitted: kept}
	}
	_, _, errno := syscall.AllThreadsSyscall(unix.SYS_CAPSET, uintptr(unsafe.Pointer(&header)), uintptr(unsafe.Pointer(&sets[0])), 0)
	if errno == 0 { // or root's child processes would get them back
		_, _, errno = syscall.AllThreadsSyscall6(unix.SYS_PRCTL, unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0, 0)
	}
	if errno != 0 {
		return fmt.Errorf("dropping capabilities: %w", errno)
	}
	return nil
}
