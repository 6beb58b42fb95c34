// Package scratch creates temporary files that have no name. They may hold secrets, because
// nothing is left of them when the process exits, however it does.
package scratch

import (
	"errors"
	"fmt"
	"os"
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
