// Package faultys3 is an in-memory S3 bucket whose requests can fail or hang for
// single clients. It has only what quorate's store uses.
package faultys3

import (
	"bytes"
	"cmp"
	"encoding/xml"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Bucket is an http.Handler for path-style requests. It ignores the bucket's name and
// signatures. The zero value is an empty bucket, and is safe for concurrent use.
type Bucket struct {
	mu      sync.Mutex
	objects map[string]object
	faults  map[string]fault // by client IP address

	uploading sync.Mutex                // taken before mu
	uploads   map[string]map[int][]byte // parts by upload ID and number

	// NoConditions answers 501 to If-None-Match, as Backblaze B2 does.
	NoConditions atomic.Bool
}

type object struct {
	data     []byte
	modified time.Time
}

// Get returns an object's content, whatever faults are set.
func (b *Bucket) Get(key string) ([]byte, bool) {
	o, ok := b.get(key)
	return o.data, ok
}

// Keys returns the sorted keys that have the prefix.
func (b *Bucket) Keys(prefix string) []string {
	return slices.Sorted(maps.Keys(b.below(prefix)))
}

// Save writes the objects below dir, which quorate can then read as a directory store.
func (b *Bucket) Save(dir string) error {
	for key, o := range b.below("") {
		path := filepath.Join(dir, key)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, o.data, 0o644); err != nil {
			return err
		}
	}
	return nil
}

func (b *Bucket) serve(w http.ResponseWriter, r *http.Request, body []byte) {
	_, key, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	switch {
	case r.Method == http.MethodGet && key == "":
		b.list(w, r.URL.Query())
	case r.URL.Query().Has("uploads"), r.URL.Query().Has("uploadId"):
		b.serveUpload(w, r, key, body)
	case r.Method == http.MethodGet, r.Method == http.MethodHead:
		if o, ok := b.get(key); ok {
			http.ServeContent(w, r, "", o.modified, bytes.NewReader(o.data))
		} else {
			refuse(w, http.StatusNotFound, "NoSuchKey")
		}
	case r.Method == http.MethodPut && r.Header.Get("If-None-Match") != "" && b.NoConditions.Load():
		refuse(w, http.StatusNotImplemented, "NotImplemented")
	case r.Method == http.MethodPut:
		if !b.put(key, body, r.Header) {
			refuse(w, http.StatusPreconditionFailed, "PreconditionFailed")
		}
	case r.Method == http.MethodDelete:
		b.mu.Lock()
		defer b.mu.Unlock()
		delete(b.objects, key)
		w.WriteHeader(http.StatusNoContent)
	default:
		refuse(w, http.StatusNotImplemented, "NotImplemented")
	}
}

func (b *Bucket) get(key string) (object, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	o, ok := b.objects[key]
	return o, ok
}

func (b *Bucket) put(key string, data []byte, header http.Header) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if _, exists := b.objects[key]; exists && header.Get("If-None-Match") == "*" {
		return false
	}
	if b.objects == nil {
		b.objects = map[string]object{}
	}
	b.objects[key] = object{data, time.Now()}
	return true
}

func (b *Bucket) below(prefix string) map[string]object {
	b.mu.Lock()
	defer b.mu.Unlock()
	found := maps.Clone(b.objects)
	maps.DeleteFunc(found, func(key string, _ object) bool { return !strings.HasPrefix(key, prefix) })
	return found
}

// list answers with one page.
func (b *Bucket) list(w http.ResponseWriter, q url.Values) {
	type entry struct {
		Key          string
		Size         int
		LastModified time.Time
	}
	var result struct {
		XMLName               xml.Name `xml:"ListBucketResult"`
		Contents              []entry
		CommonPrefixes        []struct{ Prefix string }
		IsTruncated           bool
		NextContinuationToken string `xml:",omitempty"`
	}
	found, after := b.below(q.Get("prefix")), cmp.Or(q.Get("continuation-token"), q.Get("start-after"))
	folders := groupByFolder(found, q.Get("prefix"), q.Get("delimiter"))
	maps.DeleteFunc(found, func(key string, _ object) bool { return key <= after })
	keys := slices.Sorted(maps.Keys(found))
	if limit, _ := strconv.Atoi(q.Get("max-keys")); 0 < limit && limit < len(keys) {
		keys, result.IsTruncated, result.NextContinuationToken = keys[:limit], true, keys[limit-1]
	}
	for _, key := range keys {
		if folders[key] {
			result.CommonPrefixes = append(result.CommonPrefixes, struct{ Prefix string }{key})
			continue
		}
		result.Contents = append(result.Contents, entry{key, len(found[key].data), found[key].modified.UTC()})
	}
	_ = xml.NewEncoder(w).Encode(result) // the client may have gone
}

func refuse(w http.ResponseWriter, status int, code string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%[1]s</Message></Error>", code)
}

// groupByFolder replaces the objects below each folder of the prefix with one entry, and returns the folders.
func groupByFolder(found map[string]object, prefix, delimiter string) map[string]bool {
	folders := map[string]bool{}
	for key := range found {
		if name, _, isBelow := strings.Cut(strings.TrimPrefix(key, prefix), delimiter); isBelow && delimiter != "" {
			folders[prefix+name+delimiter] = true
			delete(found, key)
		}
	}
	for folder := range folders {
		found[folder] = object{}
	}
	return folders
}
