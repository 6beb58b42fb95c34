package etcd

import (
	"cmp"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/sys/slice"
)

// OwnHost stands for a member's own address in an adopted listen URL.
const OwnHost = "{host}"

// ownScheme stands for the scheme of quorate's own address on the same flag. The extra addresses
// of a plain etcd have it, so that they follow a later conversion to TLS.
const ownScheme = "{scheme}"

func isListen(flag string) bool {
	return strings.HasPrefix(flag, "listen-") && strings.HasSuffix(flag, "-urls")
}

// listenURL is one address of a listen flag. A unix socket has only its text.
type listenURL struct{ text, scheme, host, port string }

func listenURLs(value string) []listenURL {
	var all []listenURL
	for text := range strings.SplitSeq(value, ",") {
		if text = strings.TrimSpace(text); text == "" {
			continue
		}
		l := listenURL{text: text}
		if u, err := url.Parse(strings.NewReplacer(OwnHost, "host", ownScheme, "http").Replace(text)); err == nil && strings.HasPrefix(u.Scheme, "http") {
			l.scheme, l.host, l.port = u.Scheme, u.Hostname(), u.Port()
		}
		if strings.Contains(text, OwnHost) {
			l.host = OwnHost
		}
		if strings.HasPrefix(text, ownScheme) {
			l.scheme = ownScheme
		}
		all = append(all, l)
	}
	return all
}

func joinURLs(all []listenURL) string {
	return strings.Join(slice.Map(all, func(l listenURL) string { return l.text }), ",")
}

func (l listenURL) at(host string) listenURL {
	l.host, l.text = host, l.scheme+"://"+net.JoinHostPort(host, l.port)
	return l
}

func (l listenURL) with(scheme string) listenURL {
	l.scheme = scheme
	return l.at(l.host)
}

func (l listenURL) ip() net.IP {
	switch l.host {
	case "localhost":
		return net.IPv4(127, 0, 0, 1)
	case "":
		if l.port != "" {
			return net.IPv4zero
		}
	}
	return net.ParseIP(l.host)
}

// covers reports that l's socket takes the connections for other, so that etcd cannot open both.
func (l listenURL) covers(other listenURL) bool {
	return l.port != "" && l.port == other.port && (l.ip().IsUnspecified() || l.host == other.host || l.ip() != nil && l.ip().Equal(other.ip()))
}

// ownURLs are those at which quorate has etcd listen, by flag.
func ownURLs(c Config, flag string) []listenURL {
	c.Extra, c.Carried, c.MetricsApart, c.Convert = nil, nil, false, false
	return listenURLs(settingOf(Settings(Version{}, c, Start{}), flag))
}

// extraURLs returns the addresses of a listen flag beside quorate's own.
func extraURLs(c Config, s Setting) string {
	var extra []listenURL
	owns := ownURLs(c, s.Flag)
	for _, l := range listenURLs(s.Value) {
		if l.scheme == "http" && len(owns) > 0 && (c.Convert || owns[0].scheme == "http") {
			l = l.with(ownScheme)
		}
		isOwn := l.scheme != "" && !l.ip().IsUnspecified() && (l.host == c.AdvertiseHost || l.host == c.ListenHost)
		served := slices.ContainsFunc(owns, func(own listenURL) bool {
			return (own.scheme == l.scheme || l.scheme == ownScheme) && (own.covers(l) || isOwn && own.port == l.port)
		})
		switch {
		case served:
		case isOwn:
			extra = append(extra, l.at(OwnHost))
		default:
			extra = append(extra, l)
		}
	}
	return joinURLs(extra)
}

// portableURLs splits addresses into those that every machine has, and the others.
func portableURLs(value string) (anywhere, here string) {
	var a, h []listenURL
	for _, l := range listenURLs(value) {
		if l.host == OwnHost || l.ip().IsLoopback() || l.ip().IsUnspecified() {
			a = append(a, l)
		} else {
			h = append(h, l)
		}
	}
	return joinURLs(a), joinURLs(h)
}

// fitURLs returns the adopted addresses that c's etcd can open beside its own.
func fitURLs(c Config, s Setting) (value string, omitted []Omitted) {
	files := c.Client
	if s.Flag == "listen-peer-urls" {
		files = c.Peer
	}
	own := ownURLs(c, s.Flag)
	var fit []listenURL
	for _, l := range listenURLs(s.Value) {
		if l.host == OwnHost {
			l = l.at(cmp.Or(c.ListenHost, c.AdvertiseHost))
		}
		why := ""
		switch {
		case l.scheme == ownScheme && len(own) > 0:
			l = l.with(own[0].scheme)
		case c.Convert && s.Flag == "listen-client-http-urls":
			why = "etcd would not serve plain gRPC clients during the conversion to TLS"
		case l.scheme == "https" && !files.Enabled():
			why = "quorate has no certificate for it"
		case l.scheme == "http" && files.Enabled() && !l.ip().IsLoopback() && s.Flag != "listen-metrics-urls":
			why = "it would let other machines bypass TLS"
		case slices.ContainsFunc(own, func(o listenURL) bool { return o.scheme != l.scheme && (o.covers(l) || l.covers(o)) }):
			why = "quorate serves " + files.scheme() + " on that port"
		}
		if why == "" {
			fit = append(fit, l)
		} else {
			omitted = append(omitted, Omitted{s.Flag + "=" + l.text, why})
		}
	}
	return joinURLs(fit), omitted
}

// Shown returns adopted flags with the addresses that c's etcd opens for them.
func Shown(c Config, flags []string) []string {
	settings, _ := parseExtra(flags)
	for i, s := range settings {
		if isListen(s.Flag) {
			settings[i].Value, _ = fitURLs(c, s)
		}
	}
	return flagArgs(withValues(settings))
}

// mergeURLs joins two lists, without the addresses that another one covers.
func mergeURLs(own, carried string) string {
	var all []listenURL
	for _, l := range listenURLs(own + "," + carried) {
		if !slices.ContainsFunc(all, func(earlier listenURL) bool { return earlier.covers(l) }) {
			all = append(slices.DeleteFunc(all, l.covers), l)
		}
	}
	return joinURLs(all)
}

// Bindable leaves out the carried addresses that cannot be opened now: etcd would exit. The
// member's etcd must not be running.
func Bindable(carried []Setting) (kept []Setting, omitted []Omitted) {
	for _, s := range carried {
		if isListen(s.Flag) {
			s.Value = joinURLs(slices.DeleteFunc(listenURLs(s.Value), func(l listenURL) bool {
				if l.scheme == "" {
					return false
				}
				ln, err := net.Listen("tcp", net.JoinHostPort(l.host, l.port))
				if err != nil {
					omitted = append(omitted, Omitted{s.Flag + "=" + l.text, err.Error()})
					return true
				}
				_ = ln.Close()
				return false
			}))
		}
		kept = append(kept, s)
	}
	return withValues(kept), omitted
}
