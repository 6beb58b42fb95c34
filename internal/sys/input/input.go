// Package input has the errors for bad flags, settings and files, so that no caller needs to
// read an error's text.
package input

import (
	"errors"

	"github.com/quorate/quorate/internal/sys/slice"
)

// Error is bad input: the command exits with 2 and has written nothing.
type Error struct{ error }

func (e Error) Unwrap() error { return e.error }

// Bad marks a non-nil error as caused by the input.
func Bad(err error) error { return Error{err} }

// ErrNotGiven marks a setting that is missing although another one needs it.
var ErrNotGiven = errors.New("not given")

// FieldError is a problem with one flag or configuration key.
type FieldError struct {
	Key string
	Err error
}

func (e FieldError) Error() string { return e.Key + ": " + e.Err.Error() }
func (e FieldError) Unwrap() error { return e.Err }

// Field attributes a non-nil error to a key. Each part of a joined error gets the key.
func Field(key string, err error) error {
	joined, ok := err.(interface{ Unwrap() []error })
	if !ok {
		return FieldError{key, err}
	}
	parts := slice.Map(joined.Unwrap(), func(part error) error { return FieldError{key, part} })
	return errors.Join(parts...)
}

// KeyOf returns the key that an error is about, or "".
func KeyOf(err error) string {
	field, _ := errors.AsType[FieldError](err)
	return field.Key
}

type unavailable struct{ error }

func (u unavailable) Unwrap() error { return u.error }

// Unavailable marks the failure of something that a well-formed setting names, and that may come
// back: a file, credentials, a port or a service. A member with data starts without it. nil stays nil.
func Unavailable(err error) error {
	if err == nil {
		return nil
	}
	return unavailable{err}
}

// IsUnavailable reports whether Unavailable has marked err, which must not be a joined error.
func IsUnavailable(err error) bool {
	_, marked := errors.AsType[unavailable](err)
	return marked
}
