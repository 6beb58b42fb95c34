package backup

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/format"
)

// ErrUntrusted says that what is stored is not signed by a trusted key, or is
// older than what a trusted key has signed last. Nothing is restored from it.
var ErrUntrusted = errors.New("not trusted")

// Sealed is the store with keys: what is written through it is encrypted and
// signed, and what is read is decrypted and must be authentic, as s says. With
// a nil s everything is plain and nothing is refused.
func Sealed(st Store, s *seal.Sealer) Store { return sealed{st, s} }

type sealed struct {
	Store
	keys *seal.Sealer
}

// Sealer is how the package finds the keys of a store.
func (s sealed) Sealer() *seal.Sealer { return s.keys }

// Source gives package chain the abilities of the store itself.
func (s sealed) Source() chain.Objects { return s.Store }

// sealerOf is nil for a store without keys.
func sealerOf(st Store) *seal.Sealer {
	if s, ok := st.(interface{ Sealer() *seal.Sealer }); ok {
		return s.Sealer()
	}
	return nil
}

// manifestKind begins each signed message, so that a manifest's signature
// counts for nothing else.
const manifestKind = "quorate backup manifest v1\n"

// trailer is the second JSON document of a manifest's file. It speaks of the first
// one's bytes as they are, so no canonical form is needed.
type trailer struct {
	Signature []byte `json:"signature,omitempty"` // ed25519, of manifestKind and the first document
	// SHA256 is the first document's: where nobody signs, or asks for a signature, one
	// flipped bit could else make an older backup of it, or take the log behind it away.
	// A manifest without one is taken as it is.
	SHA256 string `json:"sha256,omitempty"`
}

// encodeManifest makes a manifest's file: the manifest, then its hash, and its
// signature if the store signs.
func encodeManifest(b cluster.Backup, keys *seal.Sealer) ([]byte, error) {
	data, err := format.MarshalIndent(b)
	if err != nil {
		return nil, err
	}
	signature, err := keys.Sign(append([]byte(manifestKind), data...))
	if err != nil {
		return nil, err
	}
	end, err := json.Marshal(trailer{signature, hashOfManifest(data)})
	return append(append(data, '\n'), end...), err
}

// decodeManifest takes a manifest's file apart. Nonsense is ErrDamaged, what is
// not signed as it should be ErrUntrusted; other errors are of the key files, or
// format.ErrNewer. The format counts only once signature and hash are right, so that
// neither a forgery nor a flipped bit can block a restore.
func decodeManifest(data []byte, keys *seal.Sealer) (cluster.Backup, error) {
	var b cluster.Backup
	var end trailer
	in := json.NewDecoder(bytes.NewReader(data))
	if err := in.Decode(new(json.RawMessage)); err != nil {
		return cluster.Backup{}, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	body := data[:in.InputOffset()]
	if rest := data[in.InputOffset():]; len(bytes.TrimSpace(rest)) > 0 {
		if err := json.Unmarshal(rest, &end); err != nil {
			return cluster.Backup{}, fmt.Errorf("%w: %w", ErrDamaged, err)
		}
	}
	switch bad, newer := end.check(body, keys), format.Check(body); {
	case bad != nil && newer != nil:
		return cluster.Backup{}, fmt.Errorf("%w (it claims to be %v)", bad, newer)
	case bad != nil || newer != nil:
		return cluster.Backup{}, cmp.Or(bad, newer)
	}
	if err := json.Unmarshal(body, &b); err != nil {
		return cluster.Backup{}, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	b.Log = cluster.LogEnd{} // no manifest says so
	return b, nil
}

// check verifies the signature and the hash of a manifest's first document.
func (t trailer) check(body []byte, keys *seal.Sealer) error {
	if err := trusted(keys.Verify(append([]byte(manifestKind), body...), t.Signature)); err != nil {
		return err
	}
	if sum := hashOfManifest(body); t.SHA256 != "" && t.SHA256 != sum {
		return fmt.Errorf("%w: its SHA-256 is %s, but %s was recorded when it was written", ErrDamaged, sum, t.SHA256)
	}
	return nil
}

func hashOfManifest(document []byte) string { return fmt.Sprintf("%x", sha256.Sum256(document)) }

// trusted makes a refused signature ErrUntrusted.
func trusted(err error) error {
	if errors.Is(err, seal.ErrUnsigned) || errors.Is(err, seal.ErrForged) {
		return fmt.Errorf("%w: %w", ErrUntrusted, err)
	}
	return err
}

// CanDecrypt reports whether the store's identities open a snapshot. It reads only the object's start.
// A missing or damaged object counts as opened: that is for a restore test to report.
func CanDecrypt(ctx context.Context, st Store, b cluster.Backup) (bool, error) {
	object, err := st.NewReader(ctx, b.Object)
	if errors.Is(err, store.ErrNotFound) {
		return true, nil
	} else if err != nil {
		return false, err
	}
	defer object.Close()
	start, err := io.ReadAll(io.LimitReader(object, 64<<10))
	if err != nil {
		return false, err
	}
	if _, err = sealerOf(st).Decrypt(ctx, bytes.NewReader(start)); errors.Is(err, seal.ErrIdentityUnread) {
		return false, err
	}
	return !errors.Is(err, seal.ErrNoIdentity), nil
}
