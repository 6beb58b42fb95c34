//go:build integration

// Package moto runs moto, an emulator of AWS that no one here wrote, for tests
// that drive the real AWS SDK: EC2, Auto Scaling, S3, SQS, Route 53 and more.
package moto

import (
	"bufio"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"

	"github.com/quorate/quorate/internal/testutil/pyvenv"
)

// Start is Serve, and also sets this process's environment to point the AWS SDK at the
// emulator. The test cannot be parallel.
func Start(t testing.TB) (endpoint string) {
	t.Helper()
	endpoint = Serve(t)
	for _, setting := range Env(endpoint) {
		key, value, _ := strings.Cut(setting, "=")
		t.Setenv(key, value)
	}
	return endpoint
}

// idle holds the endpoints of emulators that no test uses. They exit with this process.
var idle = make(chan string, 64)

// Serve gives the test an empty emulator on 127.0.0.1. When the test ends, the emulator
// is reset and kept for the next test, because starting one takes seconds.
func Serve(t testing.TB) (endpoint string) {
	t.Helper()
	select {
	case endpoint = <-idle:
	default:
		bin, err := pyvenv.Install(t.Context(), "moto")
		if err == nil {
			endpoint, err = serve(filepath.Join(bin, "python"))
		}
		if err != nil {
			t.Fatalf("starting moto: %v", err)
		}
	}
	t.Cleanup(func() {
		resp, err := http.Post(endpoint+"/moto-api/reset", "", nil)
		if err == nil && resp.Body.Close() == nil && resp.StatusCode == http.StatusOK {
			idle <- endpoint
		}
	})
	return endpoint
}

// Env returns the variables that point a child process's AWS SDK at the endpoint.
func Env(endpoint string) []string {
	return []string{"AWS_ENDPOINT_URL=" + endpoint, "AWS_REGION=us-east-1", "AWS_ACCESS_KEY_ID=testing", "AWS_SECRET_ACCESS_KEY=testing",
		"AWS_SESSION_TOKEN=", "AWS_PROFILE=", "AWS_CONFIG_FILE=" + os.DevNull, "AWS_EC2_METADATA_DISABLED=true"}
}

// Config returns the same settings as Env, for a client in this process.
func Config(endpoint string) aws.Config {
	return aws.Config{BaseEndpoint: &endpoint, Region: "us-east-1", Credentials: credentials.NewStaticCredentialsProvider("testing", "testing", "")}
}

// Bucket makes an S3 bucket at the endpoint.
func Bucket(t testing.TB, endpoint, name string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPut, endpoint+"/"+name, nil)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatalf("making bucket %s: %v", name, err)
	}
	resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		t.Fatalf("making bucket %s: %s", name, resp.Status)
	}
}

// script serves until its standard input ends, which it does when the test
// process does, however that ends. Route 53 takes a set that it has had before and
// has not now; moto, which looks for the same CREATE in all that was ever done, does
// not if any later name exists: what is not live it is to forget. S3 writes an object that
// is to be a new one in one step; moto looks and then writes, so that two at once both may.
const script = `
import os, sys, threading
def wait():
    sys.stdin.read()
    os._exit(0)
threading.Thread(target=wait, daemon=True).start()
from moto.route53.models import Route53Backend
apply = Route53Backend.change_resource_record_sets
def change(self, zoneid, change_list):
    zone = self.get_hosted_zone(zoneid)
    key = lambda s: (s["Name"].strip("."), s["Type"])
    live = {(r.name.strip("."), r.type) for r in zone.rrsets}
    live -= {key(c["ResourceRecordSet"]) for c in change_list if c["Action"] == "DELETE"}
    for c in change_list:
        while c["Action"] == "CREATE" and key(c["ResourceRecordSet"]) not in live and c in zone.rr_changes:
            zone.rr_changes.remove(c)
    return apply(self, zoneid, change_list)
Route53Backend.change_resource_record_sets = change
from moto.s3.responses import S3Response
put, one = S3Response.put_object, threading.Lock()
def put_object(self):
    if self.headers.get("If-None-Match") is None:
        return put(self)
    with one:
        return put(self)
S3Response.put_object = put_object
from moto.server import main
main(["-H", "127.0.0.1", "-p", "0"])
`

var running = regexp.MustCompile(`Running on (http://127\.0\.0\.1:[0-9]+)`)

func serve(python string) (string, error) {
	cmd := exec.Command(python, "-c", script)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if _, err := cmd.StdinPipe(); err != nil {
		return "", err
	}
	stderr, err := cmd.StderrPipe()
	if err != nil {
		return "", err
	}
	if err := cmd.Start(); err != nil {
		return "", err
	}
	// One moto serves many agents, so it gets a larger share of CPU time where this user may grant it.
	// Linux shares that time by session if it has autogroups, and otherwise by thread.
	_ = syscall.Setpriority(syscall.PRIO_PROCESS, cmd.Process.Pid, -10)
	_ = os.WriteFile(fmt.Sprintf("/proc/%d/autogroup", cmd.Process.Pid), []byte("-10"), 0)
	said := make(chan string, 1)
	go func() {
		drain(bufio.NewScanner(stderr), said)
		_ = cmd.Wait() // until then, cmd keeps the standard input open
	}()
	select {
	case endpoint := <-said:
		if !strings.HasPrefix(endpoint, "http") {
			return "", fmt.Errorf("it ended: %s", endpoint)
		}
		return endpoint, nil
	case <-time.After(3 * time.Minute): // it imports a great deal
		return "", errors.New("it names no address within three minutes")
	}
}

// drain sends the address, or the last lines when there is none, and then
// reads on, so that the server never blocks on its log.
func drain(lines *bufio.Scanner, said chan<- string) {
	var last []string
	sent := false
	for lines.Scan() {
		if m := running.FindStringSubmatch(lines.Text()); m != nil && !sent {
			said <- m[1]
			sent = true
		}
		if last = append(last, lines.Text()); len(last) > 5 {
			last = last[1:]
		}
	}
	if !sent {
		said <- "last words: " + strings.Join(last, " | ")
	}
}
