package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/backup/timeline"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/keytable"
	"github.com/quorate/quorate/internal/sys/human"
	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/sys/scratch"
)

// largeDelete is the number of keys above which one revision's deletes are listed as one change.
const largeDelete = 10

type dataLog struct {
	Named  *keyText `arg:"" optional:"" name:"key" placeholder:"KEY" help:"List the changes of this key. The same as --key."`
	Key    *keyText `xor:"keys" placeholder:"KEY" help:"List the changes of this key."`
	Prefix keyText  `xor:"keys" placeholder:"PREFIX" help:"List the changes of the keys under this prefix. Default: all keys."`
	From   *point   `xor:"start" placeholder:"REVISION|TIME" help:"List the changes after this point, given as for restore --at. Default: the oldest stored log, which an earlier time also means."`
	Since  *since   `xor:"start" placeholder:"DURATION|TIME" help:"The same as --from, and it also takes a duration such as 1h."`
	To     *point   `placeholder:"REVISION|TIME" help:"List the changes up to and including this point. Default: the newest stored state."`
	decoding
	dataSource
}

func (c *dataLog) keys() (keytable.Range, error) {
	if c.Named != nil && (c.Key != nil || c.Prefix != "") {
		return keytable.Range{}, input.Bad(errors.New("key: give only one of KEY, --key and --prefix"))
	}
	if c.Key = cmp.Or(c.Key, c.Named); c.Key == nil {
		return c.prefix(c.Prefix)
	}
	key, err := c.key("key", *c.Key)
	if err == nil && key == "" {
		err = input.Bad(errors.New("key: empty; etcd has no such key"))
	}
	return keytable.Key(key), err
}

func (c *dataLog) Run(ctx context.Context, to streams) error {
	keys, badKeys := c.keys()
	flag, begin := fromOrSince(c.From, c.Since)
	start, badStart := target(flag, begin)
	end, badEnd := target("to", c.To)
	if err := errors.Join(badKeys, badStart, badEnd, c.checkDecoding()); err != nil {
		return err
	}
	from := &start
	if begin == nil {
		from = nil
	}
	return c.read(ctx, to, func(r *timeline.Reader, out *listing) error {
		p := &logPrinter{out: out, decoding: c.decoding}
		if c.Decode {
			file, err := scratch.File(r.Dir)
			if err != nil {
				return err
			}
			defer file.Close()
			p.held = &heldValues{file: file}
		}
		span, err := r.Log(ctx, keys, from, end, p)
		if err != nil {
			return err
		}
		return p.finish(span, timeNote(start, end))
	})
}

// loggedChange is a put, a delete, or the deletes of one revision.
type loggedChange struct {
	Epoch    cluster.Epoch   `json:"epoch"`
	History  cluster.History `json:"history"`
	Revision int64           `json:"revision"`
	Time     time.Time       `json:"time"` // by which the change had been committed
	Type     string          `json:"type"` // put or delete
	jsonKey
	jsonPrefix        // of a large delete: what its keys have in common
	Keys       int    `json:"keys"`
	Size       int64  `json:"size"` // of the values that were put or deleted
	Lease      string `json:"lease,omitempty"`
	User       string `json:"user,omitempty"`
	Cause      string `json:"cause,omitempty"`   // lease_ended
	BackTo     int64  `json:"back_to,omitempty"` // of a delete: the last revision with its keys
	// Rewind marks a change made by `quorate rewind --prefix`.
	Rewind bool `json:"rewind,omitempty"`
	// Unconfirmed marks a write in an abandoned history that may never have been acknowledged.
	Unconfirmed bool `json:"unconfirmed,omitempty"`
	// With --decode, a change of one key has a jsonPair, and a large delete has NotDecoded.
	jsonPair
	NotDecoded string `json:"not_decoded,omitempty"`

	name   string // the key or the prefix
	values heldPlace
}

// logPrinter implements timeline.Listener.
type logPrinter struct {
	decoding
	out     *listing
	held    *heldValues    // with --decode
	pending []loggedChange // of the current revision, without the deletes after largeDelete
	deletes loggedChange   // their sum
	gaps    []timeline.Gap
	changes int
	widest  time.Duration // of the listed changes' segments
}

func (p *logPrinter) Change(c keytable.Change) {
	one := loggedChange{Revision: c.Revision, Type: "put", Keys: 1, Size: int64(c.Size), Lease: leaseText(c.Lease), name: c.Key}
	if c.Deleted {
		one.Type, one.BackTo = "delete", c.Revision-1
		if p.deletes.Keys == 0 {
			p.deletes = loggedChange{Revision: one.Revision, Type: one.Type, BackTo: one.BackTo, name: c.Key}
		}
		p.deletes.Keys, p.deletes.Size, p.deletes.name = p.deletes.Keys+1, p.deletes.Size+one.Size, keytable.CommonPrefix(p.deletes.name, c.Key)
	}
	if !c.Deleted || p.deletes.Keys <= largeDelete {
		if p.Decode {
			one.values = p.held.hold(c)
		}
		p.pending = append(p.pending, one)
	}
}

func (p *logPrinter) Revision(at cluster.Point, origin replay.Origin, deleted int) func() error {
	changes := p.pending
	if p.deletes.Keys > largeDelete {
		isDelete := func(c loggedChange) bool { return c.Type == "delete" }
		first := slices.IndexFunc(changes, isDelete)
		changes = slices.Insert(slices.DeleteFunc(changes, isDelete), first, p.deletes)
	}
	p.pending, p.deletes, p.widest = nil, loggedChange{}, max(p.widest, origin.To.Sub(origin.From))
	return func() error { return p.show(changes, at, origin, deleted) }
}

func (p *logPrinter) show(changes []loggedChange, at cluster.Point, origin replay.Origin, deleted int) error {
	for _, c := range changes {
		c.Epoch, c.History, c.Time, c.User, c.Unconfirmed = at.Epoch, at.History, origin.To, origin.User, origin.Unconfirmed
		c.Rewind = origin.Rewind
		if origin.EndedLease != 0 {
			c.Cause, c.Lease = "lease_ended", leaseText(origin.EndedLease)
		}
		p.changes += c.Keys
		lines, err := p.decode(&c)
		if err != nil {
			return err
		}
		if err := p.print(c, deleted); err != nil {
			return err
		}
		if _, err := p.out.WriteString(lines); err != nil {
			return err
		}
	}
	return nil
}

// decode returns the lines that --decode prints below a change. For JSON it adds to the change instead.
func (p *logPrinter) decode(c *loggedChange) (lines string, err error) {
	if !p.Decode {
		return "", nil
	}
	if c.Keys > 1 {
		c.NotDecoded = fmt.Sprintf("more than %d deletes in one revision; `quorate data diff --decode` shows them", largeDelete)
		if !p.out.json {
			lines = "# Not decoded: " + c.NotDecoded + ".\n"
		}
		return lines, nil
	}
	pair, err := p.held.take(c.values)
	if err != nil {
		return "", err
	}
	if p.out.json {
		c.jsonPair = p.pairInJSON(pair, false)
		return "", nil
	}
	return p.diffLines(pair, false), nil
}

const logHeading = "REVISION    TIME                      CHANGE  SIZE      KEY"

func (p *logPrinter) print(c loggedChange, deleted int) error {
	if p.out.json {
		if c.Keys == 1 {
			c.jsonKey = keyInJSON(c.name)
		} else {
			c.jsonPrefix = prefixInJSON(c.name)
		}
		return p.out.item("changes", c)
	}
	what := human.Escaped(c.name)
	if c.Keys > 1 {
		what = fmt.Sprintf("%d keys that begin with %s", c.Keys, what)
	}
	var notes []string
	if c.Rewind {
		notes = append(notes, "put back by quorate rewind or undelete")
	}
	if c.User != "" {
		notes = append(notes, "user "+human.Escaped(c.User))
	}
	if c.Cause != "" {
		notes = append(notes, "lease "+c.Lease+" expired or was revoked")
	} else if c.Lease != "" && c.Type == "put" {
		notes = append(notes, "lease "+c.Lease)
	}
	if c.Type == "delete" && c.Cause == "" && deleted > largeDelete { // keys do not come back without their lease
		if deleted > c.Keys {
			notes = append(notes, fmt.Sprintf("%d keys in all", deleted))
		}
		notes = append(notes, fmt.Sprintf("go back to revision %d", c.BackTo))
	}
	if c.Unconfirmed {
		notes = append(notes, "may never have been acknowledged")
	}
	if len(notes) > 0 {
		what += "  (" + strings.Join(notes, "; ") + ")"
	}
	return p.out.line(logHeading, "%-11d %s  %-7s %-9s %s", c.Revision, momentText(c.Time), c.Type, humanize.IBytes(uint64(c.Size)), what)
}

func (p *logPrinter) Gap(g timeline.Gap) error {
	if p.gaps = append(p.gaps, g); p.out.json {
		return nil
	}
	return p.out.line(logHeading, "--- %s; for the difference: quorate data diff --from %s --to %s", g, g.FromAt, g.To.At())
}

func (p *logPrinter) finish(span timeline.Span, note string) error {
	accuracy := p.widest.Round(100 * time.Millisecond)
	if p.out.json {
		return p.out.end("changes", struct {
			timeline.Span
			Gaps     []timeline.Gap `json:"gaps"`
			Accuracy float64        `json:"time_accuracy_seconds"`
		}{span, list(p.gaps), accuracy.Seconds()})
	}
	fmt.Fprintf(p.out, "%s after %s, up to %s.\n", counted(p.changes, "change"), pointText(span.From), pointText(span.To))
	if span.To.History.Salvaged() {
		note = "This history comes from a disk, which records no times. Each time is that of the disk's last write.\n"
	} else if p.changes > 0 {
		note = fmt.Sprintf("Each time is when an agent saw the change. It was committed up to about %.1f s earlier.\n",
			accuracy.Seconds())
	}
	_, err := fmt.Fprint(p.out, note)
	return err
}
