package retention

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/format"
)

// The agents record their rules for `backup prune`. The record with the highest number counts. Each
// change takes a new number, because a store may forbid overwrites.
//
// A record is valid only beside its marker. A full store takes no new record, but still deletes.
// So the agents can withdraw a record that keeps less than they now do.
const (
	rulesFolder  = "retention/rules/"
	recordSuffix = ".json"
	markerSuffix = ".valid"
	rulesKind    = "quorate retention rules v1\n"
)

func rulesKey(number uint64, suffix string) string {
	return fmt.Sprintf("%s%010d%s", rulesFolder, number, suffix)
}

// Rules are what the agents prune by.
type Rules struct {
	Policy plan.Retention `json:"policy"`
	Tested string         `json:"tested,omitempty"` // the key of the restore-tested snapshot that they keep
}

// Recorded are the rules in a store.
type Recorded struct {
	Rules
	At time.Time // the store's time of the record
}

var errWithdrawn = errors.New("it is out of date: the agents now keep more, and could not record that; the store may be full")

// RulesPlace is one store of a cluster. Keys may be nil.
type RulesPlace struct {
	Store   *store.Store
	Cluster string
	Keys    *seal.Sealer
}

// Read returns nil if the store has no record. One that is damaged, withdrawn, or not signed by
// one of the keys is an error.
func (p RulesPlace) Read(ctx context.Context) (*Recorded, error) {
	r, err := p.read(ctx)
	if errors.Is(err, store.ErrNotFound) || errors.Is(err, errWithdrawn) { // an agent may just have replaced it
		return p.read(ctx)
	}
	return r, err
}

func (p RulesPlace) read(ctx context.Context) (*Recorded, error) {
	l, err := p.list(ctx)
	if err != nil || l.newest == 0 {
		return nil, err
	}
	key := rulesKey(l.newest, recordSuffix)
	if !l.hasMarker(l.newest) {
		return nil, fmt.Errorf("%s: %w", key, errWithdrawn)
	}
	data, err := p.Store.Read(ctx, key)
	if err != nil {
		return nil, err
	}
	rules, err := p.decode(key, data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", key, err)
	}
	return &Recorded{rules, l.at}, nil
}

// Window returns the recorded window, or 0 if no record tells it. The record need be neither valid nor
// signed, because the result only makes the agents keep more.
func (p RulesPlace) Window(ctx context.Context) (time.Duration, error) {
	l, err := p.list(ctx)
	if err != nil || l.newest == 0 {
		return 0, err
	}
	key := rulesKey(l.newest, recordSuffix)
	data, err := p.Store.Read(ctx, key)
	rules, _ := RulesPlace{Cluster: p.Cluster}.decode(key, data)
	return rules.Policy.Window, err
}

// WindowText spells a window as --backup-window takes it.
func WindowText(window time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case window%day == 0:
		return fmt.Sprintf("%dd", window/day)
	case window%time.Hour == 0:
		return fmt.Sprintf("%dh", window/time.Hour)
	}
	return window.String()
}

// Record makes r the store's rules. It writes nothing if they are that already.
func (p RulesPlace) Record(ctx context.Context, r Rules) error {
	l, err := p.list(ctx)
	if err != nil {
		return err
	}
	if l.newest == 0 || !l.hasMarker(l.newest) {
		return p.add(ctx, l, r)
	}
	key := rulesKey(l.newest, recordSuffix)
	stored, err := p.Store.Read(ctx, key)
	if err != nil {
		return err
	}
	if err := format.Check(stored); err != nil {
		return fmt.Errorf("%s: %w", key, err)
	}
	if wanted, err := p.encode(key, r); err == nil && bytes.Equal(stored, wanted) {
		return nil
	}
	unwritten := p.add(ctx, l, r)
	if unwritten == nil {
		return nil
	}
	if old, err := p.decode(key, stored); err == nil && old.Policy.Covers(r.Policy) {
		return unwritten
	}
	return errors.Join(unwritten, p.Store.Delete(ctx, rulesKey(l.newest, markerSuffix)))
}

// add writes the next record, and then deletes the earlier ones.
func (p RulesPlace) add(ctx context.Context, l rulesListing, r Rules) error {
	next := l.newest + 1
	key, marker := rulesKey(next, recordSuffix), rulesKey(next, markerSuffix)
	data, err := p.encode(key, r)
	if err != nil {
		return err
	}
	if !l.hasMarker(next) { // first, so that the record never looks withdrawn
		if err := p.Store.Put(ctx, marker, []byte("\n")); err != nil {
			return err
		}
	}
	if err := p.Store.Put(ctx, key, data); err != nil {
		return err
	}
	for _, old := range l.keys {
		if old != marker && p.Store.Delete(ctx, old) != nil {
			break // they do no harm, and the store may refuse every deletion
		}
	}
	return nil
}

// rulesListing is what rulesFolder holds.
type rulesListing struct {
	keys   []string
	newest uint64    // the number of the last record; 0: there is none
	at     time.Time // of that record
}

func (l rulesListing) hasMarker(number uint64) bool {
	return slices.Contains(l.keys, rulesKey(number, markerSuffix))
}

func (p RulesPlace) list(ctx context.Context) (l rulesListing, err error) {
	all, err := p.Store.List(ctx, rulesFolder)
	for _, o := range all {
		l.keys = append(l.keys, o.Key)
		number, _ := strconv.ParseUint(strings.TrimSuffix(strings.TrimPrefix(o.Key, rulesFolder), recordSuffix), 10, 63)
		if number > l.newest && o.Key == rulesKey(number, recordSuffix) {
			l.newest, l.at = number, o.ModTime
		}
	}
	return l, err
}

// rulesRecord is the stored form.
type rulesRecord struct {
	Rules     json.RawMessage `json:"rules"`
	SHA256    string          `json:"sha256"` // of the message, so that damage shows without a signature too
	Signature []byte          `json:"signature,omitempty"`
}

// message includes the key, so that an old record does not count under a higher number.
func (p RulesPlace) message(key string, rules []byte) (message []byte, hash string) {
	message = append([]byte(rulesKind+p.Cluster+"\n"+key+"\n"), rules...)
	sum := sha256.Sum256(message)
	return message, hex.EncodeToString(sum[:])
}

// encode always gives the same bytes for the same rules and signing key.
func (p RulesPlace) encode(key string, r Rules) ([]byte, error) {
	rules, err := json.Marshal(r)
	if err != nil {
		return nil, err
	}
	message, hash := p.message(key, rules)
	signature, err := p.Keys.Sign(message)
	if err != nil {
		return nil, err
	}
	return format.Marshal(rulesRecord{rules, hash, signature})
}

func (p RulesPlace) decode(key string, data []byte) (r Rules, err error) {
	if err := format.Check(data); err != nil {
		return r, err
	}
	var record rulesRecord
	err = json.Unmarshal(data, &record)
	message, hash := p.message(key, record.Rules)
	switch {
	case err != nil, hash != record.SHA256:
		return r, errors.New("it is damaged")
	case len(record.Signature) == 0 && p.Keys.Verifies(): // --backup-allow-unsigned is for reading older backups, not for deleting
		return r, errors.New("it is not signed")
	}
	if err := p.Keys.Verify(message, record.Signature); err != nil {
		return r, err
	}
	err = json.Unmarshal(record.Rules, &r)
	return r, err
}
