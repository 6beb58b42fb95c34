package store

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"regexp"
	"strings"
)

// This file refuses addresses that parse, but cannot work.

// forms ends the refusal of an address in another form. The refusal never quotes it: any part may be a secret.
const forms = "want file:///dir, s3://bucket, gs://bucket or azblob://container; see `quorate manual object-stores#set-up-a-store`"

// serviceHost matches the host of a provider's storage service. Its group is the labels in front of that.
var serviceHost = regexp.MustCompile(`(?i)^(?:(.+)\.)?(?:` + strings.Join([]string{
	`s3(?:-fips|-accelerate|-website)?(?:\.dualstack)?(?:[.-](?:[a-z]{2}(?:-[a-z]+)+-\d+|external-1))?\.amazonaws\.com(?:\.cn)?`,
	`storage\.(?:googleapis|cloud\.google)\.com`,
	`[a-z0-9]{3,24}\.(?:blob|dfs)\.core\.(?:windows\.net|chinacloudapi\.cn|usgovcloudapi\.net)`,
	`[0-9a-f]{32}(?:\.eu|\.fedramp)?\.r2\.cloudflarestorage\.com`,
	`s3\.[a-z0-9-]+\.backblazeb2\.com`,
	`[a-z]{3}\d(?:\.cdn)?\.digitaloceanspaces\.com`,
	`s3(?:\.[a-z0-9-]+)?\.wasabisys\.com`,
	`[a-z]{3}\d\.your-objectstorage\.com`,
	`[a-z]{2}-[a-z]+-\d+\.linodeobjects\.com`,
	`s3\.[a-z]{2}-[a-z]{3}\.scw\.cloud`,
}, "|") + `)(?::443)?$`)

// backblaze matches an address of Backblaze B2, as its console and other programs write it.
var backblaze = regexp.MustCompile(`(?i)^b2:|\.backblazeb2\.com`)

// isService reports that host is a provider's storage service, with no bucket in front.
func isService(host string) bool {
	m := serviceHost.FindStringSubmatch(host)
	return m != nil && m[1] == ""
}

// unusable says why no request to this location can succeed, or returns nil.
func (at location) unusable() error {
	endpoint := at.query.Get("endpoint")
	// S3 allows a bucket's name to look like a host's, and another server allows any name.
	mayBeBucket := at.scheme == "s3" && (!isService(at.bucket) || at.elsewhere())
	// A server that is no provider's may well have the bucket's name in its host or path.
	bare, repeats := withoutBucket(endpoint, at.bucket)
	switch region := at.query.Get("region"); {
	case at.scheme == "mem":
	case serviceHost.MatchString(at.bucket) && !mayBeBucket:
		return fmt.Errorf("%s: a provider's host name is in the place of the bucket: %s", at.scheme, forms)
	case endpoint != "" && !strings.Contains(endpoint, "://"):
		return errors.New("s3: endpoint must begin with https:// or http://")
	case repeats && isService(bare.Host) && bare.Path == "":
		return errors.New("s3: endpoint must not include the bucket")
	case region != strings.TrimSpace(region) && !at.elsewhere():
		return errors.New("s3: region has a space")
	}
	return nil
}

// elsewhere reports that the URL or the environment names an S3 endpoint.
func (at location) elsewhere() bool {
	return at.query.Get("endpoint") != "" || os.Getenv("AWS_ENDPOINT_URL") != "" || os.Getenv("AWS_ENDPOINT_URL_S3") != ""
}

// withoutBucket removes the bucket from the end of an endpoint's path, or from the start of its host.
func withoutBucket(endpoint, bucket string) (_ *url.URL, removed bool) {
	u, err := url.Parse(endpoint)
	if err != nil {
		return nil, false
	}
	if u.Path, removed = strings.CutSuffix(strings.TrimRight(u.Path, "/"), "/"+bucket); !removed {
		u.Host, removed = strings.CutPrefix(u.Host, bucket+".")
	}
	return u, removed
}
