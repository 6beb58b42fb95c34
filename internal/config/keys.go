package config

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/sys/input"
)

// Safety is the directory of all keys, and the waiver for doing without it.
type Safety struct {
	KeysDir  string `name:"keys" env:"QUORATE_KEYS" placeholder:"DIR" help:"Directory from quorate keygen, for mutual TLS on all ports and for encrypted, signed backups. It stands for --tls-dir and --backup-key-dir, which override it. Beside certificate files or --backup-only, it leaves etcd's TLS alone. A new cluster needs it, unless it listens only on loopback and has no bucket or network share."`
	Insecure bool   `type:"setting" env:"QUORATE_INSECURE" help:"Allow a new cluster without mutual TLS, and unencrypted backups in a new bucket. Anyone who reaches its ports controls such a cluster. It never lowers the protection that a cluster has."`
}

// None is the value with which an owner does without a store, TLS or a backup key. A setting that
// is merely empty or missing may be an accident, so it lowers nothing.
const None = "none"

const (
	tlsDirKey    = "tls-dir"
	recipientKey = "backup-recipient"
	identityKey  = "backup-identity-file"
	signKey      = "backup-sign-key-file"
)

// declined are the keys whose value was None.
type declined []string

func (d declined) has(key string) bool { return slices.Contains(d, key) }

// take empties a value that is None.
func (d *declined) take(key string, value *string) {
	if *value == None {
		*value, *d = "", append(slices.Clip(*d), key)
	}
}

// withoutNone empties the settings that are None.
func (s Sealing) withoutNone() Sealing {
	s.declined.take(keyDirKey, &s.BackupKeyDir)
	s.declined.take(identityKey, &s.BackupIdentityFile)
	s.declined.take(signKey, &s.BackupSignKeyFile)
	if slices.Equal(s.BackupRecipient, Words{None}) {
		s.BackupRecipient, s.declined = nil, append(slices.Clip(s.declined), recipientKey)
	}
	return s
}

// expand resolves None, and then sets what --keys stands for.
func (c *Config) expand() {
	c.Sealing = c.withoutNone()
	c.declined.take("store", &c.Store)
	c.declined.take(tlsDirKey, &c.TLSDir)
	if c.BackupKeyDir == "" && !c.declined.has(keyDirKey) {
		c.BackupKeyDir = c.KeysDir
	}
	if c.TLSDir == "" && !c.declined.has(tlsDirKey) && !c.BackupOnly && !c.hasCertFiles() {
		c.TLSDir = c.KeysDir
	}
}

func (c Config) hasCertFiles() bool {
	return c.CertFile+c.KeyFile+c.TrustedCAFile+c.PeerCertFile+c.PeerKeyFile+c.PeerTrustedCAFile != ""
}

// Storeless reports that the owner has said --store none.
func (c Config) Storeless() bool { return c.declined.has("store") }

// fromKeys reports that a setting has its value from --keys.
func (c Config) fromKeys(key string) bool {
	return c.KeysDir != "" && (key == tlsDirKey && c.TLSDir == c.KeysDir || key == keyDirKey && c.BackupKeyDir == c.KeysDir)
}

// asSaid returns the value that stands for a setting in a file or a command.
func (c Config) asSaid(key string, value any) any {
	switch {
	case !c.declined.has(key):
		return value
	case key == recipientKey:
		return Words{None}
	}
	return None
}

// IncompleteKeys says which backup keys the directory of --keys lacks, although the owner has not
// given or declined them.
func (c Config) IncompleteKeys() error {
	if !c.fromKeys(keyDirKey) {
		return nil
	}
	names, err := KeyFilesIn(c.KeysDir)
	given := map[string]bool{identityKey: c.BackupIdentityFile != "", recipientKey: len(c.BackupRecipient) > 0, signKey: c.BackupSignKeyFile != ""}
	lacks := slices.DeleteFunc(slices.Clone(seal.Files), func(name string) bool {
		return slices.Contains(names, name) || given[settingOf[name]] || c.declined.has(settingOf[name])
	})
	if err != nil || len(lacks) == 0 { // keyDirProblem has the error
		return nil
	}
	return input.Field("keys", input.Unavailable(fmt.Errorf("%s lacks %s: copy the whole directory of `quorate keygen`. "+
		"To use only some of its files, give --tls-dir and --backup-key-dir instead", c.KeysDir, strings.Join(lacks, ", "))))
}

// blameKeys names --keys in a problem with a setting that it has filled.
func (c Config) blameKeys(err error) error {
	if field, ok := err.(input.FieldError); ok && c.fromKeys(field.Key) {
		return input.Field("keys", field.Err)
	}
	return err
}

var errNoValue = errors.New("has no value")

// noValue is the problem of a key that has no value in the file. A member with data starts without a backup key.
func noValue(key string) error {
	if slices.Contains([]string{keyDirKey, recipientKey, identityKey, signKey}, key) {
		return input.Unavailable(errNoValue)
	}
	return errNoValue
}

// Sealer is the agent's. Unlike a command's, it knows which keys were left out; see seal.Omitted.
func (c Config) Sealer() *seal.Sealer {
	c.Sealing = c.withAgentsKeyDir()
	k := c.Keys()
	omitted := func(key string, empty bool) bool { return empty && !c.declined.has(key) && !c.declined.has(keyDirKey) }
	k.Omitted = seal.Omitted{
		Recipient: omitted(recipientKey, len(k.Recipients) == 0),
		Identity:  omitted(identityKey, k.IdentityFile == ""),
		SignKey:   omitted(signKey, k.SignKeyFile == ""),
	}
	k.Guarded = !c.Insecure
	return seal.New(k)
}
