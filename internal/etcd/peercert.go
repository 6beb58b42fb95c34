package etcd

import (
	"context"
	"crypto/x509"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
)

// AllowsPeer applies the names that etcd's flags allow to another member's certificate.
func AllowsPeer(cert *x509.Certificate, flags, environ []string) error {
	allowed := func(flag string, matches func(string) bool) error {
		if names := valueOf(flag, flags, environ); names != "" && !slices.ContainsFunc(strings.Split(names, ","), matches) {
			return fmt.Errorf("its certificate %q does not match etcd's --%s=%s", cert.Subject.CommonName, flag, names)
		}
		return nil
	}
	if err := allowed("peer-cert-allowed-cn", func(name string) bool { return name == cert.Subject.CommonName }); err != nil {
		return err
	}
	return allowed("peer-cert-allowed-hostname", func(name string) bool { return cert.VerifyHostname(name) == nil })
}

// NamesSource checks that our peer certificate names the address from which we connect to a
// member, as that member's etcd will. It sends nothing to the member, so it misses NAT.
func NamesSource(ctx context.Context, own *x509.Certificate, memberAddress string, flags, environ []string) error {
	if skipsSource(flags, environ) {
		return nil
	}
	route, err := new(net.Dialer).DialContext(ctx, "udp", memberAddress)
	if err != nil {
		return err
	}
	defer route.Close()
	return NamesAddress(ctx, own, route.LocalAddr().(*net.UDPAddr).IP.String(), flags, environ)
}

func skipsSource(flags, environ []string) bool {
	for _, flag := range []string{"peer-skip-client-san-verification", experimental + "peer-skip-client-san-verification"} {
		if skips, _ := strconv.ParseBool(valueOf(flag, flags, environ)); skips {
			return true
		}
	}
	return false
}

// NamesAddress is NamesSource for the address that the other member sees.
func NamesAddress(ctx context.Context, own *x509.Certificate, source string, flags, environ []string) error {
	if skipsSource(flags, environ) || own.VerifyHostname(source) == nil {
		return nil
	}
	for _, name := range own.DNSNames {
		if addresses, _ := net.DefaultResolver.LookupHost(ctx, name); slices.Contains(addresses, source) {
			return nil
		}
	}
	if len(own.DNSNames) > 0 {
		names, _ := net.DefaultResolver.LookupAddr(ctx, source)
		for _, name := range names {
			name = strings.TrimSuffix(name, ".")
			if slices.ContainsFunc(own.DNSNames, func(n string) bool { return n == name || strings.HasPrefix(n, "*.") && strings.HasSuffix(name, n[1:]) }) {
				return nil
			}
		}
	}
	return fmt.Errorf("it connects from %s, which its peer certificate does not name", source)
}
