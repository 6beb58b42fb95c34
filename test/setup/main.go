//go:build integration

// Setup installs everything that the integration tests run, so that no test
// downloads or compiles a dependency while other tests are running.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"

	"github.com/quorate/quorate/internal/testutil/apt"
	"github.com/quorate/quorate/internal/testutil/azurite"
	"github.com/quorate/quorate/internal/testutil/debian"
	"github.com/quorate/quorate/internal/testutil/etcdbin"
	"github.com/quorate/quorate/internal/testutil/kubebin"
	"github.com/quorate/quorate/internal/testutil/minio"
	"github.com/quorate/quorate/internal/testutil/pyvenv"
	"github.com/quorate/quorate/internal/testutil/quoratebin"
	"github.com/quorate/quorate/internal/testutil/seaweedfs"
)

type step struct {
	name    string
	install func(context.Context) error
}

func main() {
	onlyGate := flag.Bool("gate", false, "install only what the gate's tests need")
	flag.Parse()
	if os.Geteuid() != 0 {
		fmt.Fprintln(os.Stderr, "setup: the integration tests need root for apt, mounts and network namespaces; `make test` runs as any user")
		os.Exit(1)
	}
	steps := []step{
		{"Debian packages", apt.InstallAll},
		{"a Debian root for the hosts", func(ctx context.Context) error { _, err := debian.Base(ctx); return err }},
		{"Kubernetes", kubebin.Install},
		{"Prometheus", apt.UnpackPrometheus},
		{"Python programs", pyvenv.InstallAll},
		{"etcd releases (the first build takes several minutes)", etcdbin.InstallAll},
		{"the newest quorate release", installNewestRelease},
	}
	if !*onlyGate {
		steps = append(steps,
			step{"lintian and man", func(ctx context.Context) error { return apt.Install(ctx, "lintian", "man-db") }},
			step{"MinIO", func(ctx context.Context) error { _, err := minio.Install(ctx); return err }},
			step{"MinIO's client", func(ctx context.Context) error { _, err := minio.InstallClient(ctx); return err }},
			step{"SeaweedFS", installSeaweedFS},
			step{"Azurite", installAzurite})
	}
	code := 0
	for _, step := range steps { // after a failure, the tests that do not need that step can still run
		fmt.Println("setup:", step.name)
		if err := step.install(context.Background()); err != nil {
			fmt.Fprintln(os.Stderr, "setup:", err)
			code = 1
		}
	}
	os.Exit(code)
}

func installNewestRelease(context.Context) error {
	all := quoratebin.Releases()
	_, err := quoratebin.Released(all[len(all)-1])
	return err
}

func installSeaweedFS(ctx context.Context) error {
	_, good := seaweedfs.Install(ctx, seaweedfs.Good)
	_, racy := seaweedfs.Install(ctx, seaweedfs.Racy)
	return errors.Join(good, racy)
}

func installAzurite(ctx context.Context) error {
	if _, err := exec.LookPath("npm"); err != nil {
		if err := apt.Install(ctx, "npm"); err != nil {
			return err
		}
	}
	_, err := azurite.Install(ctx)
	return err
}
