// Package skim reads the records of etcd's write-ahead log that are beyond doubt, fast.
package skim

import (
	"bufio"
	"encoding/binary"
	"hash/crc32"
	"io"
	"sync"

	"go.etcd.io/etcd/server/v3/storage/wal"
	"google.golang.org/protobuf/encoding/protowire"
)

// skimLimit is the largest record that is skimmed, in bytes; etcd's own are far below.
const skimLimit = 16 << 20

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// readers are reused, because an idle agent looks for new records every second.
var readers = sync.Pool{New: func() any { return bufio.NewReaderSize(nil, 32<<10) }}

// Records tells of each record of a segment that is beyond doubt, its checksum included:
// its wal type, and its data until take returns. It stops where take says so, whose
// record is not counted then, and before anything else: the log's end, a torn or a
// damaged record are for etcd's own decoder, which takes seconds for the million small
// entries that a segment may hold. sum is the running checksum, 0 where it is not known;
// n is how many bytes it has gone on.
func Records(segment io.Reader, sum uint32, take func(kind int64, data []byte) (bool, error)) (n int64, _ uint32, err error) {
	in := readers.Get().(*bufio.Reader)
	in.Reset(segment)
	defer func() { in.Reset(nil); readers.Put(in) }()
	var length [8]byte
	var buf, data []byte
	var kind int64
	var crc uint32
	part := func(n protowire.Number, v uint64, b []byte) {
		switch n {
		case 1:
			kind = int64(v)
		case 2:
			crc = uint32(v)
		case 3:
			data = b
		}
	}
	for {
		if _, err := io.ReadFull(in, length[:]); err != nil {
			return n, sum, nil
		}
		size, padding := FrameSize(length)
		if size == 0 || size > skimLimit {
			return n, sum, nil
		}
		if int64(len(buf)) < size+padding {
			buf = make([]byte, 2*(size+padding))
		}
		if _, err := io.ReadFull(in, buf[:size+padding]); err != nil {
			return n, sum, nil
		}
		kind, crc, data = 0, 0, nil
		if !Fields(buf[:size], part) {
			return n, sum, nil
		}
		if kind == wal.CrcType { // what the segment before has ended with
			if sum != 0 && sum != crc {
				return n, sum, nil
			}
		} else if crc32.Update(sum, castagnoli, data) != crc {
			return n, sum, nil
		} else if more, err := take(kind, data); err != nil || !more {
			return n, sum, err
		}
		n, sum = n+int64(len(length))+size+padding, crc
	}
}

// FrameSize is the size of a record and of its padding, as etcd's encoder packs
// them into a little-endian word: 56 bits of size, 3 of padding, a mark.
func FrameSize(length [8]byte) (record, padding int64) {
	word := binary.LittleEndian.Uint64(length[:])
	record = int64(word &^ (0xff << 56))
	if word>>63 != 0 {
		padding = int64(word >> 56 & 0x7)
	}
	return record, padding
}

// Fields tells of each field of a message that has numbers and bytes alone; it says
// whether the message is such a one, and whole.
func Fields(raw []byte, tell func(n protowire.Number, v uint64, data []byte)) bool {
	for len(raw) > 0 {
		number, kind, n := protowire.ConsumeTag(raw)
		if n < 0 {
			return false
		}
		raw = raw[n:]
		var v uint64
		var data []byte
		switch kind {
		case protowire.VarintType:
			v, n = protowire.ConsumeVarint(raw)
		case protowire.BytesType:
			data, n = protowire.ConsumeBytes(raw)
		default:
			return false
		}
		if n < 0 {
			return false
		}
		raw = raw[n:]
		tell(number, v, data)
	}
	return true
}

// KeyOf returns the key in an encoded KeyValue, which comes first. The record of a revision bump has none.
func KeyOf(record []byte) (key []byte) {
	if field, _, n := protowire.ConsumeTag(record); field == 1 {
		key, _ = protowire.ConsumeBytes(record[n:])
	}
	return key
}
