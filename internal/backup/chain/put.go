package chain

import (
	"bytes"
	"context"
	"errors"
	"io"

	"github.com/quorate/quorate/internal/store"
)

// Writable is the part of store.Store that Put needs.
type Writable interface {
	Objects
	Create(ctx context.Context, key string, data []byte) error
	Upload(ctx context.Context, key string, r io.Reader) (int64, error)
}

// Outcome is what Put found.
type Outcome int

const (
	// Written says that the store lacked the segment, or held a damaged one.
	Written Outcome = iota + 1
	// Same says that the store already held it.
	Same
	// Differs says that the store continues the chain in another way. Nothing was written.
	Differs
)

// Known is what the caller already knows of the destination. The zero value is nothing.
type Known struct {
	// Previous is the SHA-256 of the segment before this one. It saves a request.
	Previous string
	// Damaged says that the segment in this place is bad, although it matches its own hash: its
	// signature is not trusted, or the next segment records another hash.
	Damaged bool
}

// Put writes a finished segment into a store. It is the only way to do so apart from shipping, and
// it keeps two histories from being mixed: a segment goes only after the one whose hash it records,
// and replaces only a damaged one. A previous segment that is pruned or damaged contradicts nothing.
//
// A damaged object may fill an empty place, so that a copy has no hole. Otherwise it is ErrDamaged.
func Put(ctx context.Context, to Writable, key string, object []byte, known Known) (Outcome, error) {
	h, end, damage := Peek(key, object)
	if h.Number > 1 && known.Previous == "" {
		var err error
		if known.Previous, err = intactHash(ctx, to, Key(h.Epoch, h.Chain, h.Number-1)); err != nil {
			return 0, err
		}
	}
	if h.Number > 1 && known.Previous != "" && known.Previous != h.Previous {
		return Differs, nil
	}
	switch err := to.Create(ctx, key, object); {
	case err == nil:
		return Written, nil
	case !errors.Is(err, store.ErrExists):
		return 0, err
	case damage != nil:
		return 0, damage
	}
	switch there, err := intactHash(ctx, to, key); {
	case err != nil:
		return 0, err
	case there == end.SHA256:
		return Same, nil
	case there != "" && !known.Damaged:
		return Differs, nil
	}
	if _, err := to.Upload(ctx, key, bytes.NewReader(object)); err != nil {
		return 0, err
	}
	return Written, nil
}

// intactHash returns the SHA-256 of a stored segment, or "" if it is absent or damaged.
func intactHash(ctx context.Context, st Writable, key string) (string, error) {
	object, err := WithPacks(st).Read(ctx, key)
	if err != nil && !errors.Is(err, ErrDamaged) && !errors.Is(err, store.ErrNotFound) {
		return "", err
	}
	_, end, _ := Peek(key, object)
	return end.SHA256, nil
}
