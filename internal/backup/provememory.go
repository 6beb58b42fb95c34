package backup

import "github.com/quorate/quorate/internal/sys/scratch"

// ProofMemory estimates the bytes of memory that a restore test in dir takes. Most is etcd's index
// of the keys, which may be UnknownKeys, and of the revisions since the last compaction. Values
// stay in the page cache, which the kernel can drop.
func ProofMemory(dir string, dbSize, keys, revisions int64) uint64 {
	const processes, mostBuffers, perKey, perRevision = 96 << 20, 96 << 20, 640, 128
	index := 6 * dbSize // of a database that has only the smallest keys
	if keys != UnknownKeys {
		index = min(index, keys*perKey+max(revisions, 0)*perRevision)
	}
	need := processes + min(dbSize, mostBuffers) + index
	if scratch.InMemory(dir) {
		need += dbSize + walRoom
	}
	return uint64(need)
}
