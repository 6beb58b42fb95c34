// Package googleauth finds Google's application default credentials.
package googleauth

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"cloud.google.com/go/compute/metadata"
	"gocloud.dev/gcp"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/google"
)

const metadataLimit = 3 * time.Second

// Find is the library's lookup, and can be repeated. The library looks for a metadata server once in
// a process, which fails in the first seconds of a GKE pod. Tokens are refreshed with ctx.
func Find(ctx context.Context, universe string) (*google.Credentials, error) {
	found, err := gcp.DefaultCredentialsWithParams(ctx, google.CredentialsParams{UniverseDomain: universe})
	// Only a lookup that has found no file comes to the metadata server. A bad file must not lead to another identity.
	if err == nil || !strings.Contains(err.Error(), "could not find default credentials") {
		return found, err
	}
	if tokens, answers := fromMetadata(ctx); answers {
		return &google.Credentials{TokenSource: tokens, UniverseDomainProvider: func() (string, error) { return universe, nil }}, nil
	}
	return nil, err
}

func fromMetadata(ctx context.Context) (tokens oauth2.TokenSource, answers bool) {
	source := metadataTokens{ctx}
	first, err := source.Token()
	return oauth2.ReuseTokenSourceWithExpiry(first, source, time.Minute), err == nil
}

type metadataTokens struct{ ctx context.Context }

func (m metadataTokens) Token() (*oauth2.Token, error) {
	ctx, cancel := context.WithTimeout(m.ctx, metadataLimit)
	defer cancel()
	var token oauth2.Token
	text, err := metadata.GetWithContext(ctx, "instance/service-accounts/default/token")
	if err == nil {
		err = json.Unmarshal([]byte(text), &token)
	}
	if err != nil || token.AccessToken == "" {
		return nil, fmt.Errorf("getting a token from the metadata server: %w", cmp.Or(err, errors.New("the response has none")))
	}
	token.Expiry = time.Now().Add(time.Duration(token.ExpiresIn) * time.Second)
	return &token, nil
}
