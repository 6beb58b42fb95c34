package chain

import (
	"fmt"
	"path"
	"regexp"
	"strconv"

	"github.com/quorate/quorate/internal/cluster"
)

// Prefix is where all segments are.
const Prefix = "log/"

var ours = regexp.MustCompile(`^(?:` + cluster.SalvagePrefix + `)?log/(\d{10,})/(\d{6,})/(\d{10,})\.seg$`)

// Key is where a segment is stored.
func Key(epoch cluster.Epoch, chain int, number uint64) string {
	return fmt.Sprintf("%s%010d/%06d/%010d.seg", cluster.HistoryOf(chain).Prefix()+Prefix, epoch, chain, number)
}

// IsKey reports that a key is a segment's.
func IsKey(key string) bool {
	_, _, ok := locate(key)
	return ok
}

// locate takes a key apart; false if it is not a segment's. Only segments
// and packs are ever read or deleted.
func locate(key string) (in id, number uint64, ok bool) {
	parts := ours.FindStringSubmatch(key)
	if parts == nil {
		return in, 0, false
	}
	e, err1 := strconv.ParseUint(parts[1], 10, 64)
	c, err2 := strconv.Atoi(parts[2])
	n, err3 := strconv.ParseUint(parts[3], 10, 64)
	in = id{cluster.Epoch(e), c}
	return in, n, err1 == nil && err2 == nil && err3 == nil && in.key(n) == key
}

// EpochPrefix is where an epoch's unpacked segments are, or with 0 the whole log.
func EpochPrefix(epoch cluster.Epoch) string { return under(Prefix, epoch) }

func under(prefix string, epoch cluster.Epoch) string {
	if epoch == 0 {
		return prefix
	}
	return fmt.Sprintf("%s%010d/", prefix, epoch)
}

// packPrefix is inside Prefix, so that a bucket's rules for the log cover it. It sorts after every segment.
const packPrefix = Prefix + "packs/"

var packName = regexp.MustCompile(`^` + packPrefix + `(\d{10})/(\d{6,15})/(\d{10})-(\d{10})-[0-9a-z]+\.pack$`)

// PackKey is where a pack is stored. The last number comes first, so that a listing from a segment's
// number begins with its pack. The nonce keeps two packers from overwriting each other.
func PackKey(epoch cluster.Epoch, chain int, first, last uint64, nonce string) string {
	return fmt.Sprintf("%s%010d-%010d-%s.pack", id{epoch, chain}.packFolder(), last, first, nonce)
}

// parsePackKey returns false if the key is not a pack's.
func parsePackKey(key string) (in id, first, last uint64, ok bool) {
	parts := packName.FindStringSubmatch(key)
	if parts == nil {
		return in, 0, 0, false
	}
	var n [4]uint64
	for i := range n {
		n[i], _ = strconv.ParseUint(parts[i+1], 10, 64) // the pattern bounds them
	}
	first, last = n[3], n[2]
	return id{cluster.Epoch(n[0]), int(n[1])}, first, last, 0 < first && first <= last && last-first < maxIndexed
}

// id names a chain.
type id struct {
	epoch cluster.Epoch
	chain int
}

func (in id) key(number uint64) string { return Key(in.epoch, in.chain, number) }

func (in id) folder() string { return path.Dir(in.key(1)) + "/" }

func (in id) packFolder() string {
	return fmt.Sprintf("%s%06d/", under(packPrefix, in.epoch), in.chain)
}

// packsFrom sorts right before the packs that end at or after a number.
func (in id) packsFrom(number uint64) string { return fmt.Sprintf("%s%010d", in.packFolder(), number) }
