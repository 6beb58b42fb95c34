// Package kms opens an age identity that a cloud's key service has encrypted,
// so that no disk holds it in the clear:
//
//	awskms://alias/NAME?region=eu-central-1            (aws kms encrypt)
//	gcpkms://projects/P/locations/L/keyRings/R/cryptoKeys/K
//	azurekeyvault://VAULT.vault.azure.net/keys/NAME
//
// The file holds the service's own ciphertext, as its command line tool writes
// it. Credentials are the environment's, as for the store.
package kms

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"gocloud.dev/secrets"
	_ "gocloud.dev/secrets/awskms"        // by their schemes
	_ "gocloud.dev/secrets/azurekeyvault" // likewise
	"gocloud.dev/secrets/gcpkms"

	"github.com/quorate/quorate/internal/sys/googleauth"
)

var schemes = []string{"awskms", "gcpkms", "azurekeyvault"}

// Validate says whether the URL names a key, without asking any service.
func Validate(rawURL string) error {
	u, err := url.Parse(rawURL)
	switch {
	case err != nil: // its text would repeat the URL
		return fmt.Errorf("want a URL, %s://…", strings.Join(schemes, "://…, "))
	case !slices.Contains(schemes, u.Scheme):
		return fmt.Errorf("scheme %q: want one of %s", u.Scheme, strings.Join(schemes, ", "))
	case u.Host+u.Path == "":
		return fmt.Errorf("no key given: want %s://…/KEY", u.Scheme)
	}
	return nil
}

// Unwrap returns what decrypts with that key, asking the service each time. The
// caller's context limits it.
func Unwrap(rawURL string) func(context.Context, []byte) ([]byte, error) {
	return func(ctx context.Context, ciphertext []byte) ([]byte, error) {
		keeper, done, err := open(ctx, rawURL)
		if err != nil {
			return nil, fmt.Errorf("opening the key service: %w", err)
		}
		defer done()
		defer keeper.Close()
		text, err := keeper.Decrypt(ctx, ciphertext)
		if err != nil {
			return nil, fmt.Errorf("decrypting with the key service: %w", err)
		}
		return text, nil
	}
}

// open reads the credentials each time, which gocloud.dev's own opener for Google does not.
// The caller closes the keeper and then calls done.
func open(ctx context.Context, rawURL string) (_ *secrets.Keeper, done func(), err error) {
	u, err := url.Parse(rawURL)
	if err != nil || u.Scheme != gcpkms.Scheme {
		keeper, err := secrets.OpenKeeper(ctx, rawURL)
		return keeper, func() {}, err
	}
	credentials, err := googleauth.Find(ctx, "")
	if err != nil {
		return nil, nil, err
	}
	client, done, err := gcpkms.Dial(ctx, credentials.TokenSource)
	if err != nil {
		return nil, nil, err
	}
	keeper, err := (&gcpkms.URLOpener{Client: client}).OpenKeeperURL(ctx, u)
	if err != nil {
		done()
	}
	return keeper, done, err
}
