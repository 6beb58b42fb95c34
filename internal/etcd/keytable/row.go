package keytable

import "encoding/binary"

// row is the current version of one key.
type row struct {
	key                               string
	created, modified, version, lease int64
	size                              int64 // of the value
	// place is the value's offset in the spill file if spilled is set, and otherwise in the snapshot.
	place   int64
	spilled bool
}

// packed is a row in one small allocation: the key, the numbers as varints, and their length
// in one byte.
type packed string

// probe is a packed key without numbers, for a search.
func probe(key string) packed { return packed(key + "\x00") }

func (r row) pack() packed {
	place := r.place << 1
	if r.spilled {
		place |= 1
	}
	numbers := make([]byte, 0, 6*binary.MaxVarintLen64+1)
	for _, n := range [...]int64{r.modified, r.modified - r.created, r.version, r.lease, r.size, place} {
		numbers = binary.AppendUvarint(numbers, uint64(n))
	}
	return packed(r.key + string(append(numbers, byte(len(numbers)))))
}

func (p packed) key() string { return string(p[:len(p)-1-int(p[len(p)-1])]) }

func (p packed) less(q packed) bool { return p.key() < q.key() }

func (p packed) unpack() row {
	r := row{key: p.key()}
	numbers := []byte(p[len(r.key):])
	next := func() int64 {
		n, width := binary.Uvarint(numbers)
		numbers = numbers[width:]
		return int64(n)
	}
	r.modified = next()
	r.created = r.modified - next()
	r.version, r.lease, r.size = next(), next(), next()
	place := next()
	r.place, r.spilled = place>>1, place&1 == 1
	return r
}
