package config

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/agnivade/levenshtein"
	"github.com/alecthomas/kong"

	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/sys/human"
	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/sys/slice"
	"github.com/quorate/quorate/internal/sys/smallfile"
	"github.com/quorate/quorate/internal/sys/yamlfile"
)

// BeforeResolve is kong's call after flags and environment: it reads the file.
// What is wrong in it is kept for Validate, to be told with the other problems.
func (c *Config) BeforeResolve(ctx *kong.Context, s *slips) error {
	known := keys(c)
	c.byFlag, c.unread = map[string]bool{}, nil
	for _, p := range ctx.Path {
		if p.Flag != nil {
			c.byFlag[p.Flag.Name] = true
		}
	}
	c.unread = s.problems(c.byFlag)
	path := configPath(ctx)
	if path == "" {
		return nil
	}
	values, problems := readFile(path, known)
	c.unread = append(c.unread, problems...)
	c.inFile, c.fileRefused = values, values == nil
	ctx.AddResolver(values)
	return nil
}

// AfterApply is kong's call when every value is set.
func (c *Config) AfterApply() error {
	c.expand()
	c.pathsToURLs(filepath.IsAbs) // the settings may be for another machine: Filled resolves relative paths
	known := keys(c)
	c.asRead = map[string]any{}
	for name, flag := range known {
		c.asRead[name] = flag.Target.Interface()
	}
	return nil
}

// configPath is --config of the chosen command, not yet applied to Config.
func configPath(ctx *kong.Context) string {
	for _, flag := range cmp.Or(ctx.Selected(), ctx.Model.Node).Flags {
		if flag.Name == "config" {
			path, _ := ctx.FlagValue(flag).(string)
			return path
		}
	}
	return ""
}

// keys are the settings of c by name, each with c's own field as its target.
func keys(c *Config) map[string]*kong.Flag {
	app := kong.Must(c, kong.NoDefaultHelp()) // only a wrong declaration fails
	known := map[string]*kong.Flag{}
	for _, flag := range app.Model.Flags {
		if flag.Name != "config" { // a file does not name another
			known[flag.Name] = flag
		}
	}
	return known
}

// fileValues are a file's values, already of the types that kong takes.
type fileValues map[string]any

// Validate has nothing to do: readFile has checked the values.
func (fileValues) Validate(*kong.Application) error { return nil }

// Resolve gives way to the environment. Kong itself prefers the command line.
func (v fileValues) Resolve(_ *kong.Context, _ *kong.Path, flag *kong.Flag) (any, error) {
	for _, env := range flag.Envs {
		if _, set := os.LookupEnv(env); set {
			return nil, nil
		}
	}
	return v[flag.Name], nil
}

// readFile reads what it can and says everything that is wrong with the rest.
func readFile(path string, known map[string]*kong.Flag) (fileValues, []error) {
	data, err := smallfile.ReadAny(path)
	if err != nil {
		return nil, []error{fmt.Errorf("config: %w", err)}
	}
	file, err := yamlfile.Parse(data)
	if err == nil && file.Kind != yamlfile.Map && file.Kind != yamlfile.Null {
		err = errors.New("expected lines of KEY: VALUE") // the file may be a key, so it is not quoted
	}
	if err != nil {
		return nil, []error{fmt.Errorf("config: %s: %w", path, err)}
	}
	values, seen := fileValues{}, map[string]bool{}
	var problems []error
	say := func(key, format string, args ...any) {
		problems = append(problems, input.Field(key, fmt.Errorf(format+", in %s", append(args, path)...)))
	}
	for _, pair := range file.Pairs {
		key := human.Key(pair.Key)
		flag, ok := known[key]
		switch {
		case !ok:
			say(strings.Trim(strconv.Quote(pair.Key), `"`), "unknown key%s", suggestion(key, known))
			continue
		case seen[key]:
			say(key, "given twice")
			continue
		}
		seen[key] = true
		value, err := convert(pair.Value, flag)
		if err != nil {
			say(key, "%w", err)
			continue
		}
		values[key] = value
	}
	return values, problems
}

// convert checks a value against its key's type, and returns it as kong takes it.
func convert(v yamlfile.Value, flag *kong.Flag) (any, error) {
	_, isWords := flag.Target.Interface().(Words)
	switch {
	case v.Kind == yamlfile.Null:
		return nil, noValue(flag.Name)
	case v.Kind == yamlfile.List && isWords:
		return words(v)
	case v.Kind != yamlfile.Scalar && flag.Name == "peers":
		return peerList(v)
	}
	text, err := v.Text, error(nil)
	switch target := flag.Target.Interface().(type) {
	case bool:
		_, err = human.Bool(text)
	case int, Size:
		if _, sized := target.(Size); !sized || text != "auto" {
			var n int
			n, err = v.Int()
			text = strconv.Itoa(n)
		}
	case time.Duration:
		if n, notWhole := v.Int(); notWhole == nil && n == 0 { // 0.0 needs no unit either
			text = "0"
		}
		_, err = human.Duration(text)
	case float64:
		if n, notWhole := v.Int(); notWhole == nil {
			text = strconv.Itoa(n)
		}
		_, err = strconv.ParseFloat(text, 64)
	}
	if err != nil || v.Kind != yamlfile.Scalar {
		return nil, fmt.Errorf("%s, got %s", wanted(flag.Target.Interface()), v)
	}
	return text, nil
}

func words(list yamlfile.Value) ([]string, error) {
	for _, item := range list.Items {
		if item.Kind != yamlfile.Scalar {
			return nil, fmt.Errorf("expected a list of text, got %s in it; put it in quotes", item)
		}
	}
	return list.Texts(), nil
}

// peerList turns a YAML list of peers, or a mapping of names to hosts, into the text of --peers.
func peerList(v yamlfile.Value) (string, error) {
	all := slice.Map(v.Pairs, func(p yamlfile.Pair) string { return p.Key + "=" + p.Value.Text })
	for _, item := range v.Items {
		fields := map[string]string{}
		for _, p := range item.Pairs {
			fields[human.Key(p.Key)] = p.Value.Text
		}
		switch {
		case item.Kind == yamlfile.Scalar && item.Text != "":
			all = append(all, item.Text)
		case len(item.Pairs) == 2 && fields["name"] != "" && fields["host"] != "":
			all = append(all, fields["name"]+"="+fields["host"])
		default:
			return "", errors.New("expected entries of NAME=HOST, HOST or {name, host}; zones and ports need a peers file")
		}
	}
	return strings.Join(all, ","), nil
}

// suggestion is the known key nearest to a wrong one, if one is near.
func suggestion(key string, known map[string]*kong.Flag) string {
	if hint := etcd.FlagHint(key); hint != "" {
		return "; " + hint
	}
	best, least := "", len(key)/3+2
	for name := range known {
		d := levenshtein.ComputeDistance(key, name)
		if d < least || (d == least && best != "" && name < best) {
			best, least = name, d
		}
	}
	if best == "" {
		return ""
	}
	return "; did you mean " + best + "?"
}
