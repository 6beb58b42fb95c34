package stack

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"debug/elf"
	"fmt"
	"strings"
)

// BinaryBucket is the default bucket for an account's uploads, one in each region.
func BinaryBucket(account, region string) string {
	return "quorate-binaries-" + account + "-" + cmp.Or(region, regionMark)
}

// WithBinary has the machines download content from the bucket. The key holds the content's
// hash, so that a new binary leaves the old one to replacements and to a rollback.
func (p Params) WithBinary(bucket string, content []byte) Params {
	p.BinarySHA256 = fmt.Sprintf("%x", sha256.Sum256(content))
	p.BinaryURL = "s3://" + bucket + "/quorate-" + p.BinarySHA256
	return p
}

// BinaryObject is where the machines of a region find the binary in S3.
func (p Params) BinaryObject(region string) (bucket, key string) {
	bucket, key, _ = strings.Cut(objectOf(p.in(region).BinaryURL), "/")
	return bucket, key
}

// GoArch is the machines' architecture, as Go names it.
func (p Params) GoArch() string {
	if p.arch() == "arm64" {
		return "arm64"
	}
	return "amd64"
}

// CheckBinary refuses a program that the machines cannot run.
func (p Params) CheckBinary(content []byte) error {
	machine := elf.EM_X86_64
	if p.arch() == "arm64" {
		machine = elf.EM_AARCH64
	}
	build := "build one with `GOOS=linux GOARCH=" + p.GoArch() + " make build`"
	f, err := elf.NewFile(bytes.NewReader(content))
	switch {
	case err != nil || f.OSABI != elf.ELFOSABI_NONE && f.OSABI != elf.ELFOSABI_LINUX:
		return fmt.Errorf("not a complete Linux executable; %s", build)
	case f.Machine != machine:
		return fmt.Errorf("built for %s, but %s is %s; %s", strings.ToLower(strings.TrimPrefix(f.Machine.String(), "EM_")), p.InstanceType, p.arch(), build)
	}
	return nil
}
