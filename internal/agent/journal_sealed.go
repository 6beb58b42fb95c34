package agent

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"strings"

	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/control"
)

// An order may name etcd's keys, which the store must show no more than its backups do.

// sealedFields are the fields of a JournalEntry that Sealed replaces.
type sealedFields struct {
	Decision string         `json:"decision"`
	Order    *control.Order `json:"order"`
}

// sealOrder encrypts the arguments of the entry's order. A node that lacks the keys for that leaves them out.
func sealOrder(e JournalEntry, keys *seal.Sealer) (JournalEntry, error) {
	if !keys.Encrypts() && keys.Downgrade() == nil {
		return e, nil
	}
	whole, open := sealedFields{e.Decision, e.Order}, *e.Order
	verb, _, _ := strings.Cut(open.Command, " ")
	open.Command, open.Undo = verb+" (the rest needs the cluster's --keys)", ""
	e.Decision, e.Order = open.String(), &open
	var sealed bytes.Buffer
	w, err := keys.Encrypt(&sealed)
	if err != nil { // status names the missing key
		return e, nil
	}
	err = errors.Join(json.NewEncoder(w).Encode(whole), w.Close())
	e.Sealed = sealed.Bytes()
	return e, err
}

// OpenJournalEntry returns a stored entry with its sealed fields in place. Without the keys, it returns it as it is.
func OpenJournalEntry(ctx context.Context, raw json.RawMessage, keys *seal.Sealer) json.RawMessage {
	var e struct{ Sealed []byte }
	if !keys.Decrypts() || json.Unmarshal(raw, &e) != nil || e.Sealed == nil {
		return raw
	}
	var fields map[string]json.RawMessage
	plain, err := keys.Decrypt(ctx, bytes.NewReader(e.Sealed))
	if err != nil || json.Unmarshal(raw, &fields) != nil || json.NewDecoder(plain).Decode(&fields) != nil {
		return raw
	}
	delete(fields, "sealed")
	opened, _ := json.Marshal(fields) // each value has just been decoded
	return opened
}
