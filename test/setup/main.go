//go:build integration

// Setup installs everything that the integration tests run, so that no test
// downloads or compiles a dependency while other tests are running.
package main

import (
	"context"
	"fmt"
	"os"

	"github.com/quorate/quorate/internal/testutil/apt"
	"github.com/quorate/quorate/internal/testutil/debian"
	"github.com/quorate/quorate/internal/testutil/etcdbin"
	"github.com/quorate/quorate/internal/testutil/kubebin"
	"github.com/quorate/quorate/internal/testutil/pyvenv"
	"github.com/quorate/quorate/internal/testutil/quoratebin"
)

func main() {
	if os.Geteuid() != 0 {
		fmt.Fprintln(os.Stderr, "setup: the integration tests need root for apt, mounts and network namespaces; `make test` runs as any user")
		os.Exit(1)
	}
	for _, step := range []struct {
		name    string
		install func(context.Context) error
	}{
		{"Debian packages", apt.InstallAll},
		{"lintian and man", func(ctx context.Context) error { return apt.Install(ctx, "lintian", "man-db") }},
		{"Prometheus", apt.UnpackPrometheus},
		{"a Debian root for the hosts", func(ctx context.Context) error { _, err := debian.Base(ctx); return err }},
		{"Kubernetes", kubebin.Install},
		{"Python programs", pyvenv.InstallAll},
		{"etcd releases (the first build takes several minutes)", etcdbin.InstallAll},
		{"quorate releases", quoratebin.InstallReleases},
	} {
		fmt.Println("setup:", step.name)
		if err := step.install(context.Background()); err != nil {
			fmt.Fprintln(os.Stderr, "setup:", err)
			os.Exit(1)
		}
	}
}
