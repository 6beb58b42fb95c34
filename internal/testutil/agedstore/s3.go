package agedstore

import (
	"cmp"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// S3 serves the bucket to path-style S3 requests, each after the latency. It ignores the bucket's
// name and signatures, and takes no multipart uploads.
func (b *Bucket) S3(latency time.Duration) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		time.Sleep(latency)
		switch _, key, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/"); {
		case err != nil:
			refuse(w, http.StatusBadRequest, "IncompleteBody")
		case r.URL.Query().Has("list-type"):
			b.serveList(w, r)
		case r.Method == http.MethodGet, r.Method == http.MethodHead:
			b.serveObject(w, r, key)
		case r.Method == http.MethodPut:
			if b.Write(r.Context(), key, body, r.Header.Get("If-None-Match") == "*") != nil {
				refuse(w, http.StatusPreconditionFailed, "PreconditionFailed")
			}
		case r.Method == http.MethodDelete:
			_ = b.Delete(r.Context(), key) // never fails
			w.WriteHeader(http.StatusNoContent)
		default:
			refuse(w, http.StatusNotImplemented, "NotImplemented")
		}
	})
}

func (b *Bucket) serveObject(w http.ResponseWriter, r *http.Request, key string) {
	b.Add("read", key)
	o, read := b.open(key)
	if read == nil {
		refuse(w, http.StatusNotFound, "NoSuchKey")
		return
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	http.ServeContent(w, r, "", o.ModTime, io.NewSectionReader(readerAt(read), 0, o.Size))
}

type readerAt func(from, to int64) []byte

func (read readerAt) ReadAt(p []byte, offset int64) (int, error) {
	return copy(p, read(offset, offset+int64(len(p)))), nil
}

func (b *Bucket) serveList(w http.ResponseWriter, r *http.Request) {
	type entry struct {
		Key          string
		Size         int64
		LastModified time.Time
	}
	var result struct {
		XMLName               xml.Name `xml:"ListBucketResult"`
		Contents              []entry
		IsTruncated           bool
		NextContinuationToken string `xml:",omitempty"`
	}
	q := r.URL.Query()
	limit, _ := strconv.Atoi(q.Get("max-keys"))
	limit = min(cmp.Or(limit, Page), Page)
	found := must(b.ListFrom(r.Context(), q.Get("prefix"), cmp.Or(q.Get("continuation-token"), q.Get("start-after")), limit+1))
	if len(found) > limit {
		found, result.IsTruncated, result.NextContinuationToken = found[:limit], true, found[limit-1].Key
	}
	for _, o := range found {
		result.Contents = append(result.Contents, entry{o.Key, o.Size, o.ModTime.UTC()})
	}
	_ = xml.NewEncoder(w).Encode(result) // the client may have gone
}

func refuse(w http.ResponseWriter, status int, code string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%[1]s</Message></Error>", code)
}
