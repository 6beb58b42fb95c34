//go:build integration

package fleet

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testutil/moto"
)

const (
	accountID = "123456789012" // moto's
	// binaries is the bucket that `quorate aws deploy` uses by default.
	binaries = "quorate-binaries-" + accountID + "-" + home
)

// session is a run of `make test-aws` against an account.
type session struct {
	t     *testing.T
	cmd   *exec.Cmd
	pipe  *os.File
	ended chan struct{}
	err   error // once it has ended

	mu  sync.Mutex
	out strings.Builder
}

// environment has no AWS settings but the emulator's, so that nothing can reach a real account.
func (a *account) environment() []string {
	env := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "AWS_") || strings.HasPrefix(v, "MAKE") })
	return slices.Concat(env, moto.Env(a.url), []string{"AWS_REGION=" + home, "AWS_SHARED_CREDENTIALS_FILE=" + os.DevNull})
}

// optIn are the variables for a stack whose machines can run here.
func (a *account) optIn() []string {
	instanceType := map[string]string{"amd64": "t3.medium", "arm64": "t4g.medium"}[runtime.GOARCH]
	return []string{"REAL_AWS=yes", "DEPLOY_FLAGS=--instance-type " + instanceType + " --vpc-cidr " + a.cidr}
}

// makeTestAWS starts the target in a process group of its own, as a shell does, and types the answer.
func (a *account) makeTestAWS(t *testing.T, answer string, variables ...string) *session {
	t.Helper()
	s := &session{t: t, ended: make(chan struct{})}
	s.cmd = exec.Command("make", append([]string{"--no-print-directory", "-C", "../..", "test-aws", "BIN=" + filepath.Join(filepath.Dir(program), "test-aws", "quorate")}, variables...)...)
	read, write, err := os.Pipe()
	must(t, err)
	s.pipe, s.cmd.Env, s.cmd.Stdin, s.cmd.Stdout, s.cmd.Stderr = read, a.environment(), strings.NewReader(answer), write, write
	s.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	must(t, s.cmd.Start())
	write.Close()
	go func() {
		defer close(s.ended)
		s.copyLines(read)
		s.err = s.cmd.Wait()
	}()
	t.Cleanup(func() {
		select {
		case <-s.ended:
		default:
			s.signal(syscall.SIGKILL)
			<-s.ended
		}
	})
	return s
}

func (s *session) copyLines(from io.Reader) {
	for lines := bufio.NewScanner(from); lines.Scan(); {
		s.t.Log(lines.Text())
		s.mu.Lock()
		s.out.WriteString(lines.Text() + "\n")
		s.mu.Unlock()
	}
}

func (s *session) output() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.out.String()
}

// signal is what a terminal does: it reaches make too.
func (s *session) signal(sig syscall.Signal) { _ = syscall.Kill(-s.cmd.Process.Pid, sig) }

func (s *session) awaitOutput(text string) {
	s.t.Helper()
	eventually(s.t, 5*time.Minute, "the output has "+text, func() error {
		select {
		case <-s.ended:
			s.wantOutput(text)
		default:
		}
		if !strings.Contains(s.output(), text) {
			return errors.New("it has not")
		}
		return nil
	})
}

// ends waits for make, and checks whether it succeeded.
func (s *session) ends(well bool) {
	s.t.Helper()
	select {
	case <-s.ended:
	case <-time.After(20 * time.Minute):
		s.t.Fatal("make has not ended")
	}
	if (s.err == nil) != well {
		s.t.Fatalf("make ended with %v", s.err)
	}
}

func (s *session) wantOutput(texts ...string) {
	s.t.Helper()
	for _, text := range texts {
		if !strings.Contains(s.output(), text) {
			s.t.Fatalf("the output lacks %q", text)
		}
	}
}

var tableRow = regexp.MustCompile(`(?m)^\| [^|]+ \| ([^|]+) \|`)

// wantResults checks the table's column of results, and that the table can be published.
func (s *session) wantResults(want string) {
	s.t.Helper()
	_, table, _ := strings.Cut(s.output(), "`make test-aws` on a custom endpoint, NOT the real AWS")
	table, _, _ = strings.Cut(table, "\nResult: ")
	var got []string
	for _, row := range tableRow.FindAllStringSubmatch(table, -1) {
		got = append(got, row[1])
	}
	if strings.Join(got, ", ") != "result, "+want {
		s.t.Errorf("the results are %q, want %s", got, want)
	}
	if strings.Contains(table, accountID) || strings.Contains(table, "user/operator") {
		s.t.Errorf("the table names the account:\n%s", table)
	}
}

var bucketName = regexp.MustCompile(`<Name>([^<]*)</Name>`)

// leftovers lists the buckets, stacks, parameters and instances that moto still has.
func (a *account) leftovers() (left []string) {
	c, ctx := a.region(home), a.t.Context()
	status, listing := a.s3(http.MethodGet, "", "")
	if status != http.StatusOK {
		a.t.Fatalf("listing buckets: %s", listing)
	}
	for _, name := range bucketName.FindAllStringSubmatch(listing, -1) {
		left = append(left, "bucket "+name[1])
	}
	stacks, err := c.cfn.DescribeStacks(ctx, nil)
	must(a.t, err)
	for _, s := range stacks.Stacks {
		left = append(left, "stack "+*s.StackName)
	}
	if keys := c.keysBelow("/quorate"); len(keys) > 0 {
		left = append(left, fmt.Sprintf("%d parameters", len(keys)))
	}
	instances, err := c.instances(ctx)
	must(a.t, err)
	if len(instances) > 0 {
		left = append(left, fmt.Sprintf("%d instances", len(instances)))
	}
	return left
}

func (a *account) wantLeft(want ...string) {
	a.t.Helper()
	if left := a.leftovers(); !slices.Equal(left, want) {
		a.t.Errorf("the account has %q, want %q", left, want)
	}
}
