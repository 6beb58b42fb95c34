// Package failure says what failed, and whether it fails as it did before: it is logged once.
package failure

import (
	"errors"
	"fmt"
	"regexp"

	"github.com/aws/smithy-go"
)

// During adds what a function was doing to the error that it returns. Defer it.
func During(err *error, doing string) {
	if *err != nil {
		*err = fmt.Errorf("%s: %w", doing, *err)
	}
}

// fleeting is what clouds and sockets put into the text of a failure that is
// another each time: ids of requests, the port that a call came from, and random keys.
var fleeting = regexp.MustCompile(`(?i)\b(request ?id|host ?id|encoded authorization failure message): *[^\s,]+|:[0-9]+->|(?-i:\b[A-Z2-7]{26}\b|\b[0-9a-f]{16}\.json)`)

// Same says that two texts tell of one failure. Both empty are the same, too.
func Same(a, b string) bool { return gist(a) == gist(b) }

func gist(text string) string { return fleeting.ReplaceAllString(text, "") }

// AWSCode returns the error code in an answer from AWS or an S3 server, or "".
func AWSCode(err error) string {
	if api, ok := errors.AsType[smithy.APIError](err); ok {
		return api.ErrorCode()
	}
	return ""
}

// Text is the message of err, for a field that is empty while nothing fails.
func Text(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}
