package bugreport

import (
	"net/url"
	"regexp"
	"strings"
)

var (
	// keyFlags begin the part of a command line that names keys or Kubernetes objects. No quoting rule is trusted to find its end.
	keyFlags = regexp.MustCompile(`(?s)(--(?:prefix|into))[ =].*|(quorate rewind) [^ -]\S*/.*`)
	// quoted is how Go and etcd print a key, a value or a stranger's input. The text may end before the quote does.
	quoted = regexp.MustCompile(`(?s)"(?:[^"\\]|\\.)*(?:"|\\?$)`)
	// dumped are bytes as bbolt and fmt print them.
	dumped = regexp.MustCompile(`\(hex\) ?[0-9a-f]+|\[\d{1,3}(?: \d{1,3}){3,}\]|\[\]byte\{[^}]*\}?`)
	// assignedFlag is --flag=value within a message.
	assignedFlag = regexp.MustCompile("--([a-z][a-z0-9-]*)=([^\\s`]+)")
	// credential is a header or a part of a connection string that an SDK may repeat.
	credential = regexp.MustCompile(`(?i)(authorization: *|bearer +|(?:accountkey|credential|password|signature)=)[^\r\n;&"]+`)

	urls    = regexp.MustCompile("[a-zA-Z][a-zA-Z0-9+.-]*://[^\\s\"`]*")
	nextURL = regexp.MustCompile(`,(?:[\w.-]+=)?([a-z][a-z0-9+.-]*://)`)
)

// Text returns a message without what it quotes from elsewhere: known secrets, quoted strings,
// the keys of a command line, the values of flags and the private parts of URLs.
func (r *Redactor) Text(message string) string {
	message = keyFlags.ReplaceAllString(message, "$1$2 "+omitted)
	message = quoted.ReplaceAllStringFunc(message, func(q string) string {
		if inner := strings.Trim(q, `"`); strings.HasPrefix(inner, "http") && urls.FindString(inner) == inner {
			return q // the request of an HTTP error
		}
		return omitted
	})
	message = dumped.ReplaceAllString(message, omitted)
	message = assignedFlag.ReplaceAllStringFunc(message, func(flag string) string {
		name, value, _ := strings.Cut(flag[2:], "=")
		if textFlags[name] {
			return flag
		}
		return "--" + name + "=" + r.flagValue(name, value, func(string) {})
	})
	message = credential.ReplaceAllString(cleanURLs(message, func(string) {}), "${1}"+omitted)
	for _, secret := range r.secrets {
		message = strings.ReplaceAll(message, secret, omitted)
	}
	return message
}

// cleanURLs cleans each URL in a message or a list. It calls removed with each part that it omits.
func cleanURLs(message string, removed func(string)) string {
	return urls.ReplaceAllStringFunc(message, func(run string) string {
		rest, out := strings.TrimRight(run, ".,:;)]'"), ""
		punctuation := run[len(rest):]
		for at := nextURL.FindStringSubmatchIndex(rest); at != nil; at = nextURL.FindStringSubmatchIndex(rest) {
			out, rest = out+cleanURL(rest[:at[0]], removed)+rest[at[0]:at[2]], rest[at[2]:]
		}
		return out + cleanURL(rest, removed) + punctuation
	})
}

// cleanURL does not use url.Parse, which fails on the very passwords that need escaping.
func cleanURL(raw string, removed func(string)) string {
	scheme, rest, found := strings.Cut(raw, "://")
	if !found {
		return raw
	}
	omit := func(part string) string { removed(part); return omitted }
	out := scheme + "://"
	if at := strings.LastIndex(rest, "@"); at >= 0 {
		if strings.ContainsAny(rest[:at], "?#") { // the @ may be in a parameter
			return out + omit(rest)
		}
		_, password, _ := strings.Cut(rest[:at], ":")
		removed(password)
		out, rest = out+omit(rest[:at])+"@", rest[at+1:]
	}
	rest, _, _ = strings.Cut(rest, "#")
	rest, query, hasQuery := strings.Cut(rest, "?")
	host, path, hasPath := strings.Cut(rest, "/")
	if first, _, _ := strings.Cut(path, "/"); path != "" && !pathSchemes[scheme] && !apiPaths[first] {
		path = omit(path)
	}
	if out += host; hasPath {
		out += "/" + path
	}
	if hasQuery {
		out += "?" + cleanQuery(query, removed)
	}
	return out
}

func cleanQuery(query string, removed func(string)) string {
	pairs := strings.Split(query, "&")
	for i, pair := range pairs {
		name, escaped, assigned := strings.Cut(pair, "=")
		value, err := url.QueryUnescape(escaped)
		switch {
		case !assigned:
			pairs[i] = omitted
		case err == nil && parameters[name] && (strings.Contains(value, "://") || !strings.Contains(value, "@")):
			pairs[i] = name + "=" + cleanURL(value, removed)
		default:
			removed(escaped)
			removed(value)
			pairs[i] = name + "=" + omitted
		}
	}
	return strings.Join(pairs, "&")
}
