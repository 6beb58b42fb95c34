//go:build integration

package kubeadm

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// TestRoundTrips makes a random mistake in each of some random applications, and runs the manual's
// command for it. Then the API must show what it showed before, or else the command must have exited
// with 1 and named each difference, and its advice must lead to that state.
//
// The seeds of a round share the cluster at one time. SEEDS=41-60 repeats a round.
func TestRoundTrips(t *testing.T) { roundTrips(t, "1-14") }

func TestRoundTripsSweep(t *testing.T) { roundTrips(t, "1-200") }

const (
	seedsPerRound = 20
	// calm is how long nothing must change in a namespace before its controllers count as quiet.
	calm = 2 * time.Second
)

func roundTrips(t *testing.T, seeds string) {
	var first, last int
	_, err := fmt.Sscanf(cmp.Or(os.Getenv("SEEDS"), seeds), "%d-%d", &first, &last)
	must(t, err)
	onMachine(t, func(n *node) {
		p, ends := startPlane(n), map[string]int{}
		for from := first; from <= last; from += seedsPerRound {
			for _, r := range p.round(from, min(from+seedsPerRound-1, last)) {
				ends[r.report()]++
			}
		}
		t.Logf("%d seeds: %v", last-first+1, ends)
		if most := 1 + (last-first+1)/8; ends[advised] > most {
			t.Errorf("%d commands exited with 1, not counting those for a removed key; want at most %d", ends[advised], most)
		}
	})
}

// The ends of a trip.
const (
	undone     = "undone at once"
	advised    = "undone by the advice"
	keyAdvised = "undone with the removed key"
	failed     = "failed"
)

// trip is one seed.
type trip struct {
	*app
	slip      slip
	want      state
	onPurpose string // was deleted after the mistake
	// last is the end of the mistake, just before the command. isUrgent spares it the wait for a new key.
	last     func()
	isUrgent bool
	isLate   bool // the command runs after the key was rotated

	args   string
	output string // of the last command
	code   int
	end    string
	err    error
}

// round plays some seeds side by side. The key may be rotated in their history, or after their mistakes.
func (p *plane) round(first, last int) (all []*trip) {
	for seed := first; seed <= last; seed++ {
		a := &app{plane: p, Rand: rand.New(rand.NewPCG(uint64(seed), 0)), ns: fmt.Sprint("seed-", seed)}
		all = append(all, &trip{app: a, slip: slips[seed%len(slips)], end: undone})
	}
	each := func(step func(*trip)) {
		var running sync.WaitGroup
		for _, r := range all {
			running.Go(func() { r.attempt(step) })
		}
		running.Wait()
	}
	each(func(r *trip) {
		r.build(r.slip.name == "release" || r.chance(4))
		r.awaitQuiet()
		r.live()
	})
	number := first / seedsPerRound
	if number%4 == 2 {
		p.rotateKey()
	}
	each(func(r *trip) {
		r.record()
		r.args = r.slip.make(r)
		if r.isLate = number%4 == 0 && !r.isUrgent && r.chance(2); !r.isLate {
			r.undo()
		}
	})
	if number%4 == 0 {
		p.afterRotation(each)
	}
	each(func(r *trip) { r.judge() })
	return all
}

// afterRotation runs the late commands when the key of their Secrets is gone. The operator then puts it back.
func (p *plane) afterRotation(each func(func(*trip))) {
	p.rotateKey()
	each(func(r *trip) {
		if r.isLate {
			r.run(r.args)
		}
	})
	_, broken := p.try("kubectl get secrets -A --request-timeout 20s >/dev/null")
	p.useKeys(p.key, p.key-1)
	each(func(r *trip) {
		if r.isLate {
			check(0, broken)
			r.followAdvice()
		}
	})
	p.encryptAgain()
}

// attempt runs a step unless an earlier one has failed.
func (r *trip) attempt(step func(*trip)) {
	defer func() {
		if cause := recover(); cause != nil {
			r.err = fmt.Errorf("%v", cause)
		}
	}()
	if r.err == nil {
		step(r)
	}
}

func (r *trip) await(what string, is func() bool) {
	for began := time.Now(); !is(); time.Sleep(100 * time.Millisecond) {
		if time.Since(began) > patience/2 {
			panic("it never happened that " + what)
		}
	}
}

// awaitQuiet waits until the controllers have done their work, and then written nothing for a while.
func (r *trip) awaitQuiet() {
	r.touch(r.ns)
	r.await("the controllers are quiet", func() bool { return r.quietFor(r.ns) > calm })
}

func (r *trip) record() {
	r.await("the application is complete", func() bool {
		r.awaitQuiet()
		return r.isComplete()
	})
	r.want = r.shown()
}

// isComplete tells a quiet application from one whose controllers are busy with others.
func (r *trip) isComplete() bool {
	replicas := 0
	for _, kind := range []string{"deployment", "statefulset", database} {
		for _, o := range r.cached(kind, r.ns) {
			if textAt(o, "status", "observedGeneration") != fmt.Sprint(o.GetGeneration()) {
				return false
			}
			if kind == "deployment" && cmp.Or(textAt(o, "status", "updatedReplicas"), "0") != textAt(o, "spec", "replicas") {
				return false
			}
			if kind != database {
				replicas += int(o.Object["spec"].(map[string]any)["replicas"].(int64))
			}
		}
	}
	isSettling := func(c *object) bool {
		ownedByPod := slices.ContainsFunc(c.GetOwnerReferences(), func(o metav1.OwnerReference) bool { return o.Kind == "Pod" })
		return textAt(c, "status", "phase") != "Bound" || c.GetDeletionTimestamp() != nil || ownedByPod
	}
	return len(r.cached("pod", r.ns)) == replicas && !slices.ContainsFunc(r.cached("persistentvolumeclaim", r.ns), isSettling) && r.setsOwnTheirClaims()
}

// setsOwnTheirClaims prompts the StatefulSets' controller, which sets an owner only when it next sees a Pod change.
func (r *trip) setsOwnTheirClaims() bool {
	for _, set := range r.cached("statefulset", r.ns) {
		isOwner := textAt(set, "spec", "persistentVolumeClaimRetentionPolicy", "whenDeleted") == "Delete"
		for _, c := range r.cached("persistentvolumeclaim", r.ns) {
			pod := "pod/" + strings.TrimPrefix(c.GetName(), "data-")
			if isOwner && c.GetLabels()["app"] == set.GetName() && len(c.GetOwnerReferences()) == 0 && r.has(pod) {
				r.patch(pod, "metadata: {annotations: {prompted: %q}}", time.Now())
				return false
			}
		}
	}
	return true
}

func (r *trip) undo() {
	r.run(r.args)
	r.followAdvice()
}

func (r *trip) run(args string) {
	agent := <-r.agents
	defer func() { r.agents <- agent }()
	if last := r.last; last != nil {
		r.last = nil
		last()
	}
	began := time.Now()
	output, err := r.try(agent + " quorate " + args + " --yes")
	r.output, r.code = output, 0
	if exit, is := errors.AsType[*exec.ExitError](err); is {
		r.code = exit.ExitCode()
	}
	r.tell("quorate %s\n%s\nexit code %d after %s", args, output, r.code, time.Since(began).Round(time.Second))
	r.touch(r.ns)
}

// differences names the objects that are not as recorded, once the controllers have had their time.
func (r *trip) differences(patience time.Duration) (names []string, got state) {
	r.awaitQuiet()
	r.await("the controllers are quiet", func() bool {
		quiet := r.quietFor(r.ns)
		return quiet > patience || quiet > calm && maps.Equal(r.informed(), r.want)
	})
	got = r.shown()
	for name := range maps.Keys(got) {
		if r.want[name] == "" {
			names = append(names, name)
		}
	}
	for name, content := range r.want {
		if got[name] != content {
			names = append(names, name)
		}
	}
	return names, got
}

var (
	printedRewind = regexp.MustCompile("run `quorate (rewind [^`]*)`")
	printedFirst  = regexp.MustCompile("run `quorate ([^`]*)` first")
	nameIt        = regexp.MustCompile(`(?m)^ +(\S+/\S+) -n \S+?(?::|  NOTE:) it was .*name it too`)
)

// followAdvice does what a command that exited with 1 has said.
func (r *trip) followAdvice() {
	for tries := 0; r.code != 0; tries++ {
		if r.code != 1 || tries == 3 {
			panic("the command keeps failing")
		}
		r.wantDifferencesNamed()
		args := r.args
		if r.end != keyAdvised {
			r.end = advised
		}
		if strings.Contains(r.output, "--allow-old-key") && strings.Contains(r.output, fmt.Sprint("key", r.key-1)) {
			args, r.end = args+" --allow-old-key", keyAdvised
		}
		if strings.Contains(r.output, "--replace") {
			args += " --replace"
		}
		for _, named := range nameIt.FindAllStringSubmatch(r.output, -1) {
			if isNeeded := strings.Contains(r.output, "might replace "+named[1]); named[1] != r.onPurpose || isNeeded {
				args = strings.Replace(args, "undelete ", "undelete "+named[1]+" ", 1)
			}
		}
		if command := printedRewind.FindStringSubmatch(r.output); command != nil && args == r.args {
			args = command[1]
		}
		if command := printedFirst.FindStringSubmatch(r.output); command != nil {
			r.run(command[1])
			r.run(args)
			continue
		}
		if strings.Contains(r.output, "restart kube-controller-manager") {
			r.restart("kube-controller-manager")
		} else if args == r.args { // it names only what was deleted on purpose
			return
		}
		r.args = args
		r.run(args)
	}
	if strings.Contains(r.args, " "+r.onPurpose+" ") && r.onPurpose != "" {
		r.remove(r.onPurpose, background)
	}
}

// wantDifferencesNamed excuses Pods and volumes, which follow from the other objects, and a command that wrote nothing.
func (r *trip) wantDifferencesNamed() {
	if strings.Contains(r.output, "nothing was written") {
		return
	}
	_, last, _ := strings.Cut(r.output, "quorate: ")
	names, _ := r.differences(5 * time.Second)
	for _, name := range names {
		follows := strings.HasPrefix(name, "pod/") || strings.HasPrefix(name, "persistentvolume/")
		if !follows && !strings.Contains(last, name+" ") {
			panic("the command does not name " + name)
		}
	}
}

func (r *trip) judge() {
	names, got := r.differences(30 * time.Second)
	var wrong []string
	for _, name := range slices.Sorted(slices.Values(names)) {
		wrong = append(wrong, fmt.Sprintf("%s\n  was %s\n  is  %s", name, r.want[name], got[name]))
	}
	if len(wrong) > 0 {
		panic(strings.Join(wrong, "\n"))
	}
	r.await("the informers agree with the API", func() bool { return maps.Equal(r.informed(), got) })
}

func (r *trip) report() (end string) {
	if r.err != nil {
		r.t.Errorf("%s (%s) fails with exit code %d: %v\n\n%s", r.ns, r.slip.name, r.code, r.err, strings.Join(r.story, "\n"))
		return failed
	}
	if r.end == advised {
		r.t.Logf("%s (%s) needed the advice:\n%s", r.ns, r.slip.name, strings.Join(r.story, "\n"))
	}
	return r.end
}
