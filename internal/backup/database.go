package backup

import (
	"errors"
	"fmt"
	"runtime/debug"

	"go.etcd.io/bbolt"
)

// viewDB reads a database that no etcd has open.
func viewDB(name string, read func(*bbolt.Tx) error) error {
	return inDB(name, &bbolt.Options{ReadOnly: true}, func(b *bbolt.DB) error { return b.View(read) })
}

// updateDB changes such a database in one transaction, which it does not sync.
func updateDB(name string, change func(*bbolt.Tx) error) error {
	if err := withEmptyFreelist(name); err != nil { // else all of it is read, and a bad page ends this process
		return err
	}
	return inDB(name, &bbolt.Options{NoFreelistSync: true, NoSync: true}, func(b *bbolt.DB) error { return b.Update(change) })
}

// inDB opens a database for do. A bad page, or a read beyond the end of the file, is ErrDamaged.
func inDB(name string, options *bbolt.Options, do func(*bbolt.DB) error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer damagedOnPanic(&err)
	b, err := bbolt.Open(name, 0o600, options)
	if err != nil {
		return fmt.Errorf("opening the database: %w", err)
	}
	defer func() { err = errors.Join(err, b.Close()) }()
	return do(b)
}

// damagedOnPanic is to be deferred. bbolt and etcd panic over a bad page.
func damagedOnPanic(err *error) {
	if p := recover(); p != nil {
		*err = fmt.Errorf("%w: reading the database: %v", ErrDamaged, p)
	}
}
