package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/sys/pki"
	"github.com/quorate/quorate/internal/sys/tlsfiles"
)

// exitWith ends the program silently with that code: the output has said why.
type exitWith int

func (e exitWith) Error() string { return fmt.Sprintf("exit code %d", int(e)) }

// noQuorum is `status` without an answer: as bad as no quorum.
type noQuorum struct{ error }

func (n noQuorum) Unwrap() error { return n.error }

// keptOut is `status` without a certificate that it can use. The cluster may be well.
type keptOut struct{ error }

func exitCode(err error) int {
	switch isNoQuorum := errors.As(err, &noQuorum{}); {
	case errors.As(err, &keptOut{}), isNoQuorum && isTurnedAway(err):
		return 3
	case isNoQuorum, errors.As(err, &input.Error{}):
		return 2
	}
	return 1
}

// hint adds what a person can do about an error.
func hint(err error) string {
	text := err.Error()
	switch remedy := tlsRemedy(err); {
	case remedy != "":
		text += "\n" + remedy
	case errors.Is(err, fs.ErrNotExist) && strings.Contains(text, "/tls/"+pki.NodeFile):
		text += "\nThe agent writes that file when it starts. If it is a service, `sudo systemctl status quorate` says why it has not started."
	case errors.Is(err, control.ErrRefused):
		text += "\n(`quorate status` shows the cluster's state, and `quorate explain --agent HOST` a node's reasons)"
	}
	return text
}

func isTurnedAway(err error) bool { return errors.Is(err, control.ErrDenied) || tlsRemedy(err) != "" }

// tlsRemedy says what to do if TLS with an agent has failed, or returns "". A denial names its own remedy.
func tlsRemedy(err error) string {
	switch {
	case !strings.Contains(err.Error(), "agent http") || tlsfiles.Failure(err) == "":
		return ""
	case tlsfiles.Failure(err) == tlsfiles.Plain:
		return "The agent does not use TLS: leave out --keys, --tls-dir and the certificate flags. --backup-key-dir gives only the backup keys."
	}
	return "The agent uses TLS. Pass the cluster's --keys; or --tls-dir with a directory from `quorate tls issue`; or --cert-file, --key-file and --trusted-ca-file; or the agent's --config. With --backup-only, the CA file is etcd's. On a node, sudo is usually enough."
}
