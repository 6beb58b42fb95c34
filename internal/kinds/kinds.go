// Package kinds carries the kind of an error to another process, beside its text.
package kinds

import (
	"errors"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/reserve"
)

// Of returns the kind to send with err. Of two full stores it names the first.
func Of(err error) cluster.FailureKind {
	kind := cluster.FailureKind{Reserve: reserve.Refused(err)}
	if full, ok := errors.AsType[store.FullError](err); ok {
		kind.FullStore = full.Store
	}
	return kind
}

// Mark gives err the kind that came with its text. The text stays the same.
func Mark(err error, kind cluster.FailureKind) error {
	if kind.FullStore != "" {
		err = store.FullError{Store: kind.FullStore, Err: err}
	}
	if kind.Reserve {
		err = refusal{err}
	}
	return err
}

// refusal wraps reserve.ErrKept without adding to the text.
type refusal struct{ error }

func (r refusal) Unwrap() []error { return []error{r.error, reserve.ErrKept} }
