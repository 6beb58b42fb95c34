//go:build integration

package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/testutil/moto"
)

// unlinted is the action for which moto runs cfn-lint, at seconds of CPU for each template.
// TestLint in package stack checks the same templates.
const unlinted = "ValidateTemplate"

// frontedMoto is moto behind a proxy that hands it templates as it can take
// them: moto's CloudFormation overlooks a balancer's type, and has no TCP
// listener for the application balancer that it then makes. The skipped
// actions succeed without moto.
func frontedMoto(t *testing.T, skipped ...string) {
	t.Helper()
	// moto finds the bucket of a template's URL in its path only at localhost.
	target, err := url.Parse(strings.Replace(moto.Start(t), "127.0.0.1", "localhost", 1))
	must(t, err)
	forward := httputil.NewSingleHostReverseProxy(target)
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		raw, err := io.ReadAll(req.Body)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		switch form, err := url.ParseQuery(string(raw)); {
		case err != nil:
		case slices.Contains(skipped, form.Get("Action")):
			fmt.Fprintf(w, "<%[1]sResponse><%[1]sResult></%[1]sResult></%[1]sResponse>", form.Get("Action"))
			return
		case form.Get("TemplateBody") != "":
			form.Set("TemplateBody", httpListener(form.Get("TemplateBody")))
			raw = []byte(form.Encode())
		case form.Get("Action") == "DescribeStackResource":
			describeResource(w, req, form, forward)
			return
		}
		req.Body, req.ContentLength = io.NopCloser(strings.NewReader(string(raw))), int64(len(raw))
		forward.ServeHTTP(w, req)
	}))
	t.Cleanup(srv.Close)
	t.Setenv("AWS_ENDPOINT_URL", strings.Replace(srv.URL, "127.0.0.1", "localhost", 1))
}

// describeResource answers from the list of all resources: moto fails to describe a single one
// in a stack with resources that it does not implement.
func describeResource(w http.ResponseWriter, req *http.Request, form url.Values, moto http.Handler) {
	id := form.Get("LogicalResourceId")
	form.Del("LogicalResourceId")
	form.Set("Action", "DescribeStackResources")
	req.Body, req.ContentLength = io.NopCloser(strings.NewReader(form.Encode())), int64(len(form.Encode()))
	all := httptest.NewRecorder()
	moto.ServeHTTP(all, req)
	for member := range strings.SplitSeq(all.Body.String(), "<member>") {
		if member, _, _ = strings.Cut(member, "</member>"); strings.Contains(member, "<LogicalResourceId>"+id+"<") {
			fmt.Fprintf(w, "<DescribeStackResourceResponse><DescribeStackResourceResult><StackResourceDetail>%s</StackResourceDetail></DescribeStackResourceResult></DescribeStackResourceResponse>", member)
			return
		}
	}
	w.WriteHeader(http.StatusBadRequest)
	fmt.Fprintf(w, "<ErrorResponse><Error><Code>ValidationError</Code><Message>Resource %s does not exist</Message></Error></ErrorResponse>", id)
}

func httpListener(template string) string {
	var all map[string]any
	if json.Unmarshal([]byte(template), &all) != nil {
		return template
	}
	resources, _ := all["Resources"].(map[string]any)
	if listener, there := resources["Listener"].(map[string]any); there {
		listener["Properties"].(map[string]any)["Protocol"] = "HTTP"
	}
	out, _ := json.Marshal(all)
	return string(out)
}
