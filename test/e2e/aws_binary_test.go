//go:build integration

package e2e

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// An update must leave the earlier binary to replacements and to a rollback.
func TestDeployUploadsTheBinary(t *testing.T) {
	frontedMoto(t, unlinted)
	const bucket = "quorate-binaries-123456789012-us-east-1"
	fits, other := "m6i.large", "t4g.medium"
	if runtime.GOARCH == "arm64" {
		fits, other = other, fits
	}
	first, err := os.ReadFile("/bin/true") // a small executable
	must(t, err)
	versions, file := [][]byte{first, append(bytes.Clone(first), 0)}, filepath.Join(t.TempDir(), "quorate")
	key := func(content []byte) string { return fmt.Sprintf("quorate-%x", sha256.Sum256(content)) }
	network := defaultVPC(t)
	deploy := func(code int, more ...string) string {
		out, errOut := runAWS(t, code, append(append([]string{"deploy", "--yes", "--stack", "alpha", "--instance-type", fits, "--binary", file}, network...), more...)...)
		return out + errOut
	}
	wantAll(t, deploy(2), "binary: "+file+": no such file")
	must(t, os.WriteFile(file, first, 0o600))
	wantAll(t, deploy(2, "--instance-type", other), "but "+other+" is")
	wantAll(t, deploy(2, "--binary-sha256", zeroes), "cannot be used with")
	wantAll(t, deploy(0, "--dry-run"), "s3://"+bucket+"/"+key(first))
	wantAll(t, deploy(1, "--binary-bucket", "missing"), "uploading s3://missing/")
	wantAll(t, deploy(0), "a new stack", ": uploaded s3://"+bucket+"/"+key(first))
	wantAll(t, deploy(0), "no changes", "already uploaded")
	must(t, os.WriteFile(file, versions[1], 0o600))
	wantAll(t, deploy(0), "changes to stack", ": uploaded s3://"+bucket+"/"+key(versions[1]))

	cfg, err := config.LoadDefaultConfig(t.Context())
	must(t, err)
	client := s3.NewFromConfig(cfg, func(o *s3.Options) { o.UsePathStyle = true })
	for _, want := range versions {
		object, err := client.GetObject(t.Context(), &s3.GetObjectInput{Bucket: aws.String(bucket), Key: aws.String(key(want))})
		must(t, err)
		got, err := io.ReadAll(object.Body)
		object.Body.Close()
		if err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s has %d other bytes: %v", key(want), len(got), err)
		}
	}
}
