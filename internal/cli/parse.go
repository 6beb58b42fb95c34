package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/quorate/quorate/internal/etcd"
)

// checked is a command that can say what is wrong with its input.
type checked interface {
	problems(context.Context) []error
}

// parse parses the command line. kong ends at the first flag that it does not
// know or that lacks its value; this leaves it out and goes on, so that every
// such flag is named, and whatever else is wrong with the rest. A negative number
// is a value.
func parse(ctx context.Context, build func() (*kong.Kong, error), args []string) (*kong.Context, error) {
	var unknown []error
	for {
		k, err := build()
		if err != nil {
			return nil, err
		}
		parsed, err := k.Parse(args)
		if joined, ok := negative(args, err); ok {
			args = joined
			continue
		}
		if dashed, ok := withDashes(args, err); ok {
			args = dashed
			continue
		}
		rest, isUnknown := without(args, err)
		switch {
		case isUnknown:
			unknown, args = append(unknown, withSourceHint(withEtcdHint(untold(err)))), rest
			continue
		case len(unknown) == 0:
			return parsed, withHelpHint(untold(err))
		case err != nil:
			return nil, errors.Join(append(unknown, untold(err))...)
		}
		if c, ok := selected[checked](parsed); ok {
			unknown = append(unknown, c.problems(ctx)...)
		}
		return nil, errors.Join(unknown...)
	}
}

var (
	unknownFlag = regexp.MustCompile(`^unknown flag (-[^\s,]+)`)
	lacksValue  = regexp.MustCompile(`^(--[a-z0-9-]+): expected .* value but got "([^"]*)"`)
	number      = regexp.MustCompile(`^-[0-9.]`)
)

// flagLike is what may be told in the place of a value: a key in a file's place
// may not.
var flagLike = regexp.MustCompile(`^-{1,2}[a-z0-9][a-z0-9.-]{0,60}(=.*)?$`)

// untold is err without what begins with a dash and is no flag.
func untold(err error) error {
	if err == nil {
		return nil
	}
	if m := lacksValue.FindStringSubmatch(err.Error()); m != nil && !flagLike.MatchString(m[2]) {
		return fmt.Errorf("%s: want a value that does not begin with a dash, or %s=VALUE", m[1], m[1])
	}
	if m := unknownFlag.FindStringSubmatch(err.Error()); m != nil && !flagLike.MatchString(m[1]) {
		return errors.New("an argument begins with a dash but is not a flag")
	}
	return err
}

// withEtcdHint points to etcd-flags if err is about a flag of etcd's, and the command has that setting.
func withEtcdHint(err error) error {
	var parsing *kong.ParseError
	m := unknownFlag.FindStringSubmatch(err.Error())
	if m == nil || !errors.As(err, &parsing) || !slices.ContainsFunc(parsing.Context.Flags(), func(f *kong.Flag) bool { return f.Name == "etcd-flags" }) {
		return err
	}
	if hint := etcd.FlagHint(strings.TrimLeft(m[1], "-")); hint != "" {
		return fmt.Errorf("unknown flag %s; %s", m[1], hint)
	}
	return err
}

// withSourceHint explains --agent given to a command that reads the store, and --store given to one that asks an agent.
func withSourceHint(err error) error {
	parsing, ok := errors.AsType[*kong.ParseError](err)
	m := unknownFlag.FindStringSubmatch(err.Error())
	if m == nil || !ok || parsing.Context == nil || parsing.Context.Selected() == nil {
		return err
	}
	switch command := parsing.Context.Selected(); {
	case m[1] == "--agent" && hasFlag(command, "store") && hasFlag(command, "cluster") && !hasFlag(command, "name"):
		return fmt.Errorf("unknown flag --agent; `%s` reads the store, and asks no agent: pass --store and --cluster, or a node's --config", command.FullPath())
	case m[1] == "--store" && hasFlag(command, "agent"):
		return fmt.Errorf("unknown flag --store; `%s` asks an agent, which has the store: pass --agent, or a node's --config", command.FullPath())
	}
	return err
}

// withHelpHint points to the list of commands if err is about a missing or unknown one.
func withHelpHint(err error) error {
	parsing, ok := errors.AsType[*kong.ParseError](err)
	if !ok || parsing.Context == nil {
		return err
	}
	if group := cmp.Or(parsing.Context.Selected(), parsing.Context.Model.Node); len(group.Children) > 0 {
		return fmt.Errorf("%w\n`%s --help` lists the commands", err, group.FullPath())
	}
	return err
}

// negative is args with the flag and the negative number that follows it made
// one word, if that is what err is about.
func negative(args []string, err error) ([]string, bool) {
	if err == nil {
		return nil, false
	}
	m := lacksValue.FindStringSubmatch(err.Error())
	if m == nil || !number.MatchString(m[2]) {
		return nil, false
	}
	at := slices.Index(args, m[1])
	if at < 0 || at+1 == len(args) || args[at+1] != m[2] {
		return nil, false
	}
	return slices.Concat(args[:at], []string{m[1] + "=" + m[2]}, args[at+2:]), true
}

// withDashes respells the flag that err does not know, if it has underscores: --data_dir.
func withDashes(args []string, err error) ([]string, bool) {
	m := unknownFlag.FindStringSubmatch(fmt.Sprint(err))
	if m == nil || !strings.HasPrefix(m[1], "--") || !strings.Contains(m[1], "_") {
		return nil, false
	}
	at := slices.IndexFunc(args, func(a string) bool { return a == m[1] || strings.HasPrefix(a, m[1]+"=") })
	if at < 0 {
		return nil, false
	}
	args = slices.Clone(args)
	args[at] = strings.ReplaceAll(m[1], "_", "-") + args[at][len(m[1]):]
	return args, true
}

// without is args without the flag that err does not know, or whose value it
// misses.
func without(args []string, err error) ([]string, bool) {
	if err == nil {
		return nil, false
	}
	m := unknownFlag.FindStringSubmatch(err.Error())
	if m == nil {
		m = lacksValue.FindStringSubmatch(err.Error())
	}
	if m == nil {
		return nil, false
	}
	at := slices.IndexFunc(args, func(a string) bool { return a == m[1] || strings.HasPrefix(a, m[1]+"=") })
	if end := slices.Index(args, "--"); at < 0 || end >= 0 && at > end {
		return nil, false
	}
	past := at + 1
	if args[at] == m[1] && past < len(args) && !strings.HasPrefix(args[past], "-") {
		past++ // its value, most likely
	}
	return slices.Concat(args[:at], args[past:]), true
}
