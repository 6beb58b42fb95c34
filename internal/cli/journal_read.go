package cli

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/agent"
	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/peers"
	"github.com/quorate/quorate/internal/peers/kubernetes"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/format"
	"github.com/quorate/quorate/internal/sys/human"
	"github.com/quorate/quorate/internal/sys/input"
)

// recorded is which entries of the journal are meant, and where they are.
type recorded struct {
	config.Stored
	nodeFile
	Peers string `env:"QUORATE_PEERS" group:"The store" placeholder:"SOURCE" help:"Without --store: the agents' kubernetes:// provider, whose ConfigMaps then hold the journal."`
	File  string `placeholder:"FILE" help:"Read this file instead of the store: saved -o json output, or journal.jsonl from the data directory of a node without a store."`
	Since string `placeholder:"DURATION|TIME" help:"Only entries from the last 36h or 7d, or since a time such as 2026-01-31T12:00:00Z."`
	Last  int    `short:"n" placeholder:"N" help:"Only the newest N (default: all)."`

	keys *seal.Sealer
}

// journalled is one entry: as it is stored, and what it says.
type journalled struct {
	ledger.Entry
	agent.JournalEntry
}

// problems is everything that is wrong with the flags.
func (r *recorded) problems(context.Context) (all []error) {
	if r.File == "" && !r.inConfigMaps() {
		all = r.Place.Validate()
	}
	if _, err := r.since(); err != nil {
		all = append(all, err)
	}
	if r.Last < 0 {
		all = append(all, fmt.Errorf("last: %d: want 1 or more", r.Last))
	}
	return all
}

// since is the zero time when all are meant.
func (r *recorded) since() (time.Time, error) {
	if r.Since == "" {
		return time.Time{}, nil
	}
	if ago, err := human.Duration(r.Since); err == nil && ago > 0 {
		return time.Now().Add(-ago), nil
	}
	at, err := human.Moment(r.Since, time.Now())
	if errors.Is(err, human.ErrNoTime) {
		err = fmt.Errorf("%q: expected a duration such as 36h or 7d, or a time such as 2026-01-31T12:00:00Z", r.Since)
	}
	if err != nil {
		return at, input.Field("since", err)
	}
	return at, nil
}

// each hands over the entries, oldest first and one at a time, for there may be many; with
// an id that one alone. What is damaged, or no entry, is named and passed over.
// An entry in a newer format is an error.
func (r *recorded) each(ctx context.Context, id string, to io.Writer, take func(journalled) error) error {
	since, err := r.since()
	if err != nil {
		return err
	}
	r.keys = r.Sealer()
	n := 0
	counted := func(e journalled) error { n++; return take(e) }
	meant := func(at time.Time, nonce string) bool { return !at.Before(since) && (id == "" || id == nonce) }
	if r.File != "" {
		err = r.eachOfFile(ctx, meant, to, counted)
	} else {
		err = r.eachOfStore(ctx, meant, to, counted)
	}
	if err == nil && n == 0 && id == "" {
		fmt.Fprintln(to, r.none())
		if r.File == "" {
			fmt.Fprint(to, otherClusters(ctx, r.Place))
		}
	}
	return err
}

func (r *recorded) none() string {
	text := r.File + " holds no entries"
	if r.File == "" {
		text = "the journal of cluster " + r.Cluster + " holds no entries"
	}
	if r.Since != "" {
		text += " since " + r.Since
	}
	return text
}

func (r *recorded) inConfigMaps() bool { return r.Store == "" && peers.IsKubernetes(r.Peers) }

// journalStore is where the ledger is.
type journalStore interface {
	ledger.Store
	ledger.Lister
}

func (r *recorded) open(ctx context.Context) (_ journalStore, done func(), _ error) {
	if !r.inConfigMaps() {
		st, err := store.Open(ctx, r.Store, r.Cluster)
		if err != nil {
			return nil, nil, fmt.Errorf("store: %w", err)
		}
		return st, func() { _ = st.Close() }, nil
	}
	source, err := kubernetes.Open(r.Peers, peers.Ports{})
	if err != nil {
		return nil, nil, fmt.Errorf("peers: %w", err)
	}
	records, err := source.Ledger(r.Cluster)
	return records, func() {}, err
}

func (r *recorded) eachOfStore(ctx context.Context, meant func(time.Time, string) bool, to io.Writer, take func(journalled) error) error {
	st, done, err := r.open(ctx)
	if err != nil {
		return input.Bad(err)
	}
	defer done()
	all, strays, err := ledger.Journalled(ctx, st)
	if err != nil {
		return err
	}
	for _, key := range strays {
		fmt.Fprintf(to, "left out: %s: not a journal entry's name\n", key)
	}
	all = slices.DeleteFunc(all, func(n ledger.Noted) bool { return !meant(n.At, n.ID) })
	var unread error
	for _, n := range newest(r.Last, all) {
		data, err := st.Read(ctx, n.Key)
		if err != nil {
			if _, down := st.Read(ctx, all[len(all)-1].Key); down != nil {
				return err
			}
			fmt.Fprintf(to, "left out: %s: %v\n", n.Key, err) // it may be archived
			unread = errors.New("some entries could not be read; --since leaves out older ones")
			continue
		}
		e, err := r.readEntry(ctx, data, n.Parse)
		if errors.Is(err, format.ErrNewer) {
			return fmt.Errorf("reading %s: %w", n.Key, err)
		}
		if err != nil {
			fmt.Fprintf(to, "left out: %s: %v\n", n.Key, err)
		} else if err := take(e); err != nil {
			return err
		}
	}
	return unread
}

func (r *recorded) eachOfFile(ctx context.Context, meant func(time.Time, string) bool, to io.Writer, take func(journalled) error) error {
	f, err := os.OpenFile(r.File, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a pipe's end is waited for, not its beginning
	if err != nil {
		return input.Bad(fmt.Errorf("file: %w", err))
	}
	defer f.Close()
	defer context.AfterFunc(ctx, func() { f.Close() })()
	n, leftOut, last := 0, 0, []journalled{}
	for data, err := range values(f) {
		n++
		if err != nil {
			return input.Bad(fmt.Errorf("file: reading entry %d of %s: %w", n, r.File, err))
		}
		e, err := r.readEntry(ctx, data, parseLine)
		switch {
		case errors.Is(err, format.ErrNewer):
			return fmt.Errorf("reading entry %d of %s: %w", n, r.File, err)
		case err != nil:
			leftOut++
			fmt.Fprintf(to, "left out: entry %d of %s: %v\n", n, r.File, err)
		case !meant(e.At, e.Nonce):
		case r.Last > 0:
			last = newest(r.Last, append(last, e))
		default:
			if err := take(e); err != nil {
				return err
			}
		}
	}
	if n > 0 && leftOut == n {
		return input.Bad(fmt.Errorf("file: %s has no readable journal entry; save the output of `quorate journal -o json`", r.File))
	}
	for _, e := range last {
		if err := take(e); err != nil {
			return err
		}
	}
	return nil
}

// newest are the last n; all if n is 0.
func newest[T any](n int, all []T) []T {
	if n == 0 {
		return all
	}
	return all[max(0, len(all)-n):]
}

func (r *recorded) readEntry(ctx context.Context, data []byte, parse func([]byte) (ledger.Entry, error)) (journalled, error) {
	e, err := parse(data)
	if err != nil {
		return journalled{}, err
	}
	e.What = agent.OpenJournalEntry(ctx, e.What.(json.RawMessage), r.keys)
	said, err := agent.ParseJournalEntry(e.What.(json.RawMessage))
	return journalled{e, said}, err
}

// parseLine takes a line of a node's own journal, too: what an entry of a store is about, and
// nothing around it.
func parseLine(data []byte) (ledger.Entry, error) {
	e, err := ledger.ParseEntry(data)
	if err != nil || len(e.What.(json.RawMessage)) > 0 {
		return e, err
	}
	said, err := agent.ParseJournalEntry(data)
	o := said.Observation
	return ledger.Entry{Epoch: o.Ledger.Charter.Value().Epoch, At: o.Now, Nonce: o.Nonce, What: json.RawMessage(data)}, err
}

// longestLine is how far the end of one that is torn is looked for.
const longestLine = 16 << 20

// values are those of a JSON list, or those that follow one another, one at a time. An error
// is the last. Of what is no JSON the rest of the line is passed on as it is, and no error.
func values(r io.Reader) iter.Seq2[json.RawMessage, error] {
	return func(yield func(json.RawMessage, error) bool) {
		in := bufio.NewReader(r)
		first, err := in.Peek(1)
		for ; err == nil && strings.ContainsRune(" \t\r\n", rune(first[0])); first, err = in.Peek(1) {
			_, _ = in.Discard(1)
		}
		d := json.NewDecoder(in)
		list := err == nil && first[0] == '['
		if list {
			_, err = d.Token()
		}
		for err == nil && d.More() {
			var v json.RawMessage
			if err = d.Decode(&v); err != nil && !list {
				in = bufio.NewReaderSize(io.MultiReader(d.Buffered(), in), longestLine)
				if line, end := in.ReadSlice('\n'); end == nil || end == io.EOF {
					v, err = slices.Clone(line), nil
				}
				d = json.NewDecoder(in)
			}
			if err == nil && !yield(v, nil) {
				return
			}
		}
		if list && err == nil {
			if _, err = d.Token(); err == io.EOF {
				err = io.ErrUnexpectedEOF
			}
		}
		if err != nil && err != io.EOF {
			yield(nil, err)
		}
	}
}
