package seal

import (
	"cmp"
	"errors"
	"fmt"
	"sync"

	"github.com/quorate/quorate/internal/sys/input"
)

// A key that is left out usually comes from an older template, or a file or a variable that was
// missing. Where the cluster's backups were encrypted or signed, it is a missing key. So it is for a
// bucket that has no backups yet.

// Omitted lists the keys that an agent lacks, although its owner has not declined them.
type Omitted struct{ Recipient, Identity, SignKey bool }

// Protection is how backups are stored.
type Protection struct {
	Encrypted bool `json:"encrypted,omitempty"`
	Signed    bool `json:"signed,omitempty"`
	// Readable says that this node had an identity. Many have none, because it is kept offline.
	Readable bool `json:"readable,omitempty"`
	// Exposed says that unencrypted backups have been in a bucket or on a network share.
	Exposed bool `json:"exposed,omitempty"`
}

// past is what is known of the cluster's earlier backups.
type past struct {
	mu sync.Mutex
	seen
}

type seen struct {
	Protection
	complete bool // the newest snapshot has been seen, or there is none
	// bucketSeen says that SawBucket has been called, and newBucket is what it said.
	bucketSeen, newBucket bool
	// outsider is why this node's keys are not the cluster's; nil: they are, as far as is known.
	outsider error
}

var (
	errNoKeys      = input.Field("keys", input.Unavailable(errors.New("not given, but this cluster's backups are encrypted and signed, so this node stores and restores none; restart the agent with the cluster's --keys")))
	errNoRecipient = omitted("backup-recipient", "are encrypted, so this node stores none", "to turn encryption off")
	errNoSignKey   = omitted("backup-sign-key-file", "are signed, so this node stores and restores none", "to turn signatures off")
	errNoIdentity  = omitted("backup-identity-file", "are encrypted, so this node cannot test or restore them", "to do without")
	errPastUnread  = errors.New("this node lacks a backup key, and the store has not shown yet how earlier backups were stored")

	// ErrNewBucket refuses the first unencrypted backup in a bucket or on a network share.
	ErrNewBucket = input.Field("keys", input.Unavailable(errors.New("not given, so this node stores no backups in a new bucket or network share: "+
		"anyone who can read it could read every key and value. "+NewKeys+". Or add --insecure")))
)

// NewKeys says how an owner gets keys.
const NewKeys = "Run `quorate keygen keys` on your own machine, keep that directory, and give each node a copy as --keys (if some nodes have keys, copy theirs)"

func omitted(key, effect, purpose string) error {
	return input.Field(key, input.Unavailable(fmt.Errorf("not given, but this cluster's backups %s; restart the agent with the cluster's --keys, or with --%s none %s", effect, key, purpose)))
}

// Expect records that the cluster has protected its backups in this way. No later call takes that back.
func (s *Sealer) Expect(p Protection) {
	if s == nil {
		return
	}
	s.past.mu.Lock()
	defer s.past.mu.Unlock()
	s.past.Protection = Protection{s.past.Encrypted || p.Encrypted, s.past.Signed || p.Signed, s.past.Readable || p.Readable, s.past.Exposed || p.Exposed}
}

// SawNewest is Expect for the newest snapshot. p is zero if there is none. Until it is called, a
// sealer with an omitted recipient or signing key seals nothing.
func (s *Sealer) SawNewest(p Protection) {
	if s == nil {
		return
	}
	s.Expect(p)
	s.past.mu.Lock()
	defer s.past.mu.Unlock()
	s.past.complete = true
}

// SawBucket records whether the store is a bucket or a network share without any backup. Until it
// is called, a guarded sealer without a recipient seals nothing.
func (s *Sealer) SawBucket(isNew bool) {
	s.past.mu.Lock()
	defer s.past.mu.Unlock()
	s.past.bucketSeen, s.past.newBucket = true, isNew
}

func (s *Sealer) seen() seen {
	if s == nil {
		return seen{}
	}
	s.past.mu.Lock()
	defer s.past.mu.Unlock()
	return s.past.seen
}

// SawOtherKeys names a member that still uses the keys of the newest backup, which this sealer does
// not trust. While there is one, this sealer seals nothing, or no single directory could restore. "" ends that.
func (s *Sealer) SawOtherKeys(member string) {
	if s == nil {
		return
	}
	s.past.mu.Lock()
	defer s.past.mu.Unlock()
	if s.past.outsider = nil; member != "" {
		s.past.outsider = fmt.Errorf("keys: not those of the newest backup, so this node stores none; restart the agent with a copy of the keys that %s has", member)
	}
}

// MayExpose reports that unencrypted backups may go to a bucket that has none yet.
func (s *Sealer) MayExpose() bool {
	return s == nil || !s.keys.Guarded || s.seen().Exposed
}

// Exposure says why this node must put no unencrypted backup into the store, or returns nil.
func (s *Sealer) Exposure() error {
	switch past := s.seen(); {
	case s.Encrypts(), s.MayExpose():
	case !past.bucketSeen:
		return errPastUnread
	case past.newBucket:
		return ErrNewBucket
	}
	return nil
}

// missing returns the omitted settings that are known to be missing keys, and those that may yet prove to be.
func (s *Sealer) missing() (known, open Omitted) {
	if s == nil {
		return known, open
	}
	b, past := s.keys.Omitted, s.seen()
	if !past.complete {
		open = b
	}
	return Omitted{b.Recipient && past.Encrypted, b.Identity && past.Readable && (past.Encrypted || s.Encrypts()), b.SignKey && (past.Signed || s.Demands())}, open
}

// AwaitsNewest reports that what the store holds may still change what this sealer does.
func (s *Sealer) AwaitsNewest() bool {
	_, open := s.missing()
	return open != Omitted{} || s.Exposure() != nil
}

// Required is the protection that this node gives its backups, or would but for a missing key.
func (s *Sealer) Required() Protection {
	known, _ := s.missing()
	return Protection{s.Encrypts() || known.Recipient, s.Signs() || known.SignKey, s != nil && s.keys.IdentityFile != "" || known.Identity, s.seen().Exposed}
}

// Downgrade says why a backup that is stored now could be less protected than earlier ones, or returns nil.
func (s *Sealer) Downgrade() error {
	switch known, open := s.missing(); {
	case s != nil && s.keys.Unread != nil:
		return s.keys.Unread
	case known.Recipient:
		return errNoRecipient
	case known.SignKey:
		return errNoSignKey
	case open.Recipient, open.SignKey:
		return errPastUnread
	}
	return cmp.Or(s.seen().outsider, s.Exposure())
}

// unverifiable says why an omitted signing key leaves a signature, or its absence, unjudged.
func (s *Sealer) unverifiable(signature []byte) error {
	switch known, open := s.missing(); {
	case known.SignKey:
		return errNoSignKey
	case open.SignKey && len(signature) > 0:
		return errPastUnread
	}
	return nil
}

// MissingKeys has an error for each omitted setting that is known to be a missing key.
func (s *Sealer) MissingKeys() (problems []error) {
	if s != nil && s.keys.Unread != nil {
		return []error{s.keys.Unread}
	}
	known, _ := s.missing()
	if known.Recipient && known.SignKey && !s.Decrypts() {
		return []error{errNoKeys}
	}
	if known.Recipient {
		problems = append(problems, errNoRecipient)
	} else if errors.Is(s.Exposure(), ErrNewBucket) {
		problems = append(problems, ErrNewBucket)
	}
	if outsider := s.seen().outsider; outsider != nil {
		problems = append(problems, outsider)
	}
	if known.Identity {
		problems = append(problems, errNoIdentity)
	}
	if known.SignKey {
		problems = append(problems, errNoSignKey)
	}
	return problems
}
