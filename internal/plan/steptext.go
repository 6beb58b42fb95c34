package plan

import (
	"slices"
	"strings"
)

// stepTexts say what each kind of step does. $0 stands for the step's arguments, and $1 to $3
// for their words.
var stepTexts = map[string]string{
	"WriteCharter":       "begin epoch $1 with $3",
	"RewriteCharter":     "write the bootstrap record of epoch $1 again",
	"GrantCharter":       "agree that $3 begins epoch $1",
	"RestoreSeed":        "restore the backup for epoch $1",
	"SeedFromSurvivor":   "prepare the local data for epoch $1",
	"WriteStartedMark":   "record that this node starts in epoch $1",
	"InstallSeed":        "install the data of epoch $1",
	"StartEtcd":          "start etcd $2",
	"TakeTurn":           "record that this node restarts",
	"WriteRoll":          "record $0 in the ledger",
	"GiveUpRoll":         "return to the previous etcd version and flags",
	"EnableDowngrade":    "enable the downgrade to $1",
	"CancelDowngrade":    "cancel the downgrade",
	"StopEtcd":           "stop etcd",
	"SetDataAside":       "quarantine the data as $0",
	"MarkClone":          "mark the data as a clone of the member at $0",
	"AdoptData":          "adopt the data into epoch $1",
	"EnableAuth":         "enable etcd's authentication",
	"WriteReadyMark":     "record that epoch $1 is ready",
	"WriteCheckpoint":    "store the member list",
	"LapseVerdict":       "end the recovery authorization given $0",
	"AddLearner":         "add $0 as a learner",
	"PromoteLearner":     "promote $0 to a voter",
	"PlanRemoval":        "announce the removal of $0",
	"DrainMember":        "drain $0",
	"RemoveMember":       "remove member $0",
	"UpdateMember":       "change the peer URL of $1 to $2",
	"TransferLeadership": "transfer leadership to $0",
	"TakeBackup":         "take a snapshot on $0",
	"CompareHashes":      "compare the members' key hashes",
	"DisarmAlarm":        "disarm the $1 alarm of member $3",
	"Compact":            "compact to revision $1",
	"Defragment":         "defragment $0",
	"DefragmentData":     "defragment the local database",
	"HoldMachine":        "delay the termination of $0",
	"ReleaseMachine":     "let $0 terminate",
	"CondemnMachine":     "mark the machine of $0 as unhealthy",
	"AnnounceReady":      "tell the cloud that this machine is ready",
	"RegisterSelf":       "register $0 with the discovery service",
	"WriteFounders":      "record $0 as the initial members",
	"SyncRegistry":       "update the discovery service",
	"MarkDisk":           "record that this disk has been used",
	"AddVoter":           "add $0 as a voter",
}

// Describe says what a step does, for people. Step.String is for programs and the journal.
func Describe(s Step) string { return describe(s.String()) }

// describe works on a step's name, because the journal holds nothing else. It leaves the
// name of a later release's step as it is.
func describe(name string) string {
	kind, args, _ := strings.Cut(strings.TrimSuffix(name, "}"), "{")
	text, known := stepTexts[kind]
	if !known {
		return name
	}
	w := append(strings.Split(args, " "), "", "")
	text = strings.NewReplacer("$0", args, "$1", w[0], "$2", w[1], "$3", w[2]).Replace(text)
	return strings.TrimSpace(strings.ReplaceAll(text, "+", ", "))
}

// Text is the decision with its steps, for people.
func (d Decision) Text() string { return d.Line() + Readable(d.stepList()) }

// Readable turns Decision.String, as the journal stores it, into Decision.Text.
func Readable(decision string) string {
	var texts []string
	for rest := decision; strings.HasSuffix(rest, "}"); { // from the end: the reason may quote an operator
		start := strings.LastIndexByte(rest[:max(strings.LastIndexByte(rest, '{'), 0)], ' ') + 1
		if start < 2 {
			break
		}
		texts = append(texts, describe(rest[start:]))
		if rest[start-2] == ':' {
			slices.Reverse(texts)
			return rest[:start] + strings.Join(texts, "; ")
		}
		rest = rest[:start-2]
	}
	return decision
}
