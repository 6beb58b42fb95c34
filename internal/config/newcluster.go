package config

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/input"
)

// A new cluster is protected, or it does not start. Validate must not say so, because the
// replacement of a member of an open cluster has the same settings and an empty disk.

// RefuseNew says why a filled Config may not start a new cluster, or returns nil.
func (c Config) RefuseNew() error { return c.refuseNew(store.IsShared) }

// RefuseNewElsewhere is RefuseNew for settings that will run on other machines. It reads no file,
// so it takes every directory store for a network share.
func (c Config) RefuseNewElsewhere() error {
	if c.BackupKeyDir != "" && !c.declined.has(recipientKey) {
		c.BackupRecipient = Words{"in the directory"}
	}
	return c.refuseNew(func(url string) bool { return url != "" })
}

func (c Config) refuseNew(isShared func(url string) bool) error {
	var problems []error
	ports := c.OpenPorts() && !c.Insecure
	backups := len(c.BackupRecipient) == 0 && !c.Insecure && (isShared(c.Store) || isShared(c.BackupCopy))
	if ports && (c.hasCertFiles() || c.TLSDir != "" || c.DeclinesTLS()) {
		problems, ports = append(problems, c.notMutual()), false
	}
	if backups && c.declined.has(recipientKey) {
		problems, backups = append(problems, opened(recipientKey, "is none", ReadBackups, "Remove that setting")), false
	}
	switch {
	case ports && backups:
		problems = append(problems, NoKeys(controlCluster+" and "+readBackups))
	case ports:
		problems = append(problems, NoKeys(controlCluster))
	case backups:
		problems = append(problems, NoKeys(ReadBackups))
	}
	if c.Store == "" && !c.Storeless() {
		problems = append(problems, input.Field("store", errors.New("not given, so this cluster would have no backups. "+
			"Add --store s3://BUCKET, or another bucket or directory. Or add --store none")))
	}
	return errors.Join(problems...)
}

const (
	controlCluster = "anyone could control this cluster"
	readBackups    = "read its backups"
	// ReadBackups is what a store without keys allows.
	ReadBackups = "anyone who can read the store could read every key and value"
)

// NoKeys is the refusal for a missing --keys.
func NoKeys(effect string) error {
	return opened("keys", "not given", effect, seal.NewKeys)
}

func opened(key, cause, effect, remedy string) error {
	return input.Field(key, fmt.Errorf("%s, so %s.\n%s. Or add --insecure", cause, effect, remedy))
}

// notMutual is the refusal for TLS settings that leave a port open.
func (c Config) notMutual() error {
	switch {
	case c.TLSConvert:
		return opened("tls-convert", "also serves callers without TLS", controlCluster, "A new cluster needs no conversion: remove that setting")
	case c.bypassesTLS():
		return opened("etcd-flags", "--listen-client-http-urls serves other machines without TLS", controlCluster, "Use https there")
	case !c.hasCertFiles():
		return opened(tlsDirKey, "is none", controlCluster, "Remove that setting, and use --keys")
	}
	return opened(strings.Join(c.lacksForMutualTLS(), ", "), "not given", controlCluster,
		"Complete the TLS settings, or replace them with --keys and a directory from `quorate keygen keys`")
}

// OpenPorts reports that other machines can use this node's etcd or agent without a certificate.
// With --backup-only, etcd's ports are its owner's.
func (c Config) OpenPorts() bool {
	listen := cmp.Or(c.ListenHost, c.Host)
	exposed := !net.ParseIP(listen).IsLoopback() && (c.TLSConvert || !c.MutualTLS())
	return !c.BackupOnly && (exposed || c.bypassesTLS())
}

func (c Config) bypassesTLS() bool {
	return etcd.ServesOthersPlainly(slices.Concat(c.EtcdFlags, c.Args), os.Environ())
}

// lacksForMutualTLS returns the settings that are missing for mutual TLS on all three ports.
func (c Config) lacksForMutualTLS() (keys []string) {
	client, peer := c.Files(), c.PeerFiles()
	for key, given := range map[string]bool{
		"cert-file":            client.Cert != "",
		"trusted-ca-file":      client.CA != "",
		"client-cert-auth":     client.ClientCertAuth,
		"peer-cert-file":       peer.Cert != "",
		"peer-trusted-ca-file": peer.CA != "", // with it, etcd requires a peer's certificate
	} {
		if !given {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}
