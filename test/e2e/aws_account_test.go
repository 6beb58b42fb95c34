//go:build integration

package e2e

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
)

// awsAccount stands in front of moto, and gives the answers about an account that moto lacks.
type awsAccount struct {
	moto http.Handler

	mu      sync.Mutex
	answers map[string]http.HandlerFunc // by action; the rest is moto's
	asked   []string                    // actions; for S3, methods
}

// newAWSAccount is an account with a quota of 32, for vCPUs and VPCs alike.
func newAWSAccount(t *testing.T) *awsAccount {
	t.Helper()
	frontedMoto(t, unlinted)
	target, err := url.Parse(os.Getenv("AWS_ENDPOINT_URL"))
	must(t, err)
	a := &awsAccount{moto: httputil.NewSingleHostReverseProxy(target), answers: map[string]http.HandlerFunc{}}
	a.answer(quotaIs(32), "GetServiceQuota")
	// moto leaves out an instance's CPU options. Those of these tests have two vCPUs.
	a.answer(a.edited(`</instanceType>`, "$0<cpuOptions><coreCount>2</coreCount><threadsPerCore>1</threadsPerCore></cpuOptions>"), "DescribeInstances")
	srv := httptest.NewServer(a)
	t.Cleanup(srv.Close)
	t.Setenv("AWS_ENDPOINT_URL", strings.Replace(srv.URL, "127.0.0.1", "localhost", 1))
	return a
}

func (a *awsAccount) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	raw, _ := io.ReadAll(req.Body) // moto refuses a part of a request
	req.Body = io.NopCloser(bytes.NewReader(raw))
	action := req.Method
	if _, name, is := strings.Cut(req.Header.Get("X-Amz-Target"), "."); is {
		action = name
	} else if form, _ := url.ParseQuery(string(raw)); form.Has("Action") {
		action = form.Get("Action")
	}
	a.mu.Lock()
	a.asked = append(a.asked, action)
	answer := a.answers[action]
	a.mu.Unlock()
	if answer == nil {
		answer = a.moto.ServeHTTP
	}
	answer(w, req)
}

// answer sets the answer to the actions; nil leaves them to moto.
func (a *awsAccount) answer(with http.HandlerFunc, actions ...string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, action := range actions {
		a.answers[action] = with
	}
}

// takeAsked returns the actions since the last call.
func (a *awsAccount) takeAsked() (actions []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	actions, a.asked = a.asked, nil
	return actions
}

var reading = regexp.MustCompile(`^(Describe|Get|List|GET$|HEAD$)`)

// wantOnlyReads fails if a request since the last takeAsked could change something.
func (a *awsAccount) wantOnlyReads(t *testing.T) {
	t.Helper()
	asked := a.takeAsked()
	if len(asked) == 0 || slices.ContainsFunc(asked, func(s string) bool { return !reading.MatchString(s) }) {
		t.Errorf("want only reads, got %q", asked)
	}
}

// edited is moto's answer with each match replaced.
func (a *awsAccount) edited(pattern, with string) http.HandlerFunc {
	return func(w http.ResponseWriter, req *http.Request) {
		got := httptest.NewRecorder()
		a.moto.ServeHTTP(got, req)
		w.WriteHeader(got.Code)
		fmt.Fprint(w, regexp.MustCompile(pattern).ReplaceAllString(got.Body.String(), with))
	}
}

func awsSays(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		fmt.Fprint(w, body)
	}
}

func quotaIs(value int) http.HandlerFunc {
	return awsSays(http.StatusOK, fmt.Sprintf(`{"Quota":{"Value":%d.0}}`, value))
}

func jsonError(code string) http.HandlerFunc {
	return awsSays(http.StatusBadRequest, fmt.Sprintf(`{"__type":"com.amazonaws#%s","message":"no"}`, code))
}

// offeredIn is the answer that t4g.medium is in these zones of us-east-1, and m6g.medium in all.
func offeredIn(letters string) http.HandlerFunc {
	var items strings.Builder
	for name, zones := range map[string]string{"t4g.medium": letters, "m6g.medium": "abcdef"} {
		for _, zone := range zones {
			fmt.Fprintf(&items, "<item><instanceType>%s</instanceType><location>us-east-1%c</location></item>", name, zone)
		}
	}
	return awsSays(http.StatusOK, "<DescribeInstanceTypeOfferingsResponse><instanceTypeOfferingSet>"+items.String()+"</instanceTypeOfferingSet></DescribeInstanceTypeOfferingsResponse>")
}
