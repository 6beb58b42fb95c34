package cli

import (
	"context"
	"errors"
	"fmt"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/quorate/quorate/internal/backup/timeline"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/keytable"
	"github.com/quorate/quorate/internal/sys/human"
	"github.com/quorate/quorate/internal/sys/input"
)

// noSuchKey is the exit code of a get that has read the store and found nothing.
const noSuchKey = exitWith(3)

type dataGet struct {
	Key      keyText `arg:"" placeholder:"KEY" help:"The key, or with --prefix the prefix."`
	At       *point  `placeholder:"REVISION|TIME" help:"The state to read, given as for restore --at. Default: the newest stored state."`
	Prefix   bool    `help:"Print every key that begins with KEY."`
	KeysOnly bool    `help:"Print no values."`
	Raw      bool    `help:"Print only the value of one key, byte for byte, for a file or a pipe."`
	decoding
	dataSource
}

func (c *dataGet) Run(ctx context.Context, to streams) error {
	key, badKey := c.key("key", c.Key)
	at, badAt := target("at", c.At)
	switch err := errors.Join(badKey, badAt, c.checkDecoding()); {
	case err != nil:
		return err
	case key == "" && !c.Prefix:
		return input.Bad(errors.New("key: empty; add --prefix to print all keys"))
	case c.Raw && (c.Prefix || c.KeysOnly || c.Output == "json"):
		return input.Bad(errors.New("raw: prints one value, so it cannot be combined with --prefix, --keys-only or -o json"))
	case c.Decode && (c.Raw || c.KeysOnly):
		return input.Bad(errors.New("decode: prints values as YAML, so it cannot be combined with --raw or --keys-only"))
	}
	keys, missing := keytable.Key(key), "there was no key "
	if c.Prefix {
		keys, missing = keytable.Prefix(key), "no key began with "
	}
	return c.read(ctx, to, func(r *timeline.Reader, out *listing) error {
		found := 0
		point, err := r.Get(ctx, keys, at, func(kv *mvccpb.KeyValue) error {
			found++
			return c.print(out, kv)
		})
		if err == nil && out.json {
			err = out.end("keys", struct {
				At cluster.Point `json:"at"`
			}{point})
		}
		switch err = errors.Join(err, out.Flush()); {
		case err != nil:
			return err
		case found == 0:
			fmt.Fprintf(to.err, "%s%s at %s\n", missing, human.Escaped(key), pointText(point))
			return noSuchKey
		case !out.json:
			fmt.Fprintf(to.err, "%s at %s.\n%s", counted(found, "key"), pointText(point), timeNote(at))
		}
		return nil
	})
}

func (c *dataGet) print(out *listing, kv *mvccpb.KeyValue) error {
	switch key := string(kv.Key); {
	case out.json:
		return out.item("keys", struct {
			jsonKey
			*jsonVersion
		}{keyInJSON(key), versionInJSON(kv, c.view(kv), !c.KeysOnly)})
	case c.Decode:
		_, err := out.WriteString(c.document(kv))
		return err
	case c.Raw:
		_, err := out.Write(kv.Value)
		return err
	case c.KeysOnly:
		return out.line("", "%s", human.Escaped(key))
	default:
		return out.line("", "%s\n%s", human.Escaped(key), human.Escaped(string(kv.Value)))
	}
}
