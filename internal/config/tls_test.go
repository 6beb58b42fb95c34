package config

import (
	"errors"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/sys/pki"
)

func TestTLSSettings(t *testing.T) {
	dir := t.TempDir()
	if err := pki.Init(dir); err != nil {
		t.Fatal(err)
	}
	own := ServerTLS{CertFile: "c", KeyFile: "k", TrustedCAFile: "ca", ClientCertAuth: true}
	named := own
	named.Operators = Words{"ann,bob"}
	for _, c := range []struct {
		tls             ServerTLS
		listen, problem string
	}{
		{ServerTLS{}, "127.0.0.11", ""},
		{own, "10.0.0.1", "cert-file: "},
		{named, "10.0.0.1", "cert-file: "},
		{ServerTLS{TLSDir: dir, TLSNames: Words{"*.a.example,10.0.0.9"}}, "10.0.0.1", ""},
		{ServerTLS{TLSDir: dir, TLSNames: Words{"https://a"}}, "::1", "tls-names: "},
		{ServerTLS{TLSDir: dir + "/none"}, "::1", "quorate tls init"},
		{ServerTLS{TLSDir: dir, TrustedCAFile: dir + "/ca.crt"}, "::1", "tls-dir: cannot be combined"},
		{ServerTLS{TLSNames: Words{"a"}}, "::1", "tls-names: needs keys"},
		{ServerTLS{TLSConvert: true}, "::1", "tls-convert: needs keys"},
		{ServerTLS{TLSDir: dir, TLSConvert: true}, "0.0.0.0", ""},
		{ServerTLS{Operators: Words{"ann"}}, "::1", "operators: needs client-cert-auth"},
		{ServerTLS{Operators: Words{"ann"}, TLSDir: dir}, "::1", "operators: cannot be combined with the CAs"},
	} {
		conf := Config{ServerTLS: c.tls, Machine: Machine{ListenHost: c.listen}}
		var p problems
		conf.checkTLS(&p)
		if err := errors.Join(p...); (err == nil) != (c.problem == "") || err != nil && !strings.Contains(err.Error(), c.problem) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
