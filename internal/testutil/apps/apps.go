//go:build integration && long

// Package apps installs the applications that `make long` runs as etcd's clients.
// Each function installs once for this user, and then only returns the path.
package apps

import (
	"context"
	"errors"
	"path/filepath"

	"github.com/quorate/quorate/internal/testutil/apt"
	"github.com/quorate/quorate/internal/testutil/kubebin"
	"github.com/quorate/quorate/internal/testutil/pyvenv"
)

// KubeAPIServer returns the path of conda-forge's kube-apiserver.
func KubeAPIServer(ctx context.Context) (string, error) {
	if err := kubebin.Install(ctx); err != nil {
		return "", err
	}
	dir, err := kubebin.Dir()
	return filepath.Join(dir, "conda/bin/kube-apiserver"), err
}

// Patroni returns the directory of the programs of Patroni's virtual environment. It uses
// Debian's Python, which the user postgres can run.
func Patroni(ctx context.Context) (string, error) {
	return pyvenv.InstallFor(ctx, "/usr/bin/python3", "long/patroni")
}

// PostgreSQL returns the directory of the programs of Debian's PostgreSQL. It needs root.
func PostgreSQL(ctx context.Context) (string, error) {
	if err := apt.Install(ctx, "postgresql"); err != nil {
		return "", err
	}
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/postgres")
	if len(found) == 0 {
		return "", errors.New("the package postgresql left no server below /usr/lib/postgresql")
	}
	return filepath.Dir(found[len(found)-1]), nil
}
