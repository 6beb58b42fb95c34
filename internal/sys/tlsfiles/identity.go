package tlsfiles

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"slices"
)

// CAIdentity returns a function that identifies the CAs in a file by their public keys, so a renewed or
// reformatted file gives the same result. That is "" until the file has been read. Safe for concurrent use.
func CAIdentity(path string) func() string {
	file := &cached[string]{paths: []string{path}, parse: func(pem [][]byte) (string, error) {
		certs, err := certificates(pem[0])
		var keys [][]byte
		for _, c := range certs {
			keys = append(keys, c.RawSubjectPublicKeyInfo)
		}
		slices.SortFunc(keys, bytes.Compare)
		sum := sha256.Sum256(bytes.Join(slices.CompactFunc(keys, bytes.Equal), nil))
		return hex.EncodeToString(sum[:16]), err
	}}
	return func() string {
		identity, _ := file.load() // whoever serves with the file reports what is wrong with it
		return identity
	}
}
