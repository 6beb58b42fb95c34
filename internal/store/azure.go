package store

import (
	"cmp"
	"context"
	"crypto/tls"
	"net/http"
	"os"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"
	"gocloud.dev/blob"
	"gocloud.dev/blob/azureblob"

	"github.com/quorate/quorate/internal/sys/reread"
)

// openAzure lets gocloud.dev check the URL and work out the container's address. Its opener takes
// no transport, so the client is then made again.
func (at location) openAzure(ctx context.Context, t *tally) (Backend, error) {
	b, err := blob.OpenBucket(ctx, at.url(at.query).String())
	if err != nil {
		return nil, err
	}
	defer b.Close()
	var client *container.Client
	b.As(&client)
	transport := transportLike(azureTransport())
	options := new(container.ClientOptions)
	options.PerCallPolicies = []policy.Policy{azureStart{}}
	options.Transport = &http.Client{Transport: metered{transport}}
	if client, err = at.azureClient(client.URL(), options); err != nil {
		return nil, err
	}
	tuned, err := azureblob.OpenBucket(ctx, client, nil)
	return &bucket{blob: tuned, tally: t, absent: azureAbsent, transport: transport}, err
}

// azureClient chooses the credentials as gocloud.dev does.
func (at location) azureClient(address string, options *container.ClientOptions) (*container.Client, error) {
	account, key := os.Getenv("AZURE_STORAGE_ACCOUNT"), os.Getenv("AZURE_STORAGE_KEY")
	connection := cmp.Or(os.Getenv("AZURE_STORAGE_CONNECTION_STRING"), os.Getenv("AZURE_STORAGEBLOB_CONNECTIONSTRING"))
	switch {
	case account != "" && key != "":
		shared, err := container.NewSharedKeyCredential(account, key)
		if err != nil {
			return nil, err
		}
		return container.NewClientWithSharedKeyCredential(address, shared, options)
	case os.Getenv("AZURE_STORAGE_SAS_TOKEN") != "": // it is part of the address
		return container.NewClientWithNoCredential(address, options)
	case connection != "":
		return container.NewClientFromConnectionString(connection, at.bucket, options)
	}
	identity := reread.New("Azure", func() (azcore.TokenCredential, error) { return azidentity.NewDefaultAzureCredential(nil) },
		os.Getenv("AZURE_CLIENT_CERTIFICATE_PATH"), os.Getenv("AZURE_FEDERATED_TOKEN_FILE"))
	if _, err := identity.Get(); err != nil {
		return nil, err
	}
	return container.NewClient(address, azureTokens{identity}, options)
}

// azureTokens follows the files of an identity. The client keeps a token until it is due for renewal.
type azureTokens struct {
	identity *reread.Value[azcore.TokenCredential]
}

func (a azureTokens) GetToken(ctx context.Context, options policy.TokenRequestOptions) (azcore.AccessToken, error) {
	identity, err := a.identity.Get()
	if err != nil {
		return azcore.AccessToken{}, err
	}
	return identity.GetToken(ctx, options)
}

// azureTransport has the settings of the SDK's own transport, which is not exported.
func azureTransport() *http.Transport {
	t := http.DefaultTransport.(*http.Transport).Clone()
	t.HTTP2 = &http.HTTP2Config{SendPingTimeout: 10 * time.Second, PingTimeout: 5 * time.Second}
	t.TLSClientConfig = cmp.Or(t.TLSClientConfig, new(tls.Config))
	t.TLSClientConfig.Renegotiation = tls.RenegotiateFreelyAsClient
	return t
}
