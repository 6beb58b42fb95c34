//go:build integration

// Package rig runs quorate clusters for the outside test suites, each in a network of its own.
package rig

import (
	"cmp"
	"fmt"
	"log"
	"os"
	"strconv"
	"testing"

	"github.com/quorate/quorate/internal/testutil/netns"
	"github.com/quorate/quorate/internal/testutil/quoratebin"
)

// programVariable passes the binary to the isolated test processes.
const programVariable = "CONFORMANCE_PROGRAM"

// Main builds quorate and runs the tests, in the repository's root. The binary then has the
// product's dependencies, not this module's.
func Main(m *testing.M) {
	if netns.Isolated() {
		os.Exit(m.Run())
	}
	if err := os.Chdir("../../.."); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(quoratebin.With(func(path string) int {
		if err := os.Setenv(programVariable, path); err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		return m.Run()
	}))
}

// Program returns the path of the quorate binary.
func Program() string { return os.Getenv(programVariable) }

// Plain reports that plain etcd runs in place of the built-in one, to see whose fault a failure is.
func Plain() bool {
	plain, err := strconv.ParseBool(cmp.Or(os.Getenv("CONFORMANCE_PLAIN"), "0"))
	if err != nil {
		log.Fatalf("CONFORMANCE_PLAIN: want 0 or 1: %v", err)
	}
	return plain
}

// Environment keeps this machine's settings, proxies and credentials from a program that works in dir.
func Environment(dir string) []string {
	return []string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "TMPDIR=" + dir, "QUORATE_CONFIG=", "AWS_EC2_METADATA_DISABLED=true"}
}

// Tail returns the end of a log.
func Tail(log []byte) []byte { return log[max(0, len(log)-6000):] }
