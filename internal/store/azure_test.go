package store

import (
	"fmt"
	"strings"
	"testing"
)

func TestAzureAddress(t *testing.T) {
	for _, row := range []struct{ query, environment, want string }{
		{"", "ACCOUNT=a", "https://a.blob.core.windows.net/box"},
		{"storage_account=b", "ACCOUNT=a", "https://b.blob.core.windows.net/box"},
		{"domain=blob.stack.example", "ACCOUNT=a", "https://a.blob.stack.example/box"},
		{"", "ACCOUNT=a DOMAIN=blob.stack.example PROTOCOL=http", "http://a.blob.stack.example/box"},
		{"domain=cdn.example&cdn=true", "ACCOUNT=a", "https://cdn.example/box"},
		{"cdn=false", "ACCOUNT=a IS_CDN=true", "https://a.blob.core.windows.net/box"},
		{"domain=azurite:10000&protocol=http&localemu=true", "ACCOUNT=a", "http://azurite:10000/a/box"},
		{"domain=azurite:10000", "ACCOUNT=a IS_LOCAL_EMULATOR=true", "https://azurite:10000/a/box"},
		{"domain=127.0.0.1:10000&protocol=http", "ACCOUNT=a", "http://127.0.0.1:10000/a/box"},
		{"domain=localhost:10000", "ACCOUNT=a", "https://localhost:10000/a/box"},
		{"", "CONNECTION_STRING=DefaultEndpointsProtocol=http;AccountName=c", "http://c.blob.core.windows.net/box"},
		{"storage_account=a", "ACCOUNT=a SAS_TOKEN=sig=x%2By", "https://a.blob.core.windows.net/box?sig=x%2By"},
		{"storage_account=b", "ACCOUNT=a SAS_TOKEN=sig=x", "AZURE_STORAGE_SAS_TOKEN is set"},
		{"domain=other.example", "ACCOUNT=a SAS_TOKEN=sig=x", "AZURE_STORAGE_SAS_TOKEN is set"},
		{"protocol=http", "ACCOUNT=a SAS_TOKEN=sig=x", "AZURE_STORAGE_SAS_TOKEN is set"},
		{"protocol=ftp", "ACCOUNT=a", "protocol must be"},
		{"", "", "no storage account"},
	} {
		t.Run(row.query+" "+row.environment, func(t *testing.T) {
			setAzureEnvironment(t, row.environment)
			at, err := parse("azblob://box?" + row.query)
			if err != nil {
				t.Fatal(err)
			}
			got, err := at.azureAddress()
			if got != row.want && !strings.HasPrefix(fmt.Sprint(err), row.want) {
				t.Errorf("got %q and %v, want %s", got, err, row.want)
			}
		})
	}
}

// setAzureEnvironment clears Azure's variables, and sets those given without their AZURE_STORAGE_.
func setAzureEnvironment(t *testing.T, settings string) {
	t.Setenv("AZURE_STORAGEBLOB_CONNECTIONSTRING", "")
	for setting := range strings.FieldsSeq("ACCOUNT DOMAIN PROTOCOL IS_CDN IS_LOCAL_EMULATOR CONNECTION_STRING SAS_TOKEN " + settings) {
		name, value, _ := strings.Cut(setting, "=")
		t.Setenv("AZURE_STORAGE_"+name, value)
	}
}
