package kube

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"

	"github.com/quorate/quorate/internal/store"
)

// The journal's entries share one ConfigMap, so that repairs do not use up a quota. Entry N has its
// cluster and key in the field N, and its content in the binary field N.gz. N counts the writes,
// so no clock decides which entry is the oldest. ledger/DESIGN.md says why entries may be dropped.
const (
	packedSuffix = ".gz"
	// journalSize bounds the entries' bytes, at half of what a ConfigMap holds.
	journalSize = 512 << 10
)

func (r *Records) journal() Ref { return r.ref(r.Set + "-ledger-journal") }

// appendEntry adds an entry and drops the oldest that no longer fit, or returns store.ErrExists.
func (r *Records) appendEntry(ctx context.Context, key string, data []byte) error {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err := w.Write(data)
	if err = errors.Join(err, w.Close()); err != nil {
		return err
	}
	name := r.Cluster + "/" + key
	return r.update(ctx, r.journal(), "", func(m *configMap) error {
		if _, found := m.entry(name); found {
			return store.ErrExists
		}
		older, last := slices.Sorted(maps.Keys(m.Data)), 0
		for _, field := range older {
			n, _ := strconv.Atoi(field)
			last = max(last, n)
		}
		size := len(name) + packed.Len()
		for _, field := range slices.Backward(older) {
			if size += len(m.Data[field]) + len(m.BinaryData[field+packedSuffix]); size > journalSize {
				delete(m.Data, field)
				delete(m.BinaryData, field+packedSuffix)
			}
		}
		field := fmt.Sprintf("%010d", last+1)
		m.Data = with(m.Data, map[string]string{field: name})
		m.BinaryData = with(m.BinaryData, map[string][]byte{field + packedSuffix: packed.Bytes()})
		return nil
	})
}

// readEntry returns an entry of the shared ConfigMap, or store.ErrNotFound. Entries never change,
// so one that was listed needs no request, and can be read although it has been dropped since.
func (r *Records) readEntry(ctx context.Context, key string) ([]byte, error) {
	name := r.Cluster + "/" + key
	if listed := r.listed.Load(); listed != nil {
		if data, found := listed.entry(name); found {
			return data, nil
		}
	}
	var m configMap
	if err := r.Client.Get(ctx, r.journal(), &m); err != nil && !errors.Is(err, ErrNotFound) {
		return nil, err
	}
	if data, found := m.entry(name); found {
		return data, nil
	}
	return nil, store.ErrNotFound
}

// entry unpacks a journal entry. A damaged one comes back as it is stored, so that its reader
// reports it and goes on.
func (m *configMap) entry(name string) (data []byte, found bool) {
	for field, has := range m.Data {
		if has != name {
			continue
		}
		packed := m.BinaryData[field+packedSuffix]
		r, err := gzip.NewReader(bytes.NewReader(packed))
		if err == nil {
			data, err = io.ReadAll(r)
		}
		if err != nil {
			return packed, true
		}
		return data, true
	}
	return nil, false
}
