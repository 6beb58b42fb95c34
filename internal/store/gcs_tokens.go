package store

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/google"

	"github.com/quorate/quorate/internal/sys/googleauth"
	"github.com/quorate/quorate/internal/sys/reread"
)

// gcsCredentials returns the application default credentials, which follow their file, and their
// universe domain. If there are none, the store still opens, and each request says why it fails.
func gcsCredentials(ctx context.Context, universe string) (oauth2.TokenSource, string) {
	ctx = context.WithoutCancel(ctx) // tokens are refreshed with it
	given := universe
	home, _ := os.UserHomeDir()
	credentials := reread.New("Google", func() (*google.Credentials, error) { return googleauth.Find(ctx, given) },
		os.Getenv("GOOGLE_APPLICATION_CREDENTIALS"), filepath.Join(home, ".config", "gcloud", "application_default_credentials.json"))
	if found, err := credentials.Get(); err == nil {
		if own, err := found.GetUniverseDomain(); err == nil {
			universe = own
		}
	}
	return gcsTokens{credentials}, universe
}

type gcsTokens struct {
	credentials *reread.Value[*google.Credentials]
}

func (g gcsTokens) Token() (*oauth2.Token, error) {
	found, err := g.credentials.Get()
	if err != nil {
		return nil, fmt.Errorf("loading Google credentials: %w", err)
	}
	return found.TokenSource.Token()
}
