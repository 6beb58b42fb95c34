package store

import (
	"context"
	"net/http"
	"net/url"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
)

// azureStart adds startFrom to the first request of a listing whose context is from withAzureStart.
// The SDK has an option for it, but does not send it (azblob v1.8.0).
type azureStart struct{}

func withAzureStart(ctx context.Context, key string) context.Context {
	return context.WithValue(ctx, azureStart{}, azureEscaper.Replace(key))
}

var azureEscaper = strings.NewReplacer(`\`, "__0x5c__", `"`, "__0x22__", "#", "__0x23__", "%", "__0x25__", "?", "__0x3f__")

func (azureStart) Do(request *policy.Request) (*http.Response, error) {
	raw := request.Raw()
	if key, ok := raw.Context().Value(azureStart{}).(string); ok && !raw.URL.Query().Has("marker") {
		raw.URL.RawQuery += "&startFrom=" + strings.ReplaceAll(url.QueryEscape(key), "+", "%20")
	}
	return request.Next()
}
