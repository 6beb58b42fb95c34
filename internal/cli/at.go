package cli

import (
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/sys/human"
)

// point is the value of --at. Times are stored in RFC 3339, so that "10m ago" is one fixed
// moment and agents of any version read it. Anything else is left to replay.ParseCut.
type point string

func (p *point) Decode(ctx *kong.DecodeContext) error {
	token, err := ctx.Scan.PopValue("string")
	if err == nil {
		*p, err = pointOf(fmt.Sprint(token.Value), time.Now())
	}
	return err
}

func pointOf(text string, now time.Time) (point, error) {
	if _, err := replay.ParseCut(text); err == nil && !human.IsNowMinus(text) { // which also has the form of a snapshot's name
		return point(text), nil
	}
	if history, within, ok := strings.Cut(text, "@"); ok && strings.HasPrefix(history, "history=") {
		p, err := pointOf(within, now)
		return point(history) + "@" + p, err
	}
	if d, err := human.Duration(text); err == nil && d != 0 {
		return "", fmt.Errorf("%q is a duration; for a time in the past write %q", text, strings.TrimLeft(text, "+-")+" ago")
	}
	at, err := human.Moment(text, now)
	if errors.Is(err, human.ErrNoTime) {
		return point(text), nil
	}
	return point(at.UTC().Format(time.RFC3339Nano)), err
}

// instantOf returns the time that the text means at now, in now's zone. It is zero for any other point.
func instantOf(text string, now time.Time) time.Time {
	p, _ := pointOf(text, now) // the flag's decoder reports what is wrong
	cut, _ := replay.ParseCut(string(p))
	return cut.Time
}

// movesWithClock reports that the text, such as "10m ago", is another instant a moment later.
func movesWithClock(text string, now time.Time) bool {
	return instantOf(text, now.Add(time.Nanosecond)).Sub(instantOf(text, now)) == time.Nanosecond
}

// dependsOnZone reports that the text is another instant here than on a machine that runs on UTC.
func dependsOnZone(text string, now time.Time) bool {
	return !instantOf(text, now).Equal(instantOf(text, now.UTC()))
}

// since is the value of --since: a point, or a duration before now.
type since point

func (s *since) Decode(ctx *kong.DecodeContext) error {
	token, err := ctx.Scan.PopValue("string")
	if err != nil {
		return err
	}
	text := fmt.Sprint(token.Value)
	if _, err := replay.ParseCut(text); err != nil { // a number is a revision
		if _, err := human.Duration(text); err == nil {
			text += " ago"
		}
	}
	p, err := pointOf(text, time.Now())
	*s = since(p)
	return err
}

// fromOrSince returns the start that --from or --since gives, and the name of that flag.
func fromOrSince(from *point, s *since) (flag string, start *point) {
	if s != nil {
		return "since", (*point)(s)
	}
	return "from", from
}

// tellTimes prints the instant of each time that was not typed as one.
func tellTimes(k *kong.Context, to io.Writer) {
	for _, flag := range k.Flags() {
		text, typed := typedValue(k, flag.Name)
		value := reflect.Indirect(flag.Target)
		if _, err := replay.ParseCut(text); !typed || err == nil && !human.IsNowMinus(text) || !value.IsValid() {
			continue
		}
		var at time.Time
		if value.Type() == reflect.TypeFor[point]() || value.Type() == reflect.TypeFor[since]() {
			cut, _ := replay.ParseCut(value.String()) // the command reports what is wrong
			at = cut.Time
		} else if journal, ok := selected[interface{ since() (time.Time, error) }](k); ok && flag.Name == "since" {
			if start, err := journal.since(); err == nil {
				at = start
			}
		}
		if !at.IsZero() {
			fmt.Fprintf(to, "--%s %q is %s\n", flag.Name, text, instantText(at.Local()))
		}
	}
}

func instantText(at time.Time) string {
	const layout = time.DateTime + " MST"
	if _, offset := at.Zone(); offset != 0 {
		return at.UTC().Format(layout) + " (" + at.Format(layout) + ")"
	}
	return at.UTC().Format(layout)
}

// typedValue returns what follows the last flag with exactly this spelling.
func typedValue(k *kong.Context, name string) (text string, typed bool) {
	for i, arg := range k.Args {
		if value, ok := strings.CutPrefix(arg, "--"+name+"="); ok {
			text, typed = value, true
		} else if arg == "--"+name && i+1 < len(k.Args) {
			text, typed = k.Args[i+1], true
		}
	}
	return text, typed
}
