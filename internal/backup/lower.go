package backup

import (
	"errors"
	"fmt"

	"github.com/coreos/go-semver/semver"
	"go.etcd.io/bbolt"
)

// Lower has a database say that it is of an etcd's minor, if it says a later one: the
// etcds of a cluster that goes down a minor apply the same log to a format that has been
// lowered meanwhile, which is no entry of it. From 3.5 to 3.7 the formats differ in nothing
// but what they say.
func Lower(db, etcd string) error {
	to, err := semver.NewVersion(etcd)
	if err != nil {
		return fmt.Errorf("etcd %q: %w", etcd, err)
	}
	to.Patch, to.PreRelease, to.Metadata = 0, "", ""
	later := false
	err = viewDB(db, func(tx *bbolt.Tx) error {
		later = len(laterThan(tx, *to)) > 0
		return nil
	})
	if err != nil || !later {
		return err
	}
	return updateDB(db, func(tx *bbolt.Tx) (err error) {
		for _, at := range laterThan(tx, *to) {
			bucket := tx.Bucket([]byte(at.bucket))
			if at.since.Compare(*to) > 0 {
				err = errors.Join(err, bucket.Delete([]byte(at.key)))
			} else {
				err = errors.Join(err, bucket.Put([]byte(at.key), []byte(to.String())))
			}
		}
		return err
	})
}

// said is where a database tells a version, and the first etcd that knows the place.
type said struct {
	bucket, key string
	since       semver.Version
}

// laterThan are the places that tell a later version.
func laterThan(tx *bbolt.Tx, to semver.Version) (places []said) {
	for _, at := range []said{{"meta", "storageVersion", semver.Version{Major: 3, Minor: 6}}, {"cluster", "clusterVersion", semver.Version{Major: 3}}} {
		bucket := tx.Bucket([]byte(at.bucket))
		if bucket == nil {
			continue
		}
		if says, err := semver.NewVersion(string(bucket.Get([]byte(at.key)))); err == nil && to.LessThan(*says) {
			places = append(places, at)
		}
	}
	return places
}
