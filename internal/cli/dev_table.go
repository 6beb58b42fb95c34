package cli

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"golang.org/x/term"

	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/dev"
	"github.com/quorate/quorate/internal/status"
)

// devTable shows the cluster: on a terminal a live table, elsewhere a line for
// each change.
type devTable struct {
	last   map[string]string
	pasted bool
	client *http.Client
}

func (t *devTable) show(ctx context.Context, out io.Writer, s dev.State, refusals []string) {
	st, ok := t.ask(ctx, s)
	if f, isFile := out.(*os.File); isFile && term.IsTerminal(int(f.Fd())) {
		fmt.Fprint(out, "\x1b[H\x1b[2J")
		for _, r := range refusals {
			fmt.Fprintln(out, r)
		}
		if !ok {
			fmt.Fprintln(out, "starting …")
			return
		}
		printStatus(out, st, pasteForDev(s))
		fmt.Fprintf(out, "\nTry:  %s\n", pasteForDev(s).command("quorate etcdctl put hello world"))
		printPage(out, "Watch it in a browser: ", s)
		fmt.Fprintf(out, "Break it, from another terminal:  quorate dev kill|wipe|lose|add NODE --dir %s\nCtrl-C or `quorate dev down` stops the cluster and keeps its data.\n", s.Dir)
		return
	}
	for _, r := range refusals {
		if whose, _, _ := strings.Cut(r, "\n"); t.last[whose] == "" { // the rest has the time in it
			t.say(out, whose, r)
		}
	}
	if ok {
		t.lines(out, s, st)
	}
}

// devAgent is the agent address of the last node that is not lost. The README's tour breaks the first two.
func devAgent(s dev.State) (address string) {
	for _, n := range s.Living() {
		address = fmt.Sprintf("127.0.0.1:%d", n.Client-1)
	}
	return address
}

// printPage prints the status page's URL. Nothing follows it on its line, which scripts read.
func printPage(out io.Writer, label string, s dev.State) {
	fmt.Fprintf(out, "%s %s://%s/\n", label, s.Scheme(), devAgent(s))
	if s.TLS {
		fmt.Fprintln(out, pasteForDev(s).inText("That address needs a client certificate; `quorate status --web` serves the page without one."))
	}
}

// ask takes the first answer with a leader, else any.
func (t *devTable) ask(ctx context.Context, s dev.State) (best control.Status, ok bool) {
	if t.client == nil {
		t.client = s.OperatorFiles().HTTPClient(0)
	}
	for _, n := range s.Living() {
		call, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
		st, err := control.NewClient(fmt.Sprintf("%s://127.0.0.1:%d", s.Scheme(), n.Client-1), t.client).Status(call)
		cancel()
		if err != nil {
			continue
		}
		if !ok || st.State != control.NoQuorum {
			best, ok = st, true
		}
		if st.State != control.NoQuorum {
			break
		}
	}
	return best, ok
}

// say tells what is new of key.
func (t *devTable) say(out io.Writer, key, text string) {
	if t.last == nil {
		t.last = map[string]string{}
	}
	if t.last[key] != text {
		t.last[key] = text
		fmt.Fprintf(out, "%s %s\n", time.Now().Format("15:04:05.0"), text)
	}
}

func (t *devTable) lines(out io.Writer, s dev.State, st control.Status) {
	say := func(key, text string) { t.say(out, key, text) }
	for _, n := range st.Nodes {
		say(n.Name+" "+n.MemberID.String(), fmt.Sprintf("%-8s %-8s %-9s %s", n.Name, n.Role, health(n), status.Doing(n)))
	}
	say("", strings.TrimSuffix(fmt.Sprintf("cluster  %s: %s", st.State, st.Reason), ": "))
	if st.State == control.Healthy && !t.pasted {
		t.pasted = true
		fmt.Fprintln(out, "try: ", pasteForDev(s).command("quorate etcdctl put hello world"))
		printPage(out, "page:", s)
	}
}
