//go:build integration

package fleet

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/deploy/stack"
	"github.com/quorate/quorate/internal/sys/clock"
)

// formation is the state and the events of an account's one stack. moto makes and deletes its resources.
type formation struct {
	// onCreate replaces the machines' boot, and onDelete comes before the deletion. Set them before the first request.
	onCreate, onDelete func(context.Context)

	mu       sync.Mutex
	name, id string
	template stack.Template // of the last change set
	made     made
	state    string // empty before the first change set is executed
	events   []string
	alarms   []string
	stop     context.CancelFunc // of the running operation
	deleted  sync.Map           // the buckets of deleted stacks, by their IDs
}

func (f *formation) stateIs() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.state
}

// forget makes room for another stack, once this one is deleted.
func (a *account) forget() {
	a.fleet.mu.Lock()
	delete(a.stacks, home)
	a.fleet.mu.Unlock()
	f := &a.formation
	f.mu.Lock()
	defer f.mu.Unlock()
	f.deleted.Store(f.id, f.made.bucket)
	f.state, f.events, f.alarms = "", nil, nil
}

// enter changes the state, with an event.
func (f *formation) enter(state string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.state = state
	f.events = slices.Insert(f.events, 0, fmt.Sprintf("<member><EventId>%d</EventId><Timestamp>%s</Timestamp><StackId>%[3]s</StackId>"+
		"<PhysicalResourceId>%[3]s</PhysicalResourceId><LogicalResourceId>%s</LogicalResourceId><ResourceType>AWS::CloudFormation::Stack</ResourceType>"+
		"<ResourceStatus>%s</ResourceStatus></member>", len(f.events), time.Now().UTC().Format(time.RFC3339), f.id, f.name, state))
}

var (
	stackStatus = regexp.MustCompile(`<StackStatus>[^<]*`)
	outputs     = regexp.MustCompile(`(?s)<Outputs>.*</Outputs>|<Outputs/>`)
	stackID     = regexp.MustCompile(`<StackId>([^<]*)`)
	binaryURL   = regexp.MustCompile(`BINARY_URL='s3://([^']*)'`)
)

func (a *account) serveFormation(w http.ResponseWriter, r *http.Request, form url.Values) {
	f := &a.formation
	action, state := form.Get("Action"), f.stateIs()
	bucket, isDeleted := f.deleted.Load(form.Get("StackName"))
	switch {
	case isDeleted && action == "DescribeStacks": // moto would make the stack's resources again, to describe them
		answerXML(w, action, "<Stacks><member><StackId>"+form.Get("StackName")+"</StackId><StackStatus>DELETE_COMPLETE</StackStatus></member></Stacks>")
	case isDeleted && action == "ListStackResources":
		answerXML(w, action, fmt.Sprintf("<StackResourceSummaries><member><LogicalResourceId>Bucket</LogicalResourceId><PhysicalResourceId>%s</PhysicalResourceId>"+
			"<ResourceStatus>DELETE_SKIPPED</ResourceStatus></member></StackResourceSummaries>", bucket))
	case action == "ValidateTemplate": // moto would run cfn-lint for seconds, as package stack's tests do
		answerXML(w, action, "")
	case action == "CreateChangeSet":
		a.createChangeSet(w, r, form)
	case action == "DescribeStackEvents":
		f.mu.Lock()
		defer f.mu.Unlock()
		answerXML(w, action, "<StackEvents>"+strings.Join(f.events, "")+"</StackEvents>")
	case action == "ExecuteChangeSet" && state == "":
		if reply := a.forward(r, form); reply.Code != http.StatusOK {
			a.whole.Errorf("moto did not create the stack: %s", reply.Body)
		}
		f.mu.Lock()
		f.made = a.region(home).complete(f.name, f.template)
		f.made.args = hurried(f.made.args)
		f.mu.Unlock()
		a.operate("CREATE", a.create)
		answerXML(w, action, "")
	case action == "ExecuteChangeSet": // moto would make a new group
		a.operate("UPDATE", a.rollOut)
		answerXML(w, action, "")
	case action == "DeleteStack" && state == "UPDATE_IN_PROGRESS":
		refuseXML(w, "ValidationError", "Stack cannot be deleted while in status "+state)
	case action == "DeleteStack" && a.commands.isDenied(action):
		refuseXML(w, "AccessDenied", deniedMessage("cloudformation:"+action))
	case action == "DeleteStack" && state != "":
		if state != "DELETE_IN_PROGRESS" {
			a.operate("DELETE", func(ctx context.Context) { a.delete(ctx, r, form) })
		}
		answerXML(w, action, "")
	default:
		reply := a.forward(r, form)
		body := f.withAlarms(reply.Body.String())
		if all := a.running(); action == "DescribeStacks" && len(all) > 0 { // moto has no outputs after a change set, and its load balancer carries nothing
			body = strings.Replace(outputs.ReplaceAllString(body, ""), "<StackStatus>", "<Outputs><member><OutputKey>Endpoint</OutputKey><OutputValue>"+all[0].url(2379)+"</OutputValue></member></Outputs><StackStatus>", 1)
		}
		if state != "" {
			body = stackStatus.ReplaceAllString(body, "<StackStatus>"+state)
		}
		w.WriteHeader(reply.Code)
		io.WriteString(w, body)
	}
}

func (a *account) createChangeSet(w http.ResponseWriter, r *http.Request, form url.Values) {
	f := &a.formation
	f.mu.Lock()
	defer f.mu.Unlock()
	f.name, f.template = form.Get("StackName"), stack.Template{}
	if err := json.Unmarshal([]byte(form.Get("TemplateBody")), &f.template); err != nil {
		refuseXML(w, "ValidationError", err.Error())
		return
	}
	fitToMoto(f.template, f.name)
	vpc := f.template.Resources["Vpc"]
	vpc.DeletionPolicy = "Retain" // moto forgets to delete some of its parts, and then refuses to delete it
	f.template.Resources["Vpc"] = vpc
	body, _ := f.template.JSON() // it has just been read
	form.Set("TemplateBody", string(body))
	reply := a.forward(r, form)
	if id := stackID.FindStringSubmatch(reply.Body.String()); id != nil {
		f.id = id[1]
	}
	w.WriteHeader(reply.Code)
	w.Write(reply.Body.Bytes())
}

// operate starts an operation, and ends the one before. The work may end it in another state than complete.
func (a *account) operate(verb string, work func(context.Context)) {
	f := &a.formation
	ctx, stop := context.WithCancel(a.life)
	f.mu.Lock()
	if f.stop != nil {
		f.stop()
	}
	f.stop = stop
	f.mu.Unlock()
	f.enter(verb + "_IN_PROGRESS")
	a.work.Go(func() {
		if work(ctx); ctx.Err() == nil && f.stateIs() == verb+"_IN_PROGRESS" {
			f.enter(verb + "_COMPLETE")
		}
	})
}

// until waits without a limit, as CloudFormation nearly does. It is false if ctx has ended.
func until(ctx context.Context, done func() bool) bool {
	for !done() {
		if clock.Sleep(ctx, 200*time.Millisecond) != nil {
			return false
		}
	}
	return true
}

func (a *account) create(ctx context.Context) {
	if a.formation.onCreate != nil {
		a.formation.onCreate(ctx)
		return
	}
	a.install()
	if until(ctx, func() bool { return a.signalled(nil) == 3 }) {
		a.createAlarms()
	}
}

// signalled counts the machines, other than the old ones, that have told the stack of their success.
func (a *account) signalled(old []*machine) (n int) {
	for _, m := range without(a.running(), old...) {
		n += min(1, a.proxy.Count("SignalResource", "UniqueId", m.id, "Status", "SUCCESS"))
	}
	return n
}

// install has new machines run the binary that the template's user data names.
func (a *account) install() {
	f := &a.formation
	f.mu.Lock()
	defer f.mu.Unlock()
	object := binaryURL.FindStringSubmatch(fmt.Sprint(f.template.Resources["Launch"].Properties))[1]
	status, content := a.s3(http.MethodGet, object, "")
	f.made.program = filepath.Join(a.dir, filepath.Base(object))
	if err := os.WriteFile(f.made.program, []byte(content), 0o755); err != nil || status != http.StatusOK {
		a.whole.Errorf("downloading %s: status %d, %v", object, status, err)
	}
	a.deploy(home, f.made)
}

// rollOut replaces the machines as in TestRollingUpdate.
func (a *account) rollOut(ctx context.Context) {
	a.install()
	old := a.running()
	a.proxy.Scale(home, a.formation.made.group, len(old)+1)
	for i, m := range old {
		if !until(ctx, func() bool { return a.signalled(old) > i }) {
			return
		}
		a.proxy.Terminate(home, m.id, i == len(old)-1)
	}
}

// delete scales the group to zero, waits for the machines' hooks, and has moto delete the rest.
func (a *account) delete(ctx context.Context, r *http.Request, form url.Values) {
	if a.formation.onDelete != nil {
		a.formation.onDelete(ctx)
	}
	if len(a.running()) > 0 {
		a.proxy.Scale(home, a.formation.made.group, 0)
	}
	if !until(ctx, func() bool { return len(a.running()) == 0 }) {
		return
	}
	if reply := a.forward(r, form); reply.Code != http.StatusOK {
		a.whole.Errorf("moto did not delete the stack: %s", reply.Body)
	}
}

// s3 makes a request of moto itself.
func (a *account) s3(method, path, body string) (status int, content string) {
	req, err := http.NewRequest(method, a.moto+"/"+path, strings.NewReader(body))
	if err != nil {
		return 0, err.Error()
	}
	req.Header.Set("Authorization", "AWS4-HMAC-SHA256 Credential=operator/20260101/us-east-1/s3/aws4_request, SignedHeaders=host, Signature=x")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	raw, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, err.Error()
	}
	return resp.StatusCode, string(raw)
}
