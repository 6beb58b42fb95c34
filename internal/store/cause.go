package store

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
)

var (
	// sdkLayers matches what the layers of the SDKs put before a cause.
	sdkLayers = regexp.MustCompile(`^blob (\(key "[^"]*"\) )?\(code=\w+\): |operation error S3: \w+, |exceeded maximum number of attempts, \d+, |` +
		`https response error StatusCode: 0, RequestID: , HostID: , |request send failed, |\b(Get|Head|Put|Post|Delete) "https?://[^"]*": |` +
		`upload multipart failed, upload id: \S*, cause: |get identity: |failed to refresh cached credentials, `)
	s3Response = regexp.MustCompile(`https response error StatusCode: (\d+), RequestID: [^,]*, (HostID: [^,]*, )?(api error )?`)
	// notXML matches the SDK's complaint about a proxy's error page.
	notXML     = regexp.MustCompile(`HTTP (\d+) deserialization failed.*`)
	azureDump  = regexp.MustCompile(`(?s)[A-Z]+ https?://\S+\n-{20,}\n.*`)
	xmlMessage = regexp.MustCompile(`<Message>([^<\n]*)`)
)

// cause shortens an SDK's error to what went wrong. Text that it does not recognize stays.
func cause(err error) error {
	text := s3Response.ReplaceAllString(sdkLayers.ReplaceAllString(err.Error(), ""), "HTTP $1 ")
	if m := notXML.FindStringSubmatch(text); m != nil {
		status, _ := strconv.Atoi(m[1])
		text = strings.Replace(text, m[0], fmt.Sprintf("HTTP %d %s, in a reply that is not S3's", status, http.StatusText(status)), 1)
	}
	if response, ok := errors.AsType[*azcore.ResponseError](err); ok {
		short := strings.TrimSpace(fmt.Sprint("HTTP ", response.StatusCode, " ", response.ErrorCode))
		if m := xmlMessage.FindStringSubmatch(text); m != nil {
			short += ": " + m[1]
		}
		text = azureDump.ReplaceAllLiteralString(text, short)
	}
	return redacted{strings.TrimRight(text, ": "), err}
}
