package plan

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/quorate/quorate/internal/cluster"
)

const stopsPage = "docs/reference/codes.md"

// listedStops are the codes that have a `stop` in internal/status/decisions.yaml, as the page lists them.
var listedStops = sync.OnceValues(func() (codes []Code, err error) {
	text, err := os.ReadFile("../../" + stopsPage)
	_, list, _ := strings.Cut(string(text), "\n## Codes that stop etcd\n")
	list, _, _ = strings.Cut(list, "\n#")
	for _, m := range regexp.MustCompile("`([a-z]+(?:_[a-z]+)+)`").FindAllStringSubmatch(list, -1) {
		codes = append(codes, Code(m[1]))
	}
	return codes, err
})

// checkStopIsListed: a decision that stops etcd, or leaves data unserved, is in the manual's list.
// Every row of the specification and a sample of the enumeration pass through it.
func checkStopIsListed(t *testing.T, o Observation) {
	t.Helper()
	d := Decide(o)
	unserved := o.Disk.State == cluster.DiskData && !o.Process.Running && !hasStep[StartEtcd](d)
	// One case in the rare incidents covers the data that only a recovery can use.
	recovers := o.Disk.Removed || removedSince(o, o.me()) || o.Process.Fatal.Index > 0 || o.Process.Crashes >= crashLoop || o.Disk.Index == 0 || o.toldWhatIsLost()
	if !d.StopsEtcd() && (!unserved || recovers) {
		return
	}
	if codes, err := listedStops(); err != nil {
		t.Fatal(err)
	} else if !slices.Contains(codes, d.Code) {
		t.Errorf("%s does not say that %s stops etcd; give it a `stop` in internal/status/decisions.yaml: %s", stopsPage, d.Code, d)
	}
}

func TestListedStopsExist(t *testing.T) {
	codes, err := listedStops()
	if len(codes) == 0 {
		t.Fatalf("%s names no code: %v", stopsPage, err)
	}
	for _, code := range codes {
		if !slices.Contains(Codes(), code) {
			t.Errorf("%s names %s: there is no such code", stopsPage, code)
		}
	}
}
