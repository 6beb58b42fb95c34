package faultys3

import (
	"crypto/rand"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
)

// serveUpload begins, continues, completes or aborts a multipart upload. The object gets every part
// that has arrived.
func (b *Bucket) serveUpload(w http.ResponseWriter, r *http.Request, key string, body []byte) {
	b.uploading.Lock()
	defer b.uploading.Unlock()
	query := r.URL.Query()
	id := query.Get("uploadId")
	switch parts := b.uploads[id]; {
	case query.Has("uploads"):
		if b.uploads == nil {
			b.uploads = map[string]map[int][]byte{}
		}
		id = rand.Text()
		b.uploads[id] = map[int][]byte{}
		fmt.Fprintf(w, "<InitiateMultipartUploadResult><UploadId>%s</UploadId></InitiateMultipartUploadResult>", id)
	case parts == nil:
		refuse(w, http.StatusNotFound, "NoSuchUpload")
	case r.Method == http.MethodPut:
		number, _ := strconv.Atoi(query.Get("partNumber"))
		parts[number] = body
		w.Header().Set("ETag", strconv.Itoa(number))
	case r.Method == http.MethodPost:
		delete(b.uploads, id)
		var data []byte
		for _, number := range slices.Sorted(maps.Keys(parts)) {
			data = append(data, parts[number]...)
		}
		if b.put(key, data, r.Header) {
			fmt.Fprint(w, "<CompleteMultipartUploadResult></CompleteMultipartUploadResult>")
		} else {
			refuse(w, http.StatusPreconditionFailed, "PreconditionFailed")
		}
	default:
		delete(b.uploads, id)
		w.WriteHeader(http.StatusNoContent)
	}
}
