package seal

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"strings"

	"filippo.io/age"
	"github.com/dustin/go-humanize"

	"github.com/quorate/quorate/internal/sys/access"
	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/sys/smallfile"
)

// The errors that someone branches on.
var (
	// ErrNoIdentity says that bytes are encrypted and that no key here opens
	// them: the reader's fault, not the bytes'.
	ErrNoIdentity = errors.New("encrypted, and no configured identity can decrypt it")
	// ErrIdentityUnread comes with ErrNoIdentity if the identity file cannot be used for now.
	ErrIdentityUnread = errors.New("backup-identity-file")
	// ErrUnsigned says that a signature is demanded and there is none.
	ErrUnsigned = errors.New("not signed (if it is from before the cluster had keys, add --backup-allow-unsigned)")
	// ErrForged says that there is a signature and that no trusted key made it
	// for these bytes.
	ErrForged = errors.New("the signature is not by a trusted key (after a change of keys, give the other verify.pem with --backup-verify-key-file)")
)

// Keys name the keys. The zero value names none.
type Keys struct {
	// Recipients are age's public keys, "age1…". What is written is readable by
	// each of them; with none it is plain text.
	Recipients []string
	// IdentityFile holds the secret counterparts, for reading. Empty: nothing
	// encrypted can be read.
	IdentityFile string
	// SignKeyFile signs what is written. Empty: nothing is signed.
	SignKeyFile string
	// VerifyKeyFiles are trusted beside the signing key itself. With neither,
	// signatures are not looked at.
	VerifyKeyFiles []string
	// AllowUnsigned accepts what nobody has signed. A wrong signature is
	// refused all the same.
	AllowUnsigned bool
	// Unwrap, if set, decrypts the identity file's bytes: a key service.
	Unwrap func(context.Context, []byte) ([]byte, error)
	// Omitted is set only for an agent.
	Omitted Omitted
	// Guarded keeps unencrypted backups out of a bucket that has none yet.
	Guarded bool
	// Unread is why it is unknown which keys there are. Nothing is sealed then.
	Unread error
}

// Empty says that no key is named.
func (k Keys) Empty() bool {
	return len(k.Recipients)+len(k.VerifyKeyFiles) == 0 && k.IdentityFile == "" && k.SignKeyFile == "" && k.Omitted == Omitted{} && !k.Guarded && k.Unread == nil
}

// Sealer seals and opens with the keys that its files hold at that moment. It
// is safe for concurrent use. Its nil value is plain text, unsigned.
type Sealer struct {
	keys      Keys
	unwrapped unwrapped
	past      past

	parsedIdentities parsed[[]age.Identity]
	parsedSignKey    parsed[ed25519.PrivateKey]
}

// New makes a Sealer; nil when no key is named. It reads no file: Check does.
func New(k Keys) *Sealer {
	if k.Empty() {
		return nil
	}
	return &Sealer{keys: k}
}

// Encrypts says that what is written is encrypted.
func (s *Sealer) Encrypts() bool { return s != nil && len(s.keys.Recipients) > 0 }

// Signs says that what is written is signed.
func (s *Sealer) Signs() bool { return s != nil && s.keys.SignKeyFile != "" }

// Verifies says that there is a key to check signatures with.
func (s *Sealer) Verifies() bool { return s != nil && (s.Signs() || len(s.keys.VerifyKeyFiles) > 0) }

// Demands says that what nobody has signed is refused.
func (s *Sealer) Demands() bool { return s.Verifies() && !s.keys.AllowUnsigned }

// Check reads every key and says all that is wrong with them, each error
// beginning with the setting's name: "backup-recipient: …". Where there are
// recipients and identities, one must open what the others encrypt for; behind a
// key service nobody looks.
func (s *Sealer) Check() (problems []error) {
	if s == nil {
		return nil
	}
	say := func(key string, err error) {
		if key != "backup-recipient" && !errors.Is(err, errSecretAsPath) { // the others are about a file
			err = input.Unavailable(err)
		}
		if err != nil {
			problems = append(problems, input.FieldError{Key: key, Err: err})
		}
	}
	recipients, err := s.recipients()
	say("backup-recipient", err)
	identities, err := s.checkIdentities()
	say("backup-identity-file", err)
	if len(recipients) > 0 && len(identities) > 0 && !opens(identities, recipients) {
		say("backup-identity-file", fmt.Errorf("%s: cannot decrypt new backups: add its public key to backup-recipient, or restart the agent if recipient.txt has changed", s.keys.IdentityFile))
	}
	if s.Signs() {
		_, err = s.signKey()
		say("backup-sign-key-file", err)
	}
	for _, name := range s.keys.VerifyKeyFiles {
		_, err := verifyKeys(name)
		say("backup-verify-key-file", err)
	}
	return append(problems, s.MissingKeys()...)
}

// checkIdentities asks no key service: it may be away for a while.
func (s *Sealer) checkIdentities() ([]age.Identity, error) {
	if s.keys.Unwrap == nil || s.keys.IdentityFile == "" {
		return s.identities(context.Background())
	}
	_, err := readKeys(s.keys.IdentityFile)
	return nil, err
}

var errSecretAsPath = errors.New("is a secret key: want the path of a key file; replace this key, because it has been exposed")

// readKeys reads a small file of keys.
func readKeys(name string) ([]byte, error) {
	if isSecret(name) {
		return nil, errSecretAsPath
	}
	text, err := smallfile.ReadSecret(name)
	if errors.Is(err, smallfile.ErrNot) || len(text) > maxKeyFile {
		return nil, fmt.Errorf("%s: want a regular key file of at most %s", name, humanize.IBytes(maxKeyFile))
	}
	if advice := access.SecretAdvice(err, ""); advice != "" {
		return nil, fmt.Errorf("%w%s", err, advice)
	}
	return text, err
}

// isSecret says that a setting holds a key that must be in no error.
func isSecret(text string) bool { return strings.Contains(strings.ToUpper(text), "AGE-SECRET-KEY-") }

const maxKeyFile = 64 << 10

func (s *Sealer) recipients() ([]age.Recipient, error) {
	var all []age.Recipient
	for _, text := range s.keys.Recipients {
		// ParseRecipients would skip a comment; a setting is one recipient.
		//lint:ignore SA1019 its replacement refuses the X25519 keys that users have
		found, err := age.ParseRecipients(strings.NewReader(text))
		if err != nil || len(found) != 1 || strings.ContainsAny(text, "#\n") {
			if isSecret(text) {
				return nil, errors.New("is a secret key: want its public recipient (age1…); replace this key, because it has been exposed")
			}
			return nil, fmt.Errorf("%q: want an age recipient, age1…", text)
		}
		all = append(all, found...)
	}
	return all, nil
}

// trusted are the keys whose signatures count; none when none are named.
func (s *Sealer) trusted() ([]ed25519.PublicKey, error) {
	var all []ed25519.PublicKey
	if s.Signs() {
		key, err := s.signKey()
		if err != nil {
			return nil, err
		}
		all = append(all, key.Public().(ed25519.PublicKey))
	}
	for _, name := range s.keys.VerifyKeyFiles {
		keys, err := verifyKeys(name)
		if err != nil {
			return nil, err
		}
		all = append(all, keys...)
	}
	return all, nil
}
