package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/quorate/quorate/internal/sys/human"
)

// mixedUp is a command with a flag that means something else in `quorate data`.
type mixedUp interface {
	checkMixup(k *kong.Context, warnings io.Writer) error
}

// checkMixup refuses a time in --to. One word, such as a date, may be a script's name for a directory.
func (c *restoreCmd) checkMixup(_ *kong.Context, warnings io.Writer) error {
	_, noTime := human.Moment(c.To, time.Now())
	_, noRevision := strconv.ParseUint(c.To, 10, 63)
	if _, err := os.Stat(c.To); err == nil || c.At != nil || noTime != nil && noRevision != nil {
		return nil
	}
	if strings.Contains(c.To, " ") {
		return fmt.Errorf("to: %q is a time, but --to is the directory to create; write --at %[1]q --to DIR, or --to %q", c.To, "./"+c.To)
	}
	fmt.Fprintf(warnings, "WARNING: restoring the newest state into the directory ./%s; for an earlier state, use --at\n", c.To)
	return nil
}

// checkMixup refuses an etcd key in --key. Beside --tls-dir it would be ignored, and the whole cluster rewound.
func (c *rewindCmd) checkMixup(k *kong.Context, _ io.Writer) error {
	if path, typed := typedValue(k, "key"); typed {
		if info, err := os.Stat(path); err != nil || info.IsDir() || c.CertFile == "" {
			return errors.New("key: here, --key is the file with the TLS key of --cert; to put back an etcd key, use --prefix, which also covers longer keys")
		}
	}
	return nil
}
