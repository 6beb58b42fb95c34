package backup

import (
	"crypto/sha256"
	"errors"
	"fmt"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/storage/schema"
)

// This file prepares a restored database for a cluster that its owner starts, without an agent to repair it.

// Renew removes what belongs to the old cluster and would stop a new one: its alarms, which name
// members that no longer exist, and its version, which an older etcd refuses. etcd records a version
// again when it starts. From 3.4 to 3.7 the formats differ in nothing else.
func Renew(db string) error {
	return updateDB(db, func(tx *bbolt.Tx) (err error) {
		if tx.Bucket(schema.Alarm.Name()) != nil {
			err = tx.DeleteBucket(schema.Alarm.Name()) // etcd creates it again
		}
		if b := tx.Bucket(schema.Cluster.Name()); b != nil {
			err = errors.Join(err, b.Delete(schema.ClusterClusterVersionKeyName), b.Delete(schema.ClusterDowngradeKeyName))
		}
		if b := tx.Bucket(schema.Meta.Name()); b != nil {
			err = errors.Join(err, b.Delete(schema.MetaStorageVersionName))
		}
		return err
	})
}

// State identifies the contents of a database within one history.
type State struct {
	// Digest is equal for two databases if members can start on them side by side: they have the same keys,
	// leases, users and alarms. It does not depend on the snapshot that each came from, nor on entries that changed nothing.
	Digest   string
	Revision int64
}

// StateOf reads a database that no etcd has open. The digest covers the compaction only if withHistory.
func StateOf(db string, withHistory bool) (s State, err error) {
	sum := sha256.New()
	read := func(tx *bbolt.Tx) error {
		meta, keys := tx.Bucket(schema.Meta.Name()), tx.Bucket(schema.Key.Name())
		if meta == nil || keys == nil {
			return fmt.Errorf("%w: it is a bbolt file without etcd's buckets", ErrDamaged)
		}
		s.Revision = newestOf(keys)
		fmt.Fprintf(sum, "revision %d\n", s.Revision)
		if withHistory {
			fmt.Fprintf(sum, "compacted %x\n", meta.Get(schema.ScheduledCompactKeyName))
		}
		if auth := tx.Bucket(schema.Auth.Name()); auth != nil { // each change of a user or role raises the revision
			enabled := string(auth.Get(schema.AuthEnabledKeyName)) == "\x01"
			fmt.Fprintf(sum, "auth %t %x\n", enabled, auth.Get(schema.AuthRevisionKeyName))
		}
		if alarms := tx.Bucket(schema.Alarm.Name()); alarms != nil { // none after Renew
			_ = alarms.ForEach(func(alarm, _ []byte) error { sum.Write(alarm); return nil })
		}
		if leases := tx.Bucket(schema.Lease.Name()); leases != nil {
			return leases.ForEach(func(id, _ []byte) error {
				_, err := fmt.Fprintf(sum, "lease %x\n", id)
				return err
			})
		}
		return nil
	}
	err = viewDB(db, read)
	s.Digest = fmt.Sprintf("%x", sum.Sum(nil))
	return s, err
}

// SizeOf returns the size of a closed database as etcd's quota counts it. The file may be longer.
func SizeOf(db string) (size int64, err error) {
	err = viewDB(db, func(tx *bbolt.Tx) error {
		size = tx.Size()
		return nil
	})
	return size, err
}
