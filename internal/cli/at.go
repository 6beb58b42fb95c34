package cli

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/config/human"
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
	if _, err := replay.ParseCut(text); err == nil {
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
