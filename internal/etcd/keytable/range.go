package keytable

// Range is the keys from From up to, but not including, To. An empty To has no end, so the
// zero Range is every key.
type Range struct{ From, To string }

// Key returns the range of one key.
func Key(key string) Range { return Range{key, key + "\x00"} }

// Prefix returns the range of the keys that begin with prefix.
func Prefix(prefix string) Range {
	for i := len(prefix) - 1; i >= 0; i-- {
		if prefix[i] < 0xff {
			return Range{prefix, prefix[:i] + string([]byte{prefix[i] + 1})}
		}
	}
	return Range{From: prefix}
}

// CommonPrefix returns the longest prefix of both keys.
func CommonPrefix(a, b string) string {
	n := 0
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return a[:n]
}

// Contains reports whether the key is in the range.
func (r Range) Contains(key string) bool { return key >= r.From && (r.To == "" || key < r.To) }

// rangeOf reads a range as etcd's store takes it: a nil end is one key, and an empty one no end.
func rangeOf(key, end []byte) Range {
	if end == nil {
		return Key(string(key))
	}
	return Range{string(key), string(end)}
}
