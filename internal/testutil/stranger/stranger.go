// Package stranger looks at a cluster as someone without its keys would.
package stranger

import (
	"bytes"
	"crypto/tls"
	"encoding/base64"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/klauspost/compress/zstd"
)

// Reads reports that a stored object shows one of the secrets: as it is, in base64, or in a zstd frame.
func Reads(object []byte, secrets ...string) bool {
	text := string(object) + decompressed(object)
	return slices.ContainsFunc(secrets, func(secret string) bool {
		whole := len(secret) / 3 * 3 // the rest depends on what follows
		return strings.Contains(text, secret) || strings.Contains(text, base64.StdEncoding.EncodeToString([]byte(secret[:whole])))
	})
}

// decompressed is the content of every zstd frame in an object, wherever it starts.
func decompressed(object []byte) string {
	const magic = "\x28\xb5\x2f\xfd"
	var text strings.Builder
	for {
		start := bytes.Index(object, []byte(magic))
		if start < 0 {
			return text.String()
		}
		if frames, err := zstd.NewReader(bytes.NewReader(object[start:])); err == nil {
			_, _ = io.Copy(&text, frames) // other bytes may follow a frame
			frames.Close()
		}
		object = object[start+len(magic):]
	}
}

// Gets returns the URLs that HOST:PORT serves in plain text, or with TLS to a caller that has at most a
// certificate of another cluster.
func Gets(address string, foreign ...tls.Certificate) (served []string) {
	config := &tls.Config{InsecureSkipVerify: true} // a stranger has no CA to check
	if len(foreign) > 0 {
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &foreign[0], nil }
	}
	client := http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}}
	for _, scheme := range []string{"http://", "https://"} {
		for _, path := range []string{"/", "/metrics", "/v1/status", "/version", "/members"} {
			response, err := client.Get(scheme + address + path)
			if err != nil {
				continue
			}
			if response.Body.Close(); response.StatusCode == http.StatusOK {
				served = append(served, scheme+address+path)
			}
		}
	}
	return served
}
