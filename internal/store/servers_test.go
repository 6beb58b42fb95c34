//go:build integration && long

package store_test

import (
	"encoding/base64"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob"
	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testutil/process"
	"github.com/quorate/quorate/internal/testutil/storetest"
)

// TestSeaweedFS runs the suite on a real S3-compatible server. It needs micromamba.
func TestSeaweedFS(t *testing.T) {
	url := seaweedFS(t, "4.18")
	t.Run("probe", func(t *testing.T) { wantProbe(t, fresh(t, url), nil) })
	storetest.Except{Folders: true, Backslash: true}.Run(t, func(t *testing.T) *store.Store { return fresh(t, url) })
}

// TestRacySeaweedFS: this version refuses a second create, but accepts simultaneous ones.
func TestRacySeaweedFS(t *testing.T) {
	wantProbe(t, fresh(t, seaweedFS(t, "4.09")), ledger.ErrUnconditional)
}

// seaweedFS starts a server of that version, and returns the URL of an empty bucket.
func seaweedFS(t *testing.T, version string) string {
	home := install(t, "seaweedfs-"+version, func(dir string) *exec.Cmd {
		return exec.Command("micromamba", "create", "--quiet", "--yes", "--prefix", dir, "--channel", "conda-forge", "seaweedfs="+version)
	})
	t.Setenv("AWS_ACCESS_KEY_ID", "test") // the server takes these as its only user
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	t.Setenv("AWS_CONFIG_FILE", os.DevNull)
	host, _, _ := net.SplitHostPort(process.FreeAddr(t)) // this process's own, so the default ports are free
	process.Start(t, filepath.Join(home, "bin", "weed"), "server", "-dir="+t.TempDir(), "-ip="+host, "-ip.bind="+host, "-master.telemetry=false",
		"-master.volumeSizeLimitMB=64", "-volume.max=32", "-s3", "-s3.ip.bind="+host, "-s3.port.iceberg=0")
	endpoint := "http://" + host + ":8333"
	client := s3.New(s3.Options{Region: "us-east-1", BaseEndpoint: &endpoint, UsePathStyle: true,
		Credentials: credentials.NewStaticCredentialsProvider("test", "secret", "")})
	await(t, func() error {
		_, err := client.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: aws.String("suite")})
		return err
	})
	url := "s3://suite?prefix=a/b&endpoint=" + endpoint
	for range 10 { // one of a new server's first writes can stall for more than ten seconds
		await(t, func() error { return fresh(t, url).Create(t.Context(), "key", []byte("x")) })
	}
	return url
}

// TestAzurite runs the suite on Microsoft's emulator of Azure Blob Storage. It needs npm.
func TestAzurite(t *testing.T) {
	home := install(t, "azurite-3.35.0", func(dir string) *exec.Cmd {
		return exec.Command("npm", "install", "--prefix", dir, "--ignore-scripts", "--no-audit", "--no-fund", "azurite@3.35.0")
	})
	// gocloud.dev reads the key once in a process, so it must be that of the stub server's tests.
	key := base64.StdEncoding.EncodeToString([]byte("hunter2"))
	t.Setenv("AZURITE_ACCOUNTS", "account:"+key)
	t.Setenv("AZURE_STORAGE_ACCOUNT", "account")
	t.Setenv("AZURE_STORAGE_KEY", key)
	addr := process.FreeAddr(t)
	host, port, _ := net.SplitHostPort(addr)
	process.Start(t, filepath.Join(home, "node_modules", ".bin", "azurite-blob"), "--blobHost", host, "--blobPort", port, "--location", t.TempDir(),
		"--disableTelemetry", "--skipApiVersionCheck", "--silent")
	credential, err := azblob.NewSharedKeyCredential("account", key)
	if err != nil {
		t.Fatal(err)
	}
	client, err := azblob.NewClientWithSharedKeyCredential("http://"+addr+"/account", credential, nil)
	if err != nil {
		t.Fatal(err)
	}
	await(t, func() error {
		_, err := client.CreateContainer(t.Context(), "suite", nil)
		return err
	})
	storetest.Except{Seek: true}.Run(t, func(t *testing.T) *store.Store {
		return fresh(t, "azblob://suite?prefix=a/b&protocol=http&localemu=true&domain="+addr)
	})
}

// install runs a command that fills a directory of the cache, unless it has done so before.
func install(t *testing.T, name string, command func(dir string) *exec.Cmd) string {
	t.Helper()
	cache := os.Getenv("QUORATE_CACHE")
	if cache == "" {
		user, err := os.UserCacheDir()
		if err != nil {
			t.Fatal(err)
		}
		cache = filepath.Join(user, "quorate")
	}
	dir := filepath.Join(cache, name)
	done := filepath.Join(dir, "installed")
	if _, err := os.Stat(done); err == nil {
		return dir
	}
	if out, err := command(dir).CombinedOutput(); err != nil {
		t.Fatalf("installing %s: %v\n%s", name, err, out)
	}
	if err := os.WriteFile(done, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	return dir
}

// await repeats a request until the server that is starting grants it.
func await(t *testing.T, request func() error) {
	t.Helper()
	for deadline := time.Now().Add(5 * time.Minute); ; time.Sleep(200 * time.Millisecond) {
		err := request()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatal(err)
		}
	}
}
