package store

import (
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/sys/input"
)

const (
	r2Account = "0123456789abcdef0123456789abcdef"
	r2        = "https://" + r2Account + ".r2.cloudflarestorage.com"
)

// refused are addresses as consoles and other programs write them. hunter2 stands for a secret.
var refused = []string{
	"s3:bkt", "s3a://bkt", "arn:aws:s3:::bkt", "arn:aws:s3:::bkt/*", "https://bkt.s3.amazonaws.com", "s3://s3.amazonaws.com/bkt",
	"s3:s3.amazonaws.com/bkt", "bkt.s3.amazonaws.com/", " s3://bkt", "s3://bkt\n", `"s3://bkt"`, "'s3://bkt'", "“s3://bkt”", "s3://bkt?awssdk=v2",
	"s3://bkt?secret_access_key=hunter2&accessKeyId=hunter2", "s3n://bkt/a/b/", "s3:bkt/a/b", "arn:aws-cn:s3:::bkt/a/b/*", "s3://bkt?Prefix=a/b",
	"https://my.bkt.s3.eu-west-1.amazonaws.com/a/b/", "https://s3.eu-west-1.amazonaws.com/my.bkt/a/b", "HTTPS://MY.BKT.S3.EU-WEST-1.AMAZONAWS.COM:443/a/b",
	"https://my.bkt.s3-eu-west-1.amazonaws.com/a/b", "https://s3-eu-west-1.amazonaws.com/my.bkt/a/b", "s3.eu-west-1.amazonaws.com/my.bkt/a/b",
	"http://my.bkt.s3-website-eu-west-1.amazonaws.com/a/b", "http://my.bkt.s3-website.eu-west-1.amazonaws.com/a/b",
	"https://my.bkt.s3.eu-west-1.amazonaws.com/a/b?X-Amz-Credential=hunter2&X-Amz-Signature=hunter2",
	"https://eu-west-1.console.aws.amazon.com/s3/buckets/my.bkt?region=eu-west-1&bucketType=general&prefix=a/b/&showversions=false",
	"https://s3.console.aws.amazon.com/s3/buckets/my.bkt/a/b/?region=eu-west-1&tab=overview", "s3://s3.eu-west-1.amazonaws.com/my.bkt/a/b",
	"s3:s3.eu-west-1.amazonaws.com/my.bkt/a/b", "s3://my.bkt?prefix=a/b&amp;region=eu-west-1", "s3://my.bkt/a/b?REGION=eu-west-1",
	"s3://my.bkt/a/b?aws_region=eu-west-1", "s3://my.bkt/a/b?region=eu-west-1 ", "https://s3-external-1.amazonaws.com/bkt",
	"https://bkt.s3.cn-north-1.amazonaws.com.cn", "https://bkt.s3.dualstack.us-east-2.amazonaws.com", "https://s3-fips.us-gov-west-1.amazonaws.com/bkt",
	"https://bkt.s3-accelerate.amazonaws.com", "https://bkt.s3.amazonaws.com/a%20b+c", "s3://bkt?endpoint=https://bkt.s3.us-east-2.amazonaws.com",
	"s3://bkt?endpoint=s3.us-east-2.amazonaws.com/bkt/", r2 + "/bkt", "s3:" + r2 + "/bkt", "s3://bkt?region=auto&endpoint=" + r2 + "/bkt",
	"https://dash.cloudflare.com/" + r2Account + "/r2/default/buckets/bkt", "https://bkt.s3.us-west-004.backblazeb2.com/a",
	"https://bkt.nyc3.digitaloceanspaces.com", "https://bkt.nyc3.cdn.digitaloceanspaces.com",
	"s3://bkt?region=nyc3&endpoint=https://bkt.nyc3.digitaloceanspaces.com", "s3:https://s3.eu-central-2.wasabisys.com/bkt",
	"https://bkt.fsn1.your-objectstorage.com", "fsn1.your-objectstorage.com/bkt", "https://bkt.us-east-1.linodeobjects.com",
	"https://bkt.s3.fr-par.scw.cloud", "https://minio:9000/bkt/a", "https://ann:hunter2@minio:9000/bkt/a", "minio:9000/bkt/a", "s3:minio:9000/bkt/a",
	"s3://minio:9000/bkt/a", "s3://bkt/a?endpoint=minio:9000", "s3://bkt/a?endpoint_url=https://minio:9000", "s3://bkt/a?s3Url=https://minio:9000",
	"s3:http://localhost:9000/bkt/a", "s3://bkt.localhost:9000/a", "s3://bkt?endpoint=minio&disableSSL=true",
	"s3://bkt?endpoint=s3.example.org&forcePathStyle=true", "s3://bkt?endpoint=https://s3.example.org&force-path-style=true", "gs:bkt:/", "gcs://bkt",
	"https://www.googleapis.com/storage/v1/b/bkt", "https://console.cloud.google.com/storage/browser/bkt;tab=objects?project=p", "gs:bkt:/a/b",
	"gcs:bkt/a/b", "https://storage.googleapis.com/bkt/a/b?X-Goog-Signature=hunter2", "https://bkt.storage.googleapis.com/a/b",
	"gs://storage.googleapis.com/bkt/a/b", "https://storage.cloud.google.com/bkt/a/b",
	"https://console.cloud.google.com/storage/browser/bkt/a/b?pageState=(x)", "azure:box:/a", "az://box/a", "azure://box/a", "abs://box/a",
	"https://acct.blob.core.windows.net/box/a", "https://acct.blob.core.windows.net/box/a?sp=rw&sv=2022-11-02&sig=hunter2%3D",
	"wasbs://box@acct.blob.core.windows.net/a", "abfss://box@acct.dfs.core.windows.net/a", "abs://acct@box/a", "abs://acct:hunter2@box/a",
	"azblob://acct.blob.core.windows.net/box/a", "azure://acct.blob.core.windows.net/box/a", "azblob://box/a?accountName=acct&accountKey=hunter2",
	"https://acct.blob.core.chinacloudapi.cn/box", "http://127.0.0.1:10000/devstoreaccount1/box",
	"DefaultEndpointsProtocol=https;AccountName=acct;AccountKey=hunter2/x==;EndpointSuffix=core.windows.net",
	"BlobEndpoint=https://acct.blob.core.windows.net/;SharedAccessSignature=sv=1&sig=hunter2", "arn:aws:s3:eu-west-1:123456789012:accesspoint/name",
	"s3://arn:aws:s3:eu-west-1:123456789012:accesspoint/name", "arn:aws:s3express:us-east-1:123456789012:bucket/bkt--use1-az4--x-s3",
	"https://bkt--use1-az4--x-s3.s3express-use1-az4.us-east-1.amazonaws.com/", "arn:aws:s3tables:us-east-1:123456789012:bucket/bkt",
	"https://bkt.s3.example.org/etcd", "https://example.org/storage/v1/s3/bkt", "bkt.s3.example.org:9000/etcd", "s3://bkt.s3.example.org:9000/etcd",
	"remote:bkt/a", "AKIA:hunter2", "r2://bkt", "https://minio.example.org", "http://minio:9001/browser/bkt", "https://cloud.digitalocean.com/spaces/bkt",
	"https://portal.azure.com/#view/x", "https://acct.blob.core.windows.net/?sig=hunter2", "https://acct.blob.core.windows.net/box&sig=hunter2",
	"https://AK:123/hunter2@minio/bkt", "s3:https://AK:123/hunter2@minio/bkt", "s3://bkt?endpoint=ann:hunter2@minio:9000",
	"s3://bkt?endpoint=minio/%3Ftoken=hunter2", "gcs://bkt?access_id=hunter2", "backups.example.com/etcd", "s3://AK:123?hunter2@bkt",
	"s3://AK:hunter2@bkt", "s3://AK:123/hunter2@bkt", "s3://storage.googleapis.com/bkt", "s3://NYC3.digitaloceanspaces.com/bkt",
	"gs://bkt.storage.googleapis.com", "s3://bkt?endpoint=https://bkt.s3.wasabisys.com:443",
}

func withoutEndpoint(t *testing.T) {
	t.Setenv("AWS_ENDPOINT_URL", "")
	t.Setenv("AWS_ENDPOINT_URL_S3", "")
}

func TestOtherAddressesAreRefusedAndNotEchoed(t *testing.T) {
	withoutEndpoint(t)
	for _, raw := range refused {
		if IsPath(raw) {
			t.Errorf("%q is taken for a directory", raw)
		}
		refusal := Validate(raw)
		if refusal == nil {
			t.Errorf("%q is accepted", raw)
			continue
		}
		_, err := Open(t.Context(), raw, "c")
		if err == nil || strings.Contains(refusal.Error()+err.Error(), "hunter2") {
			t.Errorf("%q: Validate says %v, and Open %v", raw, refusal, err)
		}
	}
}

// TestLookalikesStillWork: earlier releases could use each of these.
func TestLookalikesStillWork(t *testing.T) {
	withoutEndpoint(t)
	for raw, want := range map[string]string{
		"s3://backups.example.com/etcd":                                              "backups.example.com etcd",
		"s3://s3.example.com/etcd":                                                   "s3.example.com etcd",
		"gs://backups.example.com":                                                   "backups.example.com ",
		"S3://Legacy_Bucket/a ":                                                      "Legacy_Bucket a ",
		"s3://minio?endpoint=https://minio.example.org":                              "minio ",
		"s3://etcd?endpoint=https://proxy.example.org/etcd":                          "etcd ",
		"s3://s3?endpoint=https://s3.wasabisys.com":                                  "s3 ",
		"s3://fsn1?endpoint=https://fsn1.your-objectstorage.com":                     "fsn1 ",
		"s3://bkt.s3.amazonaws.com?endpoint=https://minio:9000":                      "bkt.s3.amazonaws.com ",
		"s3://bkt.s3.amazonaws.com":                                                  "bkt.s3.amazonaws.com ",
		"s3://name-abcdef-s3alias?region=eu-west-1":                                  "name-abcdef-s3alias ",
		"s3://bkt--use1-az4--x-s3":                                                   "bkt--use1-az4--x-s3 ",
		"s3://bkt?endpoint=https://storage.googleapis.com":                           "bkt ",
		"s3://bucket?endpoint=https://bucket.vpce-1.s3.eu-west-1.vpce.amazonaws.com": "bucket ",
	} {
		if at, err := parse(raw); Validate(raw) != nil || at.bucket+" "+at.prefix != want {
			t.Errorf("%s: %+v, %v, %v; want %q", raw, at, err, Validate(raw), want)
		}
	}
}

// TestUnusableAddressStopsNoMember: an earlier release started etcd with such an address, although it stored nothing.
func TestUnusableAddressStopsNoMember(t *testing.T) {
	t.Setenv("AWS_CONFIG_FILE", os.DevNull)
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("an endpoint without a scheme was reached") }))
	defer server.Close()
	raw := "s3://bkt?anonymous=true&disable_https=true&endpoint=localhost" + server.URL[strings.LastIndex(server.URL, ":"):]
	at, _ := parse(raw)
	unchecked, err := at.openS3(t.Context(), newTally())
	if err != nil {
		t.Fatal(err)
	}
	defer unchecked.Close()
	if _, err := unchecked.Size(t.Context(), "k"); err == nil {
		t.Error("the address is refused although it works")
	}
	if _, err := Open(t.Context(), raw, "c"); err == nil || !input.IsUnavailable(Validate(raw)) {
		t.Errorf("Open says %v, and Validate %v", err, Validate(raw))
	}
	s, err := OpenEventually(t.Context(), raw, "c")
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := s.Unopened(t.Context()); err == nil || !strings.Contains(err.Error(), "endpoint must begin with") {
		t.Errorf("status would say %v", err)
	}
}

// TestBackblazeIsOnlyASecondStore: whoever corrects the address must not expect it to work as --store.
func TestBackblazeIsOnlyASecondStore(t *testing.T) {
	withoutEndpoint(t)
	const host = "s3.us-west-004.backblazeb2.com"
	for raw, isB2 := range map[string]bool{"b2:bkt/a": true, "b2://bkt": true, "https://bkt." + host: true, "s3://" + host + "/bkt": true,
		"s3://bkt?endpoint=" + host: true, "https://bkt.s3.wasabisys.com": false} {
		if err := Validate(raw); err == nil || strings.Contains(err.Error(), "only be the second store") != isB2 {
			t.Errorf("%s: %v", raw, err)
		}
	}
	if err := Validate("s3://bkt?endpoint=https://" + host); err != nil {
		t.Errorf("as a second store: %v", err)
	}
}
