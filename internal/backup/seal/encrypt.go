package seal

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"filippo.io/age"

	"github.com/quorate/quorate/internal/sys/smallfile"
)

const (
	// unwrapLimit bounds what the key service may take.
	unwrapLimit = 20 * time.Second
	// unwrappedFor is how long its answer counts: a log is thousands of files.
	unwrappedFor = 5 * time.Minute
)

// intro is how every age file begins.
const intro = "age-encryption.org/"

// Encrypt returns a writer whose plain text goes into w encrypted. Its Close
// ends the message, without which it does not open, and leaves w open. With no
// recipients it passes the bytes on as they are, unless that is a Downgrade.
func (s *Sealer) Encrypt(w io.Writer) (io.WriteCloser, error) {
	if err := s.Downgrade(); err != nil {
		return nil, err
	}
	if !s.Encrypts() {
		return plain{w}, nil
	}
	to, err := s.recipients()
	if err != nil {
		return nil, fmt.Errorf("encrypting: backup-recipient: %w", err)
	}
	out, err := age.Encrypt(w, to...)
	if err != nil {
		return nil, fmt.Errorf("encrypting: %w", err)
	}
	return out, nil
}

type plain struct{ io.Writer }

// Close has nothing to end.
func (plain) Close() error { return nil }

// Decrypt returns a reader of the plain text of r. What is not encrypted passes
// as it is: whether that is right is for signatures to say. Bytes that were cut
// or changed are an error of the reader and never a quiet end. ErrNoIdentity
// says that no key here opens it; an error of r itself is returned as it is. The
// context is for the key service alone.
func (s *Sealer) Decrypt(ctx context.Context, r io.Reader) (io.Reader, error) {
	size := 64 << 10
	if inMemory, is := r.(*bytes.Reader); is { // a segment, which is often far smaller
		size = min(size, max(inMemory.Len(), len(intro)))
	}
	in := bufio.NewReaderSize(r, size)
	start, err := in.Peek(len(intro))
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		return nil, err
	case !Encrypted(start):
		return in, nil
	case s == nil || s.keys.IdentityFile == "":
		return nil, fmt.Errorf("%w: set --keys or --backup-identity-file", ErrNoIdentity)
	}
	identities, err := s.identities(ctx)
	if err != nil {
		return nil, fmt.Errorf("%w: %w: %w", ErrNoIdentity, ErrIdentityUnread, err)
	}
	out, err := age.Decrypt(in, identities...)
	switch {
	case errors.As(err, new(*age.NoIdentityMatchError)):
		return nil, fmt.Errorf("%w: backup-identity-file %s has no matching identity", ErrNoIdentity, s.keys.IdentityFile)
	case err != nil:
		return nil, fmt.Errorf("decrypting: %w", err)
	}
	return out, nil
}

// Encrypted reports whether data begins like an age file.
func Encrypted(data []byte) bool { return bytes.HasPrefix(data, []byte(intro)) }

// identities are read anew each time. Their bytes are in no error.
func (s *Sealer) identities(ctx context.Context) ([]age.Identity, error) {
	if s.keys.IdentityFile == "" {
		return nil, nil
	}
	text, err := readKeys(s.keys.IdentityFile)
	if err != nil {
		return nil, err
	}
	if s.keys.Unwrap != nil {
		if text, err = s.unwrapped.by(ctx, s.keys.Unwrap, text); err != nil {
			return nil, fmt.Errorf("unwrapping %s: %w", s.keys.IdentityFile, err)
		}
	}
	all, err := s.parsedIdentities.of(text, func() ([]age.Identity, error) { return age.ParseIdentities(bytes.NewReader(smallfile.Tidy(text))) })
	if err != nil || len(all) == 0 { // age's own error may quote the line
		return nil, fmt.Errorf("%s: want age identities (AGE-SECRET-KEY-1…), one per line", s.keys.IdentityFile)
	}
	return slices.Clone(all), nil // age sorts them
}

// unwrapped is what the key service has made of the identity file last. Its lock is
// held while that is asked: who reads ahead wants the same answer.
type unwrapped struct {
	mu   sync.Mutex
	of   [sha256.Size]byte
	text []byte
	at   time.Time
}

// by asks the service, unless it has told of the same bytes just now.
func (u *unwrapped) by(ctx context.Context, unwrap func(context.Context, []byte) ([]byte, error), wrapped []byte) ([]byte, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	of := sha256.Sum256(wrapped)
	if u.of == of && time.Since(u.at) < unwrappedFor {
		return u.text, nil
	}
	ctx, cancel := context.WithTimeout(ctx, unwrapLimit)
	defer cancel()
	text, err := unwrap(ctx, wrapped)
	if err == nil {
		u.of, u.text, u.at = of, text, time.Now()
	}
	return text, err
}

// opens tries it out: no list of recipients names its identities.
func opens(identities []age.Identity, recipients []age.Recipient) bool {
	var sealed bytes.Buffer
	w, err := age.Encrypt(&sealed, recipients...)
	if err != nil || w.Close() != nil {
		return false
	}
	_, err = age.Decrypt(&sealed, identities...)
	return err == nil
}
