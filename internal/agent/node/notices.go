package node

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/quorate/quorate/internal/cluster"
)

// notices are faults in this node's files and settings that only an operator can correct.
type notices struct {
	mu    sync.Mutex
	about map[string]string
}

// Notice logs a fault and shows it in status, until it is called for the same subject with nil.
func (n *Node) Notice(subject string, fault error) {
	if text, changed := n.notices.set(subject, fault); changed {
		n.Wake()
		if text != "" {
			n.Log.Warn(text)
		}
	}
}

func (n *notices) set(subject string, fault error) (text string, changed bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	was := n.about[subject]
	if fault == nil {
		delete(n.about, subject)
		return "", was != ""
	}
	text = strings.ReplaceAll(fault.Error(), "\n", "; ")
	n.about[subject] = text
	return text, text != was
}

// Unavailable is the subject of the notice about the secrets and ports that the node runs
// without. It also degrades the status.
const Unavailable = "unavailable"

// UnavailablePrefix begins further subjects that count as Unavailable.
const UnavailablePrefix = Unavailable + "/"

// Blocked is the subject of the notice about why an agent with --backup-only cannot connect to etcd.
const Blocked = "blocked"

// These subjects have a kind in reports.
const (
	V2Keys      = "v2 keys"             // etcd has keys that are in no backup
	Overwrites  = "overwrites"          // the store forbids them
	Unencrypted = "unencrypted backups" // they remain from before encryption
)

var noticeKinds = map[string]cluster.FaultKind{
	V2Keys:      cluster.FaultV2Keys,
	Overwrites:  cluster.FaultNoOverwrites,
	Unencrypted: cluster.FaultUnencrypted,
}

// NoticeOf returns the faults that stand for a subject and for those below it, or "".
func (n *Node) NoticeOf(subject string) string {
	n.notices.mu.Lock()
	defer n.notices.mu.Unlock()
	var all []string
	for about, text := range n.notices.about {
		if about == subject || strings.HasPrefix(about, subject+"/") {
			all = append(all, text)
		}
	}
	slices.Sort(all)
	return strings.Join(all, "; ")
}

// NoticesWithKinds returns the faults that stand, sorted, and the kind of each.
func (n *Node) NoticesWithKinds() (texts []string, kinds []cluster.FaultKind) {
	n.notices.mu.Lock()
	defer n.notices.mu.Unlock()
	about := n.notices.about
	byText := func(a, b string) int { return cmp.Or(cmp.Compare(about[a], about[b]), cmp.Compare(a, b)) }
	for _, subject := range slices.SortedFunc(maps.Keys(about), byText) {
		texts = append(texts, about[subject])
		kinds = append(kinds, cmp.Or(noticeKinds[subject], cluster.FaultOther))
	}
	return texts, kinds
}
