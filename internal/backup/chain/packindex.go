package chain

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
)

const (
	packFormat = "quorate pack v1\n"
	// maxIndexed is the most segments that a reader accepts in a pack.
	maxIndexed = 1 << 16
)

// PackIndex returns the beginning of a pack whose segments have those sizes.
func PackIndex(sizes []uint32) []byte {
	index := append(make([]byte, 0, indexSize(len(sizes))), packFormat...)
	for _, size := range sizes {
		index = binary.BigEndian.AppendUint32(index, size)
	}
	hash := sha256.Sum256(index)
	return append(index, hash[:]...)
}

func indexSize(segments int) int64 { return int64(len(packFormat) + 4*segments + sha256.Size) }

// readIndex returns the offset of each segment, and then that of the pack's end. The error is ErrDamaged.
func readIndex(index []byte, segments int) ([]int64, error) {
	if int64(len(index)) != indexSize(segments) {
		return nil, fmt.Errorf("%w: it is truncated", ErrDamaged)
	}
	body, recorded := index[:len(index)-sha256.Size], index[len(index)-sha256.Size:]
	sizes, known := bytes.CutPrefix(body, []byte(packFormat))
	if !known {
		return nil, fmt.Errorf("%w: the format is %q, not %q", ErrDamaged, body[:len(packFormat)], packFormat)
	}
	if hash := sha256.Sum256(body); !bytes.Equal(hash[:], recorded) {
		return nil, fmt.Errorf("%w: its index does not match its SHA-256", ErrDamaged)
	}
	offsets := append(make([]int64, 0, segments+1), int64(len(index)))
	for i := range segments {
		offsets = append(offsets, offsets[i]+int64(binary.BigEndian.Uint32(sizes[4*i:])))
	}
	return offsets, nil
}
