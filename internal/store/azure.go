package store

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"
	"gocloud.dev/blob/azureblob"

	"github.com/quorate/quorate/internal/sys/reread"
)

const azureDomain = "blob.core.windows.net"

func (at location) openAzure(ctx context.Context, t *tally) (Backend, error) {
	address, err := at.azureAddress()
	if err != nil {
		return nil, err
	}
	transport := transportLike(azureTransport())
	options := new(container.ClientOptions)
	options.PerCallPolicies = []policy.Policy{azureStart{}}
	options.Transport = &http.Client{Transport: metered{transport}}
	client, err := at.azureClient(address, options)
	if err != nil {
		return nil, err
	}
	tuned, err := azureblob.OpenBucket(ctx, client, nil)
	return &bucket{blob: tuned, tally: t, absent: azureAbsent, transport: transport}, err
}

// azureAddress returns the container's URL. gocloud.dev's own function refuses private clouds,
// and emulators on other hosts.
func (at location) azureAddress() (string, error) {
	env := azureblob.NewDefaultServiceURLOptions()
	account := cmp.Or(at.query.Get("storage_account"), env.AccountName)
	protocol := cmp.Or(at.query.Get("protocol"), env.Protocol, "https")
	domain := cmp.Or(at.query.Get("domain"), env.StorageDomain, azureDomain)
	isOn := func(key string, inEnv bool) bool { return at.flag(key) || inEnv && !at.query.Has(key) }
	isLoopback := strings.HasPrefix(domain, "127.0.0.1") || strings.HasPrefix(domain, "localhost")
	service := protocol + "://" + account + "." + domain
	ofToken := cmp.Or(env.Protocol, "https") + "://" + env.AccountName + "." + cmp.Or(env.StorageDomain, azureDomain)
	switch {
	case account == "":
		return "", errors.New("no storage account")
	case protocol != "https" && protocol != "http":
		return "", errors.New("protocol must be https or http")
	case env.SASToken != "" && !strings.EqualFold(service, ofToken):
		return "", errors.New("AZURE_STORAGE_SAS_TOKEN is set, so the account, domain and protocol must be those of the environment")
	case isLoopback || isOn("localemu", env.IsLocalEmulator):
		service = protocol + "://" + domain + "/" + account
	case isOn("cdn", env.IsCDN):
		service = protocol + "://" + domain
	}
	return url.JoinPath(strings.TrimSuffix(service+"?"+env.SASToken, "?"), at.bucket)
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
