package doctor

import (
	"fmt"
	"slices"
	"strings"
)

// Node is what the agent's own checks say of this node. Each error names its remedy.
type Node struct {
	User  string // whom the checks ran as
	Files error  // the first file that the user cannot use
	// Start is why the agent would refuse to start or to serve here, or does so now.
	Start error
	// Backups is why the store's backups cannot be read; Copy is the second store, if there is one.
	Backups error
	Copy    *Store
	Copied  Copy
}

func unless(err error, c Check, measured string) Check {
	if err != nil {
		c.Verdict, c.Measured, c.Say = NoGo, measured, strings.ReplaceAll(err.Error(), "\n", "; ")
	}
	return c
}

// quota judges the database's file, as etcd does.
func quota(d Disk) []Check {
	if d.Quota == 0 || d.DB < d.Quota && !d.NoSpace {
		return nil
	}
	return []Check{{"quota", NoGo, fmt.Sprintf("the database uses %s of its %s quota", bytes(d.DB), bytes(d.Quota)),
		"etcd refuses writes: raise --quota-backend-bytes in etcd-flags on every node and run `quorate roll`, or delete keys"}}
}

// FirstCause returns the first check that is a no-go. Later ones often follow from it.
func FirstCause(all []Check) *Check {
	if i := slices.IndexFunc(all, func(c Check) bool { return c.Verdict == NoGo }); i >= 0 {
		return &all[i]
	}
	return nil
}
