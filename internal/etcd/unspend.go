package etcd

import (
	"slices"

	"github.com/quorate/quorate/internal/sys/failure"
)

// Unspend takes MarkSpent back. Only for an etcd that has ended by itself
// before it wrote a log: it has voted for nobody.
func Unspend(dir, identity string) (err error) {
	defer failure.During(&err, "marking member identity "+identity+" as unused")
	var spent []string
	if _, err := readJSON(SpentPath(dir), &spent); err != nil {
		return err
	}
	return ReplaceSpent(dir, slices.DeleteFunc(spent, func(s string) bool { return s == identity }))
}
