package state

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
)

func (b *Remote) RecentJournal(ctx context.Context, n int) ([]json.RawMessage, error) {
	return b.ledger.RecentJournal(ctx, n)
}

// RecentJournal skips a line that a power cut has torn.
func (b *Local) RecentJournal(_ context.Context, n int) (entries []json.RawMessage, _ error) {
	f, err := os.Open(b.Path(journalFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	defer f.Close()
	lines := bufio.NewScanner(f)
	lines.Buffer(nil, 16<<20)
	for lines.Scan() {
		if json.Valid(lines.Bytes()) {
			entries = append(entries[max(0, len(entries)+1-n):], json.RawMessage(lines.Text()))
		}
	}
	return entries, lines.Err()
}
