package backup

import "testing"

func TestProofMemory(t *testing.T) {
	for name, tt := range map[string]struct {
		size, keys, revisions int64
		least, most           uint64
	}{
		"empty":              {20e3, 0, 1, 80e6, 128e6},
		"300,000 small keys": {40e6, 300e3, 3000, 300e6, 400e6},
		"not counted":        {40e6, UnknownKeys, 0, 300e6, 400e6},
		"few large values":   {2e9, 2000, 2000, 128e6, 256e6},
		"never compacted":    {1e9, 10, 10e6, 500e6, 2e9},
	} {
		if got := ProofMemory("", tt.size, tt.keys, tt.revisions); got < tt.least || got > tt.most {
			t.Errorf("%s: %d MB", name, got/1e6)
		}
	}
}
