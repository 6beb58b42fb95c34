//go:build integration

package kubeadm

import "testing"

func TestUndeleteMistakes(t *testing.T) {
	onNode(t, func(n *node) {
		n.startBackedUp()
		n.step("watchers", watchersSeeEverything)
	})
}
