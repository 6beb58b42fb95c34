//go:build integration

// Package browser drives headless Chromium through its DevTools protocol, over a pipe.
package browser

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// hang is how long anything may take on a loaded machine.
const hang = 3 * time.Minute

// Tab is a browser's one tab. It is for one goroutine.
type Tab struct {
	// Requests are the URLs that the tab has asked for. Problems are its uncaught exceptions
	// and its violations of the Content-Security-Policy.
	Requests, Problems []string

	t        *testing.T
	to, from *os.File
	reader   *bufio.Reader
	session  string
	id       int
}

type args = map[string]any

// Start runs Chromium until the test ends.
func Start(t *testing.T, prepare ...Prepare) *Tab {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	path, err := exec.LookPath("chromium")
	if err != nil {
		t.Fatalf("%v: run `make test-deps` to install chromium", err)
	}
	// Not t.TempDir: a child that is still exiting may write here, and socket paths must be short.
	dir, err := os.MkdirTemp("", "chromium")
	must(err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	for _, p := range prepare {
		p(t, dir)
	}
	cmd := exec.Command(path, "--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
		"--disable-component-update", "--disable-sync", "--disable-extensions", "--disable-dev-shm-usage", "--no-proxy-server",
		"--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.*", "--hide-scrollbars", "--remote-debugging-pipe", "--user-data-dir="+dir, "about:blank")
	if os.Geteuid() == 0 {
		cmd.Args = append(cmd.Args, "--no-sandbox") // it refuses to start as root otherwise
	}
	commands, to, err := os.Pipe()
	must(err)
	from, answers, err := os.Pipe()
	must(err)
	log, err := os.Create(filepath.Join(dir, "log"))
	must(err)
	cmd.Env = append(os.Environ(), "HOME="+dir, "TMPDIR="+dir)
	cmd.ExtraFiles, cmd.Stderr = []*os.File{commands, answers}, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	must(cmd.Start())
	commands.Close()
	answers.Close()
	log.Close()
	t.Cleanup(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		_ = cmd.Wait()
		to.Close() // it also exits when this pipe closes, as after a crash of the test
		from.Close()
		if said, _ := os.ReadFile(log.Name()); t.Failed() {
			t.Logf("chromium:\n%s", said[max(0, len(said)-1500):])
		}
	})
	b := &Tab{t: t, to: to, from: from, reader: bufio.NewReader(from)}
	var made struct{ TargetID, SessionID string }
	b.call("Target.createTarget", args{"url": "about:blank"}, &made)
	b.call("Target.attachToTarget", args{"targetId": made.TargetID, "flatten": true}, &made)
	b.session = made.SessionID
	for _, domain := range []string{"Runtime", "Log", "Network"} {
		b.call(domain+".enable", args{}, nil)
	}
	b.Screen(1160, "light")
	return b
}

func (b *Tab) call(method string, params args, result any) {
	b.t.Helper()
	if err := b.try(method, params, result); err != nil {
		b.t.Fatalf("chromium: %s: %v", method, err)
	}
}

// try sends a command, and notes the events that come before its answer.
func (b *Tab) try(method string, params args, result any) error {
	b.id++
	command := args{"id": b.id, "method": method, "params": params}
	if b.session != "" {
		command["sessionId"] = b.session
	}
	raw, err := json.Marshal(command)
	if err != nil {
		return err
	}
	if _, err := b.to.Write(append(raw, 0)); err != nil {
		return err
	}
	_ = b.from.SetReadDeadline(time.Now().Add(hang))
	for {
		raw, err := b.reader.ReadBytes(0)
		if err != nil {
			return err
		}
		var m struct {
			ID            int
			Method        string
			Result, Error json.RawMessage
			Params        struct {
				DocumentURL string
				Request     struct{ URL string }
				Entry       struct{ Source string }
			}
		}
		if err := json.Unmarshal(raw[:len(raw)-1], &m); err != nil {
			return err
		}
		switch {
		case strings.HasPrefix(m.Params.DocumentURL, "chrome-error:"):
			// The images of Chromium's own error page.
		case m.Method == "Network.requestWillBeSent":
			b.Requests = append(b.Requests, m.Params.Request.URL)
		case m.Method == "Runtime.exceptionThrown", m.Params.Entry.Source == "security":
			b.Problems = append(b.Problems, string(raw))
		case m.ID != b.id:
		case m.Error != nil:
			return fmt.Errorf("%s", m.Error)
		case result == nil:
			return nil
		default:
			return json.Unmarshal(m.Result, result)
		}
	}
}

// Open starts loading a page. Chromium cancels its requests when the machine's network or its
// certificate database changes, so Open logs an error and tries again, as Chromium itself would.
func (b *Tab) Open(url string) {
	b.t.Helper()
	for began := time.Now(); ; {
		failure := b.navigate(url)
		if failure == "" {
			return
		}
		b.t.Logf("chromium: open %s: %s", url, failure)
		if time.Since(began) > hang {
			b.t.FailNow()
		}
		time.Sleep(time.Second)
	}
}

// navigate returns Chromium's error if the page does not load.
func (b *Tab) navigate(url string) string {
	b.t.Helper()
	var got struct{ ErrorText string }
	b.call("Page.navigate", args{"url": url}, &got)
	return got.ErrorText
}

// Screen sets the width in pixels, and the color scheme: light or dark.
func (b *Tab) Screen(width int, scheme string) {
	b.t.Helper()
	b.call("Emulation.setDeviceMetricsOverride", args{"width": width, "height": 500, "deviceScaleFactor": 1, "mobile": false}, nil)
	b.call("Emulation.setEmulatedMedia", args{"features": []args{{"name": "prefers-color-scheme", "value": scheme}}}, nil)
}

// Eval returns the value of a JavaScript expression as text, or why there is none.
func (b *Tab) Eval(expression string) string {
	var got struct {
		Result struct{ Value, Description string }
	}
	if err := b.try("Runtime.evaluate", args{"expression": "String(" + expression + ")"}, &got); err != nil {
		return err.Error() // as while a page is loading
	}
	return got.Result.Value + got.Result.Description
}

// Shows waits until the element is visible and has all the texts.
func (b *Tab) Shows(selector string, texts ...string) {
	b.t.Helper()
	for began := time.Now(); ; time.Sleep(250 * time.Millisecond) {
		got := b.Eval(fmt.Sprintf("(e => e?.checkVisibility() ? e.innerText : '')(document.querySelector(%q))", selector))
		all := got != ""
		for _, text := range texts {
			all = all && strings.Contains(got, text)
		}
		if all {
			return
		}
		if time.Since(began) > hang || len(b.Problems) > 0 {
			b.t.Fatalf("%s does not show %q; problems: %q; the page:\n%s", selector, texts, b.Problems, b.Eval("document.body.innerText"))
		}
	}
}

// Shoot saves a screenshot of the whole page in the directory QUORATE_TEST_SCREENSHOTS, if that is set.
func (b *Tab) Shoot(name string) {
	b.t.Helper()
	dir := os.Getenv("QUORATE_TEST_SCREENSHOTS")
	if dir == "" {
		return
	}
	var size struct{ CSSContentSize args }
	b.call("Page.getLayoutMetrics", args{}, &size)
	size.CSSContentSize["scale"] = 1
	var shot struct{ Data []byte }
	b.call("Page.captureScreenshot", args{"captureBeyondViewport": true, "clip": size.CSSContentSize}, &shot)
	if err := os.WriteFile(filepath.Join(dir, name+".png"), shot.Data, 0o644); err != nil {
		b.t.Fatal(err)
	}
}

// StayedAt fails the test if the tab had a problem, or made a request to another origin.
func (b *Tab) StayedAt(origin string) {
	b.t.Helper()
	if len(b.Problems) > 0 || len(b.Requests) == 0 {
		b.t.Errorf("%d requests; problems: %q", len(b.Requests), b.Problems)
	}
	for _, url := range b.Requests {
		if !strings.HasPrefix(url, origin+"/") {
			b.t.Errorf("the page asked for %s", url)
		}
	}
}
