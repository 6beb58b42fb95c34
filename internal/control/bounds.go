package control

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
)

const reportPath = "/v1/report"

// maxAnswer bounds the response to an operator's question, which may list every backup or hold a log.
const maxAnswer = 16 << 20

// maxPreview bounds a response that names each key to write.
const maxPreview = 512 << 20

// unprompted are the paths that agents call by themselves. Their responses are bounded as requests
// are: a report travels in both directions, and takes many times its size in memory.
var unprompted = []string{reportPath, "/v1/hold", "/readyz"}

// readAnswer fails for a response that is too large, and never returns a part of one.
func readAnswer(resp *http.Response, target string) ([]byte, error) {
	limit := maxAnswer
	if path, _, _ := strings.Cut(target, "?"); slices.Contains(unprompted, path) || resp.StatusCode/100 != 2 {
		limit = maxBody
	} else if strings.HasPrefix(path, "/v1/rewind/") || strings.HasPrefix(path, "/v1/undelete") {
		limit = maxPreview
	}
	raw, err := io.ReadAll(io.LimitReader(resp.Body, int64(limit)+1))
	if len(raw) > limit {
		return nil, fmt.Errorf("it is larger than %s; check that a quorate agent serves that port", humanize.IBytes(uint64(limit)))
	}
	return raw, err
}
