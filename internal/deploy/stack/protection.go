package stack

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/deploy/stack/keys"
)

// Values that turn a setting off. Leaving it out keeps what the stack has.
const (
	tlsOff = "off"
	noKMS  = "none"
)

// ErrKeysPath is the problem of a value that is meant for another command's --keys.
var ErrKeysPath = errors.New("want a Parameter Store path like /quorate/etcd, not a directory of this machine; " +
	"to put a directory there, see `quorate manual aws#bring-your-own-keys`")

// DefaultKeys is the Parameter Store path of a new stack's keys.
func (p Params) DefaultKeys() string { return "/quorate/" + p.Stack }

// CAPath is the Parameter Store path of the CAs. It is empty without TLS.
func (p Params) CAPath() string {
	if p.TLS == tlsOff {
		return ""
	}
	return cmp.Or(p.TLS, p.Keys)
}

func (p Params) backupKeysPath() string { return cmp.Or(p.BackupKeys, p.Keys) }

// KeyPaths are the Parameter Store paths that the machines read.
func (p Params) KeyPaths() []string {
	paths := slices.Compact([]string{p.CAPath(), p.backupKeysPath()})
	return slices.DeleteFunc(paths, func(path string) bool { return path == "" })
}

func (p Params) tls() bool          { return p.CAPath() != "" }
func (p Params) sealed() bool       { return p.backupKeysPath() != "" }
func (p Params) sealedByKeys() bool { return p.Keys != "" && p.BackupKeys == "" }
func (p Params) protected() bool    { return p.tls() && p.sealed() }
func (p Params) ownKMSKey() bool    { return p.KMSKey != "" && p.KMSKey != noKMS }

// RefuseNew says why these parameters may not make a new stack, or returns nil.
func (p Params) RefuseNew() error {
	switch {
	case p.Insecure || p.protected():
		return nil
	case p.TLS == tlsOff:
		return errors.New("tls: off, so anyone who reaches this cluster could control it. Omit --tls, or add --insecure")
	}
	return fmt.Errorf("keys: not given, so anyone could control this cluster or read its backups.\n"+
		"Use `quorate aws deploy`, which creates the keys. Or run `quorate keygen keys`, put its files in Parameter Store "+
		"as `quorate manual aws#bring-your-own-keys` shows, and add --keys %s.\n"+
		"Or add --insecure, which an existing stack without keys needs too", p.DefaultKeys())
}

// Protected completes the flags of a deployment. stacks are the Protection of the regions that have the
// stack: what the flags leave out is taken from them. Without any, the stack is new, and gets keys.
func (p Params) Protected(stacks []Params) (Params, error) {
	if len(stacks) == 0 {
		if !p.Insecure && !p.protected() {
			p.Keys = cmp.Or(p.Keys, p.DefaultKeys())
		}
		return p, p.RefuseNew()
	}
	for _, was := range stacks {
		if hasAll := was.Keys != "" || was.protected(); hasAll && p.Keys != "" && p.Keys != was.Keys {
			return p, fmt.Errorf("keys: stack %s has its keys in %q, and machines with others could not join it; omit --keys", p.Stack, was.KeyPaths())
		}
		p.Keys, p.TLS, p.KMSKey = cmp.Or(p.Keys, was.Keys), cmp.Or(p.TLS, was.TLS), cmp.Or(p.KMSKey, was.KMSKey)
		p.Bucket, p.Insecure = cmp.Or(p.Bucket, was.Bucket), p.Insecure || was.Insecure
		if p.BackupKeys == "" {
			p.BackupKeys, p.BackupRecipient = was.BackupKeys, was.BackupRecipient
		}
		switch {
		case was.tls() && p.CAPath() != was.CAPath():
			return p, fmt.Errorf("tls: stack %s has TLS with the CAs in %s, and machines without them could not join; omit --tls", p.Stack, was.CAPath())
		case was.sealed() && p.backupKeysPath() != was.backupKeysPath():
			return p, fmt.Errorf("backup-keys: stack %s has its backup keys in %s, and machines without them could not restore; omit --backup-keys", p.Stack, was.backupKeysPath())
		case !was.tls() && p.tls():
			return p, fmt.Errorf("tls: stack %s has no TLS, and machines with it could not join; see `quorate manual aws#protect-an-open-stack`. "+
				"To protect only its backups, use --keys %s --tls off", p.Stack, p.DefaultKeys())
		}
	}
	addsRegion, changesBucket := len(stacks) < len(p.Regions), p.Bucket != stacks[0].Bucket
	if (addsRegion || changesBucket) && !p.sealed() {
		p.Insecure = true // its plain backups go on in a new, empty bucket
	}
	return p, nil
}

// StartsBackups says that no stack has stored backups as p will, so that KeyNeeds must see those in the buckets.
func (p Params) StartsBackups(stacks []Params) bool {
	return len(stacks) == 0 || p.sealed() && !slices.ContainsFunc(stacks, Params.sealed)
}

// KeyNeeds is what must be below Keys, for parameters from Protected. newest has the newest backup of each
// bucket that has one. The error says why the stack could not continue those backups.
func (p Params) KeyNeeds(stacks []Params, newest []seal.Protection) (needs []keys.Need, err error) {
	keyed := slices.ContainsFunc(newest, func(b seal.Protection) bool { return b.Encrypted || b.Signed })
	unsigned := slices.ContainsFunc(newest, func(b seal.Protection) bool { return !b.Signed })
	restores := len(stacks) == 0
	switch {
	case keyed && !p.sealed():
		return nil, errors.New("insecure: the bucket's backups are encrypted or signed, so the stack needs their keys; omit --insecure")
	case restores && unsigned && p.sealed() && !p.AllowUnsigned:
		return nil, errors.New("bucket: its newest backup is unsigned, and a stack with keys restores only signed ones.\n" +
			"Add --backup-allow-unsigned to restore it into a protected stack, whose clients need certificates. Or add --insecure for a stack without keys")
	}
	caUser, backupUser := "", ""
	if slices.ContainsFunc(stacks, Params.tls) {
		caUser = "the stack's machines"
	}
	if keyed || slices.ContainsFunc(stacks, Params.sealed) {
		backupUser = "the cluster's backups"
	}
	if p.Keys != "" && p.CAPath() == p.Keys {
		needs = append(needs, keys.Need{Pairs: keys.CAs, UsedBy: caUser})
	}
	if p.sealedByKeys() {
		needs = append(needs, keys.Need{Pairs: seal.Pairs, UsedBy: backupUser})
	}
	return needs, nil
}
