//go:build integration

// Package skew builds a test binary whose clocks a test can shift, without changing the
// program's source or the machine's clock. It shifts what the Go runtime reads: time.Now
// and timers. File times and the kernel's own timers are not shifted.
package skew

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/quorate/quorate/internal/testutil/skew/hook"
)

const importsHook = `package main

import _ "github.com/quorate/quorate/internal/testutil/skew/hook"
`

// Build builds a main package into dir and returns the binary's path. A build overlay
// adds the hook, so every other package comes from the build cache.
func Build(pkg, dir string) (string, error) {
	source, err := exec.Command("go", "list", "-f", "{{.Dir}}", pkg).Output()
	if err != nil {
		return "", fmt.Errorf("finding %s: %w", pkg, err)
	}
	file, overlay, binary := filepath.Join(dir, "hook.go"), filepath.Join(dir, "overlay.json"), filepath.Join(dir, filepath.Base(pkg))
	replace, err := json.Marshal(map[string]map[string]string{"Replace": {filepath.Join(strings.TrimSpace(string(source)), "skew_hook.go"): file}})
	if err := errors.Join(err, os.WriteFile(file, []byte(importsHook), 0o600), os.WriteFile(overlay, replace, 0o600)); err != nil {
		return "", err
	}
	cmd := exec.Command("go", "build", "-tags="+ownTags(), "-buildvcs=false", "-overlay="+overlay, "-ldflags=-s -w -checklinkname=0", "-o", binary, pkg)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("building %s: %w\n%s", pkg, err, out)
	}
	return binary, nil
}

// ownTags returns the running binary's build tags. They include the hook's.
func ownTags() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			if s.Key == "-tags" {
				return s.Value
			}
		}
	}
	return "integration"
}

// Supported reports whether a Clock has any effect on this architecture.
const Supported = hook.Supported

// Clock is the time of the processes that have its Env.
type Clock struct {
	path    string
	offsets *hook.Offsets
}

// NewClock creates a clock that shows the real time, in a file at path.
func NewClock(path string) (*Clock, error) {
	if err := os.WriteFile(path, make([]byte, unsafe.Sizeof(hook.Offsets{})), 0o600); err != nil {
		return nil, err
	}
	offsets, err := hook.Map(path)
	return &Clock{path, offsets}, err
}

// Env returns the environment variables that make a process use the clock.
func (c *Clock) Env() []string {
	if !Supported {
		return nil
	}
	return []string{hook.Variable + "=" + c.path}
}

// Set steps the wall clock to the real time plus offset.
func (c *Clock) Set(offset time.Duration) { atomic.StoreInt64(&c.offsets[hook.Wall], int64(offset)) }

// Hide takes d off both clocks, like a virtual machine that was paused for d.
// The processes must be stopped, and must have been stopped for at least d.
func (c *Clock) Hide(d time.Duration) {
	atomic.AddInt64(&c.offsets[hook.Wall], -int64(d))
	atomic.AddInt64(&c.offsets[hook.Monotonic], -int64(d))
}
