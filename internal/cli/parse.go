package cli

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/quorate/quorate/internal/etcd"
)

// parse parses the command line with a new parser, and ends at kong's first error.
func parse(build func() (*kong.Kong, error), args []string) (*kong.Context, error) {
	k, err := build()
	if err != nil {
		return nil, err
	}
	parsed, err := k.Parse(withDashes(args))
	if failed, ok := errors.AsType[*kong.ParseError](err); ok && failed.Context != nil {
		err = explained(failed)
	}
	return parsed, err
}

var flagName = regexp.MustCompile(`^--[\w-]+`)

// withDashes respells --data_dir as --data-dir. It leaves other programs' flags alone.
func withDashes(args []string) []string {
	args = slices.Clone(args)
	for i := 0; i < len(args) && args[i] != "--" && args[0] != "etcdctl"; i++ {
		args[i] = flagName.ReplaceAllStringFunc(args[i], strings.NewReplacer("_", "-").Replace)
	}
	return args
}

var (
	unknownFlag = regexp.MustCompile(`^unknown flag (-[^\s,]+)`)
	lacksValue  = regexp.MustCompile(`^(--[a-z0-9-]+): expected .* value but got "([^"]*)"`)
	// oddArgument is an error that would quote what may be a key, or a URL with a password.
	oddArgument = regexp.MustCompile(`^unexpected argument .*([@?\n]|[^\s/]{41})`)
	// flagLike is what an error may quote. A private key in the place of its file also begins with dashes.
	flagLike = regexp.MustCompile(`^-{1,2}[a-z0-9][a-z0-9.-]{0,60}(=.*)?$`)
)

// explained is kong's error without a secret, and with a hint for a flag of etcd's or a missing command.
func explained(err *kong.ParseError) error {
	command := cmp.Or(err.Context.Selected(), err.Context.Model.Node)
	if m := lacksValue.FindStringSubmatch(err.Error()); m != nil && !flagLike.MatchString(m[2]) {
		return fmt.Errorf("%s: want a value that does not begin with a dash, or %s=VALUE", m[1], m[1])
	}
	if said, _, _ := strings.Cut(err.Error(), ", did you mean"); oddArgument.MatchString(said) {
		return fmt.Errorf("unexpected argument, perhaps a value without its flag; see `%s --help`", command.FullPath())
	}
	if m := unknownFlag.FindStringSubmatch(err.Error()); m != nil {
		if !flagLike.MatchString(m[1]) {
			return errors.New("an argument begins with a dash but is not a flag")
		}
		if hint := etcd.FlagHint(strings.TrimLeft(m[1], "-")); hint != "" && hasFlag(command, "etcd-flags") {
			return fmt.Errorf("unknown flag %s; %s", m[1], hint)
		}
	} else if len(command.Children) > 0 {
		return fmt.Errorf("%w\n`%s --help` lists the commands", err.Unwrap(), command.FullPath())
	}
	return err
}
