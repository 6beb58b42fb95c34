// Package scratch creates temporary files that have no name. They may hold secrets, because
// nothing is left of them when the process exits, however it does.
package scratch

import (
	"errors"
	"fmt"
	"os"
	"syscall"
)

// File creates an empty file on the file system of dir; "" is the system's temporary directory.
func File(dir string) (*os.File, error) {
	f, err := os.CreateTemp(dir, "quorate-scratch-")
	if err != nil {
		return nil, fmt.Errorf("creating a temporary file: %w", err)
	}
	if err := os.Remove(f.Name()); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// Dir creates a private directory, which the caller removes. It is in the system's temporary directory,
// or in fallback if that is missing, full or read-only.
func Dir(prefix, fallback string) (string, error) {
	dir, err := os.MkdirTemp("", prefix)
	if err == nil {
		return dir, nil
	}
	dir, again := os.MkdirTemp(fallback, prefix)
	if again != nil {
		return "", errors.Join(err, again)
	}
	return dir, nil
}

// Reopen returns another handle of a file that may have no name. The two share their offset.
func Reopen(f *os.File) (*os.File, error) {
	fd, err := syscall.Dup(int(f.Fd()))
	if err != nil {
		return nil, err
	}
	syscall.CloseOnExec(fd)
	return os.NewFile(uintptr(fd), f.Name()), nil
}
