// Package bugreport makes the archive of `quorate report`. An agent serves its parts through a
// Source, and Collect gathers them from every node.
//
// A report holds no credentials, and no keys or values of etcd's. Everything in it has passed
// a Redactor, which keeps only what allowed.go lists.
package bugreport

import (
	"bytes"
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// omitted stands for whatever a Redactor has removed.
const omitted = "[omitted]"

// shortestSecret keeps a short password, such as "etcd", from erasing ordinary words.
const shortestSecret = 6

// Redactor removes what a report must not hold. The zero value is ready to use. It is not safe for concurrent use.
type Redactor struct {
	secrets []string // erased from every text; the longest is first
}

// erase adds a secret that other text may repeat, as a store's error repeats an access key.
func (r *Redactor) erase(secret string) {
	if len(secret) >= shortestSecret && !slices.Contains(r.secrets, secret) {
		r.secrets = append(r.secrets, secret)
		slices.SortFunc(r.secrets, func(a, b string) int { return len(b) - len(a) })
	}
}

// JSON returns one of quorate's documents with only the allowed fields' text.
func (r *Redactor) JSON(document any) (json.RawMessage, error) {
	raw, err := json.Marshal(document)
	if err != nil {
		return nil, err
	}
	tree, err := decode(raw)
	if err != nil {
		return nil, err
	}
	return encode(r.value(ownFields, "", tree)), nil
}

func decode(raw []byte) (tree any, err error) {
	d := json.NewDecoder(bytes.NewReader(raw))
	d.UseNumber() // a float would round IDs
	err = d.Decode(&tree)
	return tree, err
}

// encode takes only what JSON can hold, and returns one line.
func encode(tree any) []byte {
	var out bytes.Buffer
	e := json.NewEncoder(&out)
	e.SetEscapeHTML(false)
	_ = e.Encode(tree)
	return bytes.TrimSpace(out.Bytes())
}

// value redacts the value of the named field, in place.
func (r *Redactor) value(allowed fields, name string, v any) any {
	if allowed[name] == private && v != nil && v != "" {
		return omitted
	}
	switch v := v.(type) {
	case string:
		switch {
		case v == "" || isTime(v):
			return v
		case name == "sealed": // a journal entry's reader wants base64 here, or nothing
			return nil
		case allowed[name] == text:
			return r.Text(v)
		}
		return omitted
	case []any:
		if allowed[name] == flags {
			return r.flags(stringsOf(v), func(string) {})
		}
		for i := range v {
			v[i] = r.value(allowed, name, v[i])
		}
	case map[string]any:
		for key := range v {
			if keyedByID[name] {
				v[key] = r.value(allowed, name, v[key])
			} else {
				v[key] = r.value(allowed, key, v[key])
			}
		}
	}
	return v
}

func stringsOf(list []any) []string {
	all := make([]string, len(list))
	for i, v := range list {
		all[i], _ = v.(string)
	}
	return all
}

// isTime reports whether s is a moment or a duration.
func isTime(s string) bool {
	for _, layout := range []string{time.RFC3339Nano, "2006-01-02T15:04:05.999999999Z0700"} {
		if _, err := time.Parse(layout, s); err == nil {
			return true
		}
	}
	_, err := time.ParseDuration(s)
	return err == nil
}

// secretName matches the flags and variables whose value is secret even if it is a number.
var secretName = regexp.MustCompile(`(?i)pass(word|wd|phrase)|secret|token$|_key$|_key_id$|tsig|connection_string`)

// flags returns etcd's flags, written as --flag=value or --flag value. It calls removed with each value that it omits.
func (r *Redactor) flags(args []string, removed func(string)) []string {
	out, name := make([]string, len(args)), ""
	for i, arg := range args {
		flag, value, assigned := strings.Cut(arg, "=")
		switch {
		case !flagName.MatchString(flag):
			out[i], name = r.flagValue(name, arg, removed), ""
		case assigned:
			out[i], name = flag+"="+r.flagValue(strings.TrimLeft(flag, "-"), value, removed), ""
		default:
			out[i], name = flag, strings.TrimLeft(flag, "-")
		}
	}
	return out
}

var flagName = regexp.MustCompile(`^--?[a-z][a-z0-9-]*$`)

func (r *Redactor) flagValue(name, value string, removed func(string)) string {
	_, notNumber := strconv.ParseFloat(value, 64)
	_, notBool := strconv.ParseBool(value)
	switch {
	case textFlags[name]:
		return r.Text(value)
	case name != "" && !secretName.MatchString(name) && (value == "" || notNumber == nil || notBool == nil || isTime(value)):
		return value
	}
	removed(value)
	return omitted
}
