package etcd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// checkLimit bounds one `etcd --version`: a cold disk may need seconds to load
// the binary, and a binary that is not etcd may never end.
const checkLimit = 15 * time.Second

// Binary says how to run etcd. The built-in one is quorate's own executable
// with the prefix "etcd"; another one is a path alone.
type Binary struct {
	Path   string
	Prefix []string // arguments before etcd's flags
	self   bool     // it is the running executable, whatever is at Path by now
}

// Version is etcd's version.
type Version = cluster.Version

// ParseVersion reads a version out of what etcd prints.
func ParseVersion(s string) (Version, error) { return cluster.ParseVersion(s) }

// BuiltIn is the etcd inside this executable.
func BuiltIn() (Binary, error) {
	self, err := os.Executable()
	if err != nil {
		return Binary{}, fmt.Errorf("finding quorate's own executable: %w", err)
	}
	return Binary{Path: self, Prefix: []string{"etcd"}, self: true}, nil
}

// file is what is executed. A package upgrade replaces the file at Path under a running
// agent, which must not start an etcd that it does not know.
func (b Binary) file() string {
	if b.self && runtime.GOOS == "linux" {
		return "/proc/self/exe"
	}
	return b.Path
}

// command runs etcd with these flags.
func (b Binary) command(ctx context.Context, flags ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, b.file(), slices.Concat(b.Prefix, flags)...)
	cmd.Args[0] = b.Path
	return cmd
}

// IsBuiltIn says that it is the etcd inside an executable of quorate's.
func (b Binary) IsBuiltIn() bool { return len(b.Prefix) > 0 }

// Check learns the binary's version and whether that version takes the
// operator's flags: etcd parses all flags before it prints its version, so one
// run tells both, and touches no data. The error names the
// offending flags, one in each of its parts.
func (b Binary) Check(ctx context.Context, passThrough []string) (Version, error) {
	given, err := parseExtra(passThrough)
	if err != nil {
		return Version{}, err
	}
	v, err := b.version(ctx, flagArgs(given))
	if err == nil || len(given) == 0 {
		return v, err
	}
	if plain, plainErr := b.version(ctx, nil); plainErr == nil {
		return plain, b.wrong(ctx, plain, given, err)
	}
	return Version{}, err
}

// wrong is every offending flag, one error each: etcd itself names only the
// first, so each is tried alone. What is wrong with them only together is first.
func (b Binary) wrong(ctx context.Context, v Version, given []Setting, first error) error {
	var problems []error
	for _, s := range given {
		if _, err := b.version(ctx, flagArgs([]Setting{s})); err != nil {
			problems = append(problems, fmt.Errorf("%w (checking the flags with etcd %s)", err, v))
		}
	}
	if len(problems) > 1 {
		return errors.Join(problems...)
	}
	return fmt.Errorf("%w (checking the flags with etcd %s)", first, v)
}

func (b Binary) version(ctx context.Context, flags []string) (Version, error) {
	ctx, cancel := context.WithTimeout(ctx, checkLimit)
	defer cancel()
	cmd := b.command(ctx, append(slices.Clip(flags), "--version")...)
	cmd.Env = withoutSettings(os.Environ())
	cmd.WaitDelay = time.Second
	var out, complaint bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &complaint
	switch err := cmd.Run(); {
	case err != nil && ctx.Err() != nil:
		return Version{}, fmt.Errorf("reading the version of %s: %w", b.Path, ctx.Err())
	case err != nil:
		if err = flagError(complaint.String(), err); errors.As(err, new(badFlag)) && len(flags) > 0 {
			return Version{}, err
		}
		return Version{}, fmt.Errorf("reading the version of %s: %w", b.Path, err)
	}
	return ParseVersion(out.String())
}

// complaints are the ways in which Go's flag package names a bad flag, and
// etcd's own for an argument that is none.
var complaints = []*regexp.Regexp{
	regexp.MustCompile(`flag provided but not defined: (-\S+)`),
	regexp.MustCompile(`invalid (?:boolean )?value .* for (?:flag )?-[^\n]*`),
	regexp.MustCompile(`flag needs an argument: (-\S+)`),
	regexp.MustCompile(`bad flag syntax: [^\n]*`),
	regexp.MustCompile(`"[^\n]*" is not a valid flag`),
}

// badFlag is a complaint of etcd's about a flag: it would say the same again.
type badFlag string

func (b badFlag) Error() string { return string(b) }

// flagError finds the line that matters in what etcd printed.
func flagError(complaint string, err error) error {
	if m := complaints[0].FindStringSubmatch(complaint); m != nil {
		return badFlag("unknown flag -" + m[1])
	}
	for _, c := range complaints[1:] {
		if m := c.FindString(complaint); m != "" {
			return badFlag(m)
		}
	}
	first, _, _ := strings.Cut(strings.TrimSpace(complaint), "\n")
	return fmt.Errorf("%w: %s", err, first)
}
