package store

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"github.com/dustin/go-humanize"
)

// This file tests what quorate assumes of a store. Package ledger tests its conditional writes.

// s3SingleLimit is the size from which the AWS SDK uploads in parts. A smaller object is one request.
const s3SingleLimit = 16 << 20

// ProbeConsistency checks that reads and listings show each change at once. key must be new, and is deleted again.
func (s *Store) ProbeConsistency(ctx context.Context, key string) error {
	defer s.discard(ctx, key)
	if err := s.shows(ctx, key, "", "before it was written"); err != nil { // a cache now holds the absence
		return err
	}
	for _, change := range []string{"after it was written", "after it was overwritten"} {
		if err := s.Put(ctx, key, []byte(change)); err != nil {
			return err
		}
		if err := s.shows(ctx, key, change, change); err != nil {
			return err
		}
	}
	if err := s.Delete(ctx, key); err != nil {
		return err
	}
	return s.shows(ctx, key, "", "after it was deleted")
}

// shows checks each way of reading the object. An empty want means that it is absent.
func (s *Store) shows(ctx context.Context, key, want, when string) error {
	stale := func(request string) error {
		return fmt.Errorf("%s of a test object was wrong %s; a recovery could miss the newest data, so turn off any cache in front of the store, or use a strongly consistent store", request, when)
	}
	switch data, err := s.Read(ctx, key); {
	case err != nil && !errors.Is(err, ErrNotFound):
		return err
	case string(data) != want || want == "" && err == nil:
		return stale("a read")
	}
	switch size, err := s.Size(ctx, key); {
	case err != nil && !errors.Is(err, ErrNotFound):
		return err
	case size != int64(len(want)):
		return stale("the size")
	}
	listed, err := s.ListAfter(ctx, key[:len(key)-2], key[:len(key)-1])
	if err != nil {
		return err
	}
	if (len(listed) > 0) != (want != "") || want != "" && (listed[0].Key != key || listed[0].Size != int64(len(want))) {
		return stale("a listing")
	}
	return nil
}

// ProbeSize checks that the store takes the largest requests of a snapshot's upload, and returns the
// same bytes. key must be new, and is deleted again.
func (s *Store) ProbeSize(ctx context.Context, key string) error {
	defer s.discard(ctx, key)
	sizes := []int{partSize + 1}
	if s.at.scheme == "s3" {
		sizes = []int{s3SingleLimit - 1, s3SingleLimit}
	}
	data := make([]byte, slices.Max(sizes))
	rand.Read(data) // never fails
	for _, size := range sizes {
		if _, err := s.Upload(ctx, key, bytes.NewReader(data[:size])); err != nil {
			return fmt.Errorf("%w; for snapshots, the store and any proxy in front of it must accept requests of %s, and multipart uploads", err, humanize.IBytes(uint64(len(data))))
		}
	}
	stored, err := s.Read(ctx, key)
	if err == nil && !bytes.Equal(stored, data) {
		return fmt.Errorf("a test object of %d bytes came back changed, with %d bytes; check any proxy in front of the store", len(data), len(stored))
	}
	return err
}

// discard deletes a test object, also after an interrupt. One that stays does no harm.
func (s *Store) discard(ctx context.Context, key string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortLimit)
	defer cancel()
	_ = s.Delete(ctx, key)
}
