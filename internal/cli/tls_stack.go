package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/quorate/quorate/internal/sys/input"
)

// useStack points the command at the stack's endpoint, and at a temporary copy of its CA.
func (c *tlsIssue) useStack(ctx context.Context, flags givenFlags) (remove func(), err error) {
	ownTLSDir := flags.typed("tls-dir") && !flags.has("keys") // QUORATE_KEYS adds one
	if flags.typed("keys") || ownTLSDir {
		return func() {}, input.Bad(errors.New("stack: cannot be used with keys or tls-dir"))
	}
	dir, err := os.MkdirTemp("", "quorate-tls-")
	if err != nil {
		return func() {}, fmt.Errorf("%w; set TMPDIR to a writable directory", err)
	}
	endpoint, err := stackCA(ctx, c.Stack, dir)
	if len(c.Endpoints) == 0 && endpoint != "" {
		c.Endpoints = []string{endpoint}
	}
	c.TLSDir = dir
	return func() { _ = os.RemoveAll(dir) }, err
}

// stackCA copies the CA of an AWS stack's clients into dir, and returns the stack's endpoint.
func stackCA(ctx context.Context, name, dir string) (endpoint string, err error) {
	found, err := findStacks(ctx, name, nil)
	if err != nil {
		return "", err
	}
	region := found.regions[0]
	if len(found.protection) == 0 {
		return "", input.Bad(fmt.Errorf("stack: %s has no stack %s; AWS_REGION chooses the region", region.Name, name))
	}
	path := found.protection[0].CAPath()
	if path == "" {
		return "", input.Bad(fmt.Errorf("stack: %s has no TLS, so its clients need no certificate", name))
	}
	names, place := []string{"ca.crt", "ca.key"}, region.Parameters(path, "")
	files, err := place.Read(ctx, names...)
	if err != nil {
		return "", err
	}
	if len(files) < len(names) {
		return "", fmt.Errorf("%s lacks ca.crt or ca.key; put your copy there, as `quorate manual aws#bring-your-own-keys` shows", place)
	}
	for _, file := range names {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, file), []byte(files[file]), 0o600))
	}
	return found.stacks[0].Outputs["Endpoint"], err
}
