package store

import (
	"errors"
	"fmt"
	"maps"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/sys/smallfile"
)

// location is a parsed store URL.
type location struct {
	scheme string
	bucket string     // bucket, container, or name of a mem store
	dir    string     // file: absolute and clean
	prefix string     // no slash at either end
	query  url.Values // without prefix; one value each
}

// parameters are the query keys of each scheme: gocloud.dev's, and prefix. The
// value says that a key is a boolean.
var parameters = map[string]map[string]bool{
	"file": {"prefix": false, "create_dir": true},
	"mem":  {"prefix": false},
	"s3": {
		"prefix": false, "region": false, "endpoint": false, "profile": false, "role": false,
		"ssetype": false, "kmskeyid": false, "rate_limiter_capacity": false,
		"request_checksum_calculation": false, "response_checksum_validation": false,
		"anonymous": true, "dualstack": true, "fips": true, "accelerate": true, "hostname_immutable": true,
		"use_path_style": true, "s3ForcePathStyle": true, "disable_https": true,
	},
	"gs": {
		"prefix": false, "access_id": false, "private_key_path": false, "universe_domain": false,
		"anonymous": true, "grpc": true, "zonal": true,
	},
	"azblob": {
		"prefix": false, "domain": false, "protocol": false, "storage_account": false,
		"cdn": true, "localemu": true,
	},
}

// Validate says what is wrong with a store's URL, without looking at the
// store: an unknown scheme, a missing bucket, an unknown parameter, a relative
// directory. Its error never quotes a secret. An address that parses but cannot work
// is only unavailable, so that it does not keep a member's etcd down.
func Validate(rawURL string) error {
	at, err := parse(rawURL)
	if err == nil {
		err = input.Unavailable(at.unusable())
	}
	if err != nil && backblaze.MatchString(rawURL) {
		return fmt.Errorf("%w. Backblaze B2 has no conditional writes, so it can only be the second store (--backup-copy)", err)
	}
	return err
}

// HasEndpointLogin reports that the store's ?endpoint= has a user or a password.
func HasEndpointLogin(rawURL string) bool {
	at, _ := parse(rawURL)
	return strings.Contains(at.query.Get("endpoint"), "@")
}

// Same says that a and b name one store, however each is spelled.
func Same(a, b string) bool {
	x, errX := parse(a)
	y, errY := parse(b)
	return a == b || errX == nil && errY == nil && reflect.DeepEqual(x, y)
}

// IsShared reports that other machines may be able to read a store: it is a bucket, or a
// directory that is not known to be on a local file system.
func IsShared(rawURL string) bool {
	at, err := parse(rawURL)
	return err == nil && at.isShared()
}

// IsShared is the function of that name for this store.
func (s *Store) IsShared() bool { return s.at.isShared() }

func (at location) isShared() bool {
	if at.scheme != "file" {
		return at.scheme != "mem"
	}
	local, _ := smallfile.AwaitFor(mountPatience, "statfs "+at.dir, func() (bool, error) { return isLocal(at.dir), nil })
	return !local
}

// mountPatience is how long a file system may take to name its type. Only a network share hangs.
const mountPatience = 2 * time.Second

// IsPath says that raw is a directory's path without file://. A bare word could be a
// bucket too, so it counts only if that directory exists.
func IsPath(raw string) bool {
	dir, _ := splitPath(raw)
	if path.IsAbs(dir) || strings.HasPrefix(dir, "./") || strings.HasPrefix(dir, "../") {
		return true
	}
	info, err := os.Stat(dir)
	return !strings.Contains(dir, ":") && err == nil && info.IsDir()
}

// Canonical turns a path into its file:// URL, and returns any other store unchanged.
func Canonical(raw string) string {
	dir, query := splitPath(raw)
	if abs, err := filepath.Abs(dir); err == nil && IsPath(raw) {
		return (&url.URL{Scheme: "file", Path: abs, RawQuery: query}).String()
	}
	return raw
}

// splitPath separates a path from parameters such as ?create_dir=true.
func splitPath(raw string) (dir, query string) {
	if dir, query, _ = strings.Cut(raw, "?"); strings.Contains(query, "=") {
		return dir, query
	}
	return raw, ""
}

func parse(raw string) (location, error) {
	u, err := url.Parse(Canonical(raw))
	if err != nil {
		// The reason may quote any part of it: of a password with a slash, the half
		// before that is a port.
		return location{}, errors.New("not a URL: " + forms)
	}
	known, ok := parameters[u.Scheme]
	switch {
	case u.Scheme == "":
		return location{}, errors.New("ambiguous: neither a URL nor an existing directory; write s3://NAME for a bucket, or ./NAME for a directory")
	case !ok:
		return location{}, fmt.Errorf("unknown scheme %q: %s", u.Scheme, forms)
	case u.User != nil:
		return location{}, fmt.Errorf("%s: credentials do not belong in the URL", u.Scheme)
	case u.Fragment != "":
		return location{}, fmt.Errorf("%s: unexpected # in the URL", u.Scheme)
	}
	at := location{scheme: u.Scheme}
	if at.query, err = parseQuery(u, known); err != nil {
		return location{}, err
	}
	at.prefix = strings.Trim(at.query.Get("prefix"), "/")
	if inPath := strings.Trim(u.Path, "/"); inPath != "" && u.Scheme != "file" {
		switch {
		case strings.Contains(inPath, "@"): // the rest of a password with a slash
			return location{}, fmt.Errorf("%s: the path contains @; credentials do not belong in the URL, and such a prefix needs ?prefix=", u.Scheme)
		case at.query.Has("prefix"):
			return location{}, fmt.Errorf("%s: ambiguous: both the path and ?prefix= set the prefix; use one", u.Scheme)
		}
		at.prefix = inPath
	}
	at.query.Del("prefix")
	if at.prefix != "" {
		if err := checkKey(at.prefix); err != nil {
			return location{}, fmt.Errorf("prefix: %w", err)
		}
	}
	return at.place(u)
}

// place finds the bucket or the directory.
func (at location) place(u *url.URL) (location, error) {
	if at.scheme == "file" {
		switch {
		case u.Opaque != "" || (u.Host != "" && u.Host != "localhost") || !path.IsAbs(u.Path):
			return location{}, errors.New("file: relative directory: want file:///dir, with three slashes")
		case path.Clean(u.Path) == "/":
			return location{}, errors.New("file: the root directory cannot be a store")
		}
		at.dir = path.Clean(u.Path)
		return at, nil
	}
	switch {
	case u.Opaque != "" || u.Host == "":
		return location{}, fmt.Errorf("%s: missing bucket: %s", at.scheme, forms)
	case u.Port() != "" && at.scheme == "s3":
		return location{}, errors.New("s3: a bucket has no port; for a server of your own, write s3://BUCKET?endpoint=https://HOST:PORT")
	case u.Port() != "":
		return location{}, fmt.Errorf("%s: a bucket has no port", at.scheme)
	}
	at.bucket = u.Host
	return at, nil
}

func parseQuery(u *url.URL, known map[string]bool) (url.Values, error) {
	q, err := url.ParseQuery(u.RawQuery)
	if err != nil {
		return nil, fmt.Errorf("%s: malformed parameters", u.Scheme)
	}
	for key, values := range q {
		boolean, ok := known[key]
		switch {
		case !ok && strings.Contains(u.RawQuery, "@"): // the rest of a password with a question mark
			return nil, fmt.Errorf("%s: unknown parameter; credentials do not belong in the URL", u.Scheme)
		case !ok:
			return nil, fmt.Errorf("%s: unknown parameter %q; credentials go in the environment, such as AWS_ACCESS_KEY_ID", u.Scheme, key)
		case len(values) != 1:
			return nil, fmt.Errorf("%s: parameter %q is given %d times", u.Scheme, key, len(values))
		case boolean:
			if _, err := strconv.ParseBool(values[0]); err != nil {
				return nil, fmt.Errorf("%s: parameter %q is neither true nor false", u.Scheme, key)
			}
		}
	}
	return q, nil
}

// flag is a boolean parameter; parse has checked it.
func (at location) flag(key string) bool {
	v, _ := strconv.ParseBool(at.query.Get(key))
	return v
}

// String names the store for people: what tells it from another store, and
// nothing that could be a secret.
func (at location) String() string {
	shown := []string{}
	if at.prefix != "" {
		shown = append(shown, "prefix="+at.prefix)
	}
	for _, key := range []string{"region", "storage_account"} {
		if v := at.query.Get(key); v != "" {
			shown = append(shown, key+"="+v)
		}
	}
	if u, err := url.Parse(at.query.Get("endpoint")); err == nil && u.Host != "" && !strings.Contains(u.Path, "@") {
		shown = append(shown, "endpoint="+u.Scheme+"://"+u.Host)
	}
	s := at.scheme + "://" + at.bucket + at.dir
	if len(shown) > 0 {
		s += "?" + strings.Join(shown, "&")
	}
	return s
}

var clusterName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]*$`)

func checkCluster(name string) error {
	if !clusterName.MatchString(name) || len(name) > 128 {
		return fmt.Errorf("cluster name %q: want letters, digits, dot, dash and underscore, at most 128", name)
	}
	return nil
}

// checkKey refuses keys that some store would bend: these must mean the same
// object everywhere and never leave the prefix.
func checkKey(key string) error {
	if key == "" || len(key) > 800 || !utf8.ValidString(key) {
		return fmt.Errorf("key %q: want 1 to 800 bytes of UTF-8", key)
	}
	for _, segment := range strings.Split(key, "/") {
		if segment == "" || segment == "." || segment == ".." {
			return fmt.Errorf("key %q has an empty or a dotted segment", key)
		}
	}
	// gocloud.dev writes control characters as __0x…__ and reads that back.
	if strings.Contains(key, "__0x") || slices.ContainsFunc([]rune(key), func(r rune) bool { return r < ' ' || r == 0x7f }) {
		return fmt.Errorf("key %q has a control character or __0x", key)
	}
	return nil
}

// PublicURL is String with the switches that a client needs too, such as use_path_style.
// It leaves out create_dir: on another machine, that would create an empty store.
func (s *Store) PublicURL() string {
	public := s.String()
	for _, key := range slices.Sorted(maps.Keys(s.at.query)) {
		if !parameters[s.at.scheme][key] || key == "create_dir" {
			continue
		}
		separator := "?"
		if strings.Contains(public, "?") {
			separator = "&"
		}
		public += separator + key + "=" + s.at.query.Get(key)
	}
	return public
}
