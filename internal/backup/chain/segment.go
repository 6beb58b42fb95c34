package chain

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/raftlog"
)

const (
	// maxPayload bounds what a segment may unpack to: a batch of some MiB and
	// the greatest request that an etcd can be told to take.
	maxPayload = 256 << 20
	window     = 1 << 20 // of zstd, on both sides
)

// Segment is a run of committed entries, by index and without a gap.
type Segment struct {
	Header
	Entries []*raftpb.Entry
	// Signed and Encrypted say how the object is stored. Decode sets them; Encode ignores them.
	Signed, Encrypted bool

	objectSum string // the SHA-256 of the object; set by Reader.Segment
}

// Codec turns segments into objects and back. It is safe for concurrent use.
type Codec struct {
	seal *seal.Sealer
	enc  *zstd.Encoder
	dec  *zstd.Decoder
}

// NewCodec makes a Codec that seals and opens with s; nil is plain text.
func NewCodec(s *seal.Sealer) *Codec {
	// Only an invalid option is an error, and these are constant.
	enc, _ := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithEncoderLevel(zstd.SpeedFastest),
		zstd.WithWindowSize(window), zstd.WithLowerEncoderMem(true))
	dec, _ := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(maxPayload), zstd.WithDecoderLowmem(true))
	return &Codec{seal: s, enc: enc, dec: dec}
}

// Encode makes the object of a segment, whose entries are at least one, and
// says where the log ends with it. What the header says of the entries and the
// body is filled in here; the rest is the caller's.
func (c *Codec) Encode(s Segment) ([]byte, cluster.LogEnd, error) {
	h, payload, err := describe(s)
	if err != nil {
		return nil, cluster.LogEnd{}, fmt.Errorf("encoding segment %d: %w", s.Number, err)
	}
	body, err := c.pack(payload)
	if err != nil {
		return nil, cluster.LogEnd{}, fmt.Errorf("encoding segment %d: %w", s.Number, err)
	}
	h.SHA256 = sum(body)
	line, err := json.Marshal(h)
	if err != nil {
		return nil, cluster.LogEnd{}, fmt.Errorf("encoding segment %d: %w", s.Number, err)
	}
	signature, err := c.seal.Sign(line)
	if err != nil {
		return nil, cluster.LogEnd{}, fmt.Errorf("encoding segment %d: %w", s.Number, err)
	}
	object := fmt.Appendf(line, "\n%x\n", signature)
	object = append(object, body...)
	return object, h.End(sum(object)), nil
}

// describe completes the header and frames the entries.
func describe(s Segment) (Header, []byte, error) {
	if len(s.Entries) == 0 {
		return Header{}, nil, errors.New("it has no entries")
	}
	payload, err := Frame(s.Entries)
	if err != nil {
		return Header{}, nil, err
	}
	h, first, last := s.Header, s.Entries[0], s.Entries[len(s.Entries)-1]
	h.Format, h.Entries, h.Size = format, len(s.Entries), int64(len(payload))
	h.Digest = raftlog.Digest(s.Entries)
	h.First, h.FirstTerm, h.Last, h.LastTerm = first.GetIndex(), first.GetTerm(), last.GetIndex(), last.GetTerm()
	if why := unsound(h); why != "" {
		return Header{}, nil, errors.New(why)
	}
	return h, payload, contiguous(h, s.Entries)
}

func (c *Codec) pack(payload []byte) ([]byte, error) {
	compressed := c.enc.EncodeAll(payload, make([]byte, 0, c.enc.MaxEncodedSize(len(payload))))
	out := bytes.NewBuffer(make([]byte, 0, len(compressed)+4<<10)) // with space for the encryption's header and tags
	w, err := c.seal.Encrypt(out)
	if err != nil {
		return nil, err
	}
	if _, err := w.Write(compressed); err != nil {
		return nil, err
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	return out.Bytes(), nil
}

// DecodeHeader reads an object's header, says where the log ends with it, and
// holds the object against the header's signature and hash. It needs no key
// that opens the body.
func (c *Codec) DecodeHeader(object []byte) (Header, cluster.LogEnd, error) {
	h, _, err := c.open(object)
	if err != nil {
		return Header{}, cluster.LogEnd{}, err
	}
	return h, h.End(sum(object)), nil
}

// Whole says what is wrong with the object at a key, as far as one can tell without
// keys: damage, or that it is another segment's. The error is ErrDamaged.
func Whole(key string, object []byte) error {
	_, _, err := Peek(key, object)
	return err
}

// Peek is Whole, and also returns the header and where the log ends with it. It checks no signature.
func Peek(key string, object []byte) (Header, cluster.LogEnd, error) {
	line, rest, _ := bytes.Cut(object, []byte("\n"))
	_, body, _ := bytes.Cut(rest, []byte("\n"))
	h, err := headerOf(line, body)
	switch {
	case err != nil:
		return Header{}, cluster.LogEnd{}, err
	case h.Key() != key:
		return Header{}, cluster.LogEnd{}, fmt.Errorf("%w: its header says that it is %s", ErrDamaged, h.Key())
	}
	return h, h.End(sum(object)), nil
}

// Decode reads a whole object. What is wrong with the object is ErrDamaged, or
// what package seal says of its signature; that a key is missing is neither.
func (c *Codec) Decode(ctx context.Context, object []byte) (Segment, cluster.LogEnd, error) {
	h, body, err := c.open(object)
	if err != nil {
		return Segment{}, cluster.LogEnd{}, err
	}
	payload, err := c.unpack(ctx, body, h.Size)
	if err != nil {
		return Segment{}, cluster.LogEnd{}, err
	}
	entries, err := Unframe(payload, h.Entries)
	if err == nil {
		err = contiguous(h, entries)
	}
	if err != nil {
		return Segment{}, cluster.LogEnd{}, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	signed := len(bytes.SplitN(object, []byte("\n"), 3)[1]) > 0 // open has found all three parts
	return Segment{Header: h, Entries: entries, Signed: signed, Encrypted: seal.Encrypted(body)}, h.End(sum(object)), nil
}

func (c *Codec) open(object []byte) (Header, []byte, error) {
	line, rest, ok := bytes.Cut(object, []byte("\n"))
	signed, body, ok2 := bytes.Cut(rest, []byte("\n"))
	if !ok || !ok2 {
		return Header{}, nil, fmt.Errorf("%w: it is truncated", ErrDamaged)
	}
	signature, err := hex.DecodeString(string(signed))
	if err != nil {
		return Header{}, nil, fmt.Errorf("%w: its signature: %w", ErrDamaged, err)
	}
	if err := c.seal.Verify(line, signature); err != nil {
		return Header{}, nil, err
	}
	h, err := headerOf(line, body)
	return h, body, err
}

func (c *Codec) unpack(ctx context.Context, body []byte, size int64) ([]byte, error) {
	plain, err := c.seal.Decrypt(ctx, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	packed, err := io.ReadAll(plain)
	if err != nil {
		return nil, err
	}
	payload, err := c.dec.DecodeAll(packed, make([]byte, 0, min(size, int64(len(packed))*8)))
	switch {
	case err != nil:
		return nil, fmt.Errorf("%w: decompressing: %w", ErrDamaged, err)
	case int64(len(payload)) != size:
		return nil, fmt.Errorf("%w: it decompresses to %d bytes, not %d", ErrDamaged, len(payload), size)
	}
	return payload, nil
}

func sum(b []byte) string { return fmt.Sprintf("%x", sha256.Sum256(b)) }
