//go:build never

package e2e

// These keep the suites, and what their tests import, in go.mod.
import (
	_ "go.etcd.io/etcd/tests/v3/common"
	_ "go.etcd.io/etcd/tests/v3/e2e"
	_ "go.etcd.io/etcd/tests/v3/framework"
)
