package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/config/record"
	"github.com/quorate/quorate/internal/sys/input"
)

// DeclinesTLS reports that the owner has said --tls-dir none, so the cluster may lose TLS that it has.
func (c Config) DeclinesTLS() bool { return c.declined.has(tlsDirKey) }

// MutualTLS reports that all three ports have the settings for it.
func (c Config) MutualTLS() bool { return len(c.lacksForMutualTLS()) == 0 }

// LowersTLS says which TLS a member's last agent had that a filled Config leaves out, or returns nil.
func (c Config) LowersTLS() error {
	r := record.Read(c.DataDir)
	wasOptional := r.Setting("backup-only") == "true" || r.Setting("tls-convert") == "true"
	if wasOptional || c.DeclinesTLS() || !c.HasData() {
		return nil
	}
	last := Config{
		Machine: Machine{DataDir: c.DataDir},
		Safety:  Safety{KeysDir: r.Setting("keys")},
		ServerTLS: ServerTLS{TLSDir: r.Setting(tlsDirKey), CertFile: r.Setting("cert-file"),
			TrustedCAFile: r.Setting("trusted-ca-file"), ClientCertAuth: r.Setting("client-cert-auth") == "true"},
		PeerTLS: PeerTLS{PeerCertFile: r.Setting("peer-cert-file"), PeerTrustedCAFile: r.Setting("peer-trusted-ca-file")},
	}
	last.expand()
	last = last.withRecorded()
	lost := slices.DeleteFunc(c.lacksForMutualTLS(), func(key string) bool { return slices.Contains(last.lacksForMutualTLS(), key) })
	switch {
	case len(lost) == 0:
		return nil
	case last.fromKeys(tlsDirKey):
		lost = []string{"keys"}
	case last.TLSDir != "":
		lost = []string{tlsDirKey}
	}
	return input.Field(strings.Join(lost, ", "), fmt.Errorf("not given, but this member has used that for TLS; give it again, or say --tls-dir %s to do without", None))
}
