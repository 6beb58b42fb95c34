package seal

import (
	"crypto/sha256"
	"sync"
)

// parsed remembers the keys that a file held last. The file is still read for each use, so a change
// takes effect at once. Parsing a secret key costs as much as using it, and a log has two segments a second.
type parsed[K any] struct {
	mu    sync.Mutex
	sum   [sha256.Size]byte // of the text
	keys  K
	known bool
}

// of calls parse only if text is new. The caller does not change the result.
func (p *parsed[K]) of(text []byte, parse func() (K, error)) (K, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	sum := sha256.Sum256(text)
	if p.known && p.sum == sum {
		return p.keys, nil
	}
	keys, err := parse()
	p.sum, p.keys, p.known = sum, keys, err == nil
	return keys, err
}
