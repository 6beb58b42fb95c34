//go:build integration

package minio

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
)

// AtAnyTime returns an endpoint for a client whose clock a test steps far. It signs each request anew.
func (s *Server) AtAnyTime() string {
	target, err := url.Parse(s.Endpoint)
	if err != nil {
		s.t.Fatal(err)
	}
	signer := v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })
	proxy := httptest.NewServer(&httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(target)
			// Signing fails only without a hash of the payload, and then the server refuses the request.
			_ = signer.SignHTTP(r.Out.Context(), aws.Credentials{AccessKeyID: user, SecretAccessKey: password}, r.Out,
				r.In.Header.Get("X-Amz-Content-Sha256"), "s3", "us-east-1", time.Now())
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) },
	})
	s.t.Cleanup(proxy.Close)
	return proxy.URL
}
