//go:build integration

// Package azurite installs Microsoft's emulator of Azure Blob Storage from npm, and runs it on loopback.
package azurite

import (
	"context"
	"encoding/base64"
	"net"
	"testing"

	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob"

	"github.com/quorate/quorate/internal/testutil/install"
	"github.com/quorate/quorate/internal/testutil/process"
)

const version = "3.35.0"

// Install returns the server's program. It downloads it into the cache directory, unless it is there.
func Install(ctx context.Context) (program string, err error) {
	return install.NPM(ctx, "azurite-server-"+version, "azurite@"+version, "azurite-blob")
}

// Start runs a server until the test ends, and returns the URL of an empty prefix. It sets the
// credentials in the environment.
func Start(t testing.TB) (url string) {
	t.Helper()
	program, err := Install(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	key := base64.StdEncoding.EncodeToString([]byte("hunter2"))
	t.Setenv("AZURITE_ACCOUNTS", "account:"+key)
	t.Setenv("AZURE_STORAGE_ACCOUNT", "account")
	t.Setenv("AZURE_STORAGE_KEY", key)
	addr := process.FreeAddr(t)
	host, port, _ := net.SplitHostPort(addr)
	process.Start(t, program, "--blobHost", host, "--blobPort", port, "--location", t.TempDir(), "--disableTelemetry", "--skipApiVersionCheck", "--silent")
	credential, err := azblob.NewSharedKeyCredential("account", key)
	if err != nil {
		t.Fatal(err)
	}
	client, err := azblob.NewClientWithSharedKeyCredential("http://"+addr+"/account", credential, nil)
	if err != nil {
		t.Fatal(err)
	}
	process.Await(t, "Azurite", func() error {
		_, err := client.CreateContainer(t.Context(), "suite", nil)
		return err
	})
	return "azblob://suite?prefix=a/b&protocol=http&localemu=true&domain=" + addr
}
