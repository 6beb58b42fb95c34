package seal

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
)

// Recipients is a short name for the set of recipients, or "" without encryption.
func (s *Sealer) Recipients() string {
	if !s.Encrypts() {
		return ""
	}
	sum := sha256.Sum256([]byte(strings.Join(slices.Compact(slices.Sorted(slices.Values(s.keys.Recipients))), "\n")))
	return hex.EncodeToString(sum[:8])
}

// Decrypts reports that an identity is configured.
func (s *Sealer) Decrypts() bool { return s != nil && s.keys.IdentityFile != "" }

// Digest changes when a key file does. It is derived from secrets, so it must not leave the process.
func (s *Sealer) Digest() [sha256.Size]byte {
	if s == nil {
		return [sha256.Size]byte{}
	}
	var all []byte
	for _, name := range append([]string{s.keys.IdentityFile, s.keys.SignKeyFile}, s.keys.VerifyKeyFiles...) {
		text, _ := readKeys(name) // Check reports an unreadable file
		all = append(append(all, text...), 0)
	}
	return sha256.Sum256(all)
}

// QuotesForged is errors.Is(err, ErrForged) for an error of which only the text was kept.
func QuotesForged(text string) bool { return strings.Contains(text, ErrForged.Error()) }
