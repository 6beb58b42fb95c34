package plan

import "strings"

// stepKind is what all steps of one type have in common.
type stepKind struct {
	irreversible bool
	// text says what the step does. $0 stands for its arguments, and $1 to $3 for their words.
	text string
}

const reversible, irreversible = false, true

// stepKinds has a row for each type of step.
var stepKinds = map[string]stepKind{
	"WriteCharter":       {irreversible, "begin epoch $1 with $3"},                       // in epoch 1 it is not: see Irreversible
	"RewriteCharter":     {irreversible, "write the bootstrap record of epoch $1 again"}, // likewise
	"GrantCharter":       {reversible, "agree that $3 begins epoch $1"},
	"RestoreSeed":        {reversible, "restore the backup for epoch $1"},
	"SeedFromSurvivor":   {reversible, "prepare the local data for epoch $1"},
	"WriteStartedMark":   {reversible, "record that this node starts in epoch $1"},
	"InstallSeed":        {reversible, "install the data of epoch $1"},
	"StartEtcd":          {reversible, "start etcd $2"},
	"TakeTurn":           {irreversible, "record that this node restarts"}, // a newer etcd may change the data permanently
	"WriteRoll":          {irreversible, "record $0 in the ledger"},
	"GiveUpRoll":         {reversible, "return to the previous etcd version and flags"}, // it must not wait for a store
	"EnableDowngrade":    {irreversible, "enable the downgrade to $1"},
	"CancelDowngrade":    {reversible, "cancel the downgrade"},
	"StopEtcd":           {reversible, "stop etcd"},
	"SetDataAside":       {irreversible, "quarantine the data as $0"},
	"MarkClone":          {reversible, "mark the data as a clone of the member at $0"},
	"AdoptData":          {reversible, "adopt the data into epoch $1"},
	"EnableAuth":         {reversible, "enable etcd's authentication"},
	"WriteReadyMark":     {reversible, "record that epoch $1 is ready"},
	"WriteCheckpoint":    {reversible, "store the member list"},
	"LapseVerdict":       {irreversible, "end the recovery authorization given $0"}, // the authorization may be needed at once
	"AddLearner":         {reversible, "add $0 as a learner"},
	"PromoteLearner":     {reversible, "promote $0 to a voter"},
	"PlanRemoval":        {reversible, "announce the removal of $0"},
	"DrainMember":        {irreversible, "drain $0"}, // the removal follows
	"RemoveMember":       {irreversible, "remove member $0"},
	"UpdateMember":       {reversible, "change the peer URL of $1 to $2"},
	"TransferLeadership": {reversible, "transfer leadership to $0"},
	"ForceElection":      {reversible, "start an election"},
	"TakeBackup":         {reversible, "take a snapshot on $0"},
	"CompareHashes":      {reversible, "compare the members' key hashes"},
	"DisarmAlarm":        {reversible, "disarm the $1 alarm of member $3"},
	"Compact":            {reversible, "compact to revision $1"}, // it follows the retention policy each time
	"Defragment":         {reversible, "defragment $0"},
	"DefragmentData":     {reversible, "defragment the local database"},
	"HoldMachine":        {reversible, "extend the lifecycle hook of $0"},
	"ReleaseMachine":     {reversible, "let $0 terminate"}, // its group has decided it
	"CondemnMachine":     {irreversible, "mark the machine of $0 as unhealthy"},
	"AnnounceReady":      {reversible, "tell the cloud that this machine is ready"},
	"RegisterSelf":       {reversible, "register $0 with the discovery service"},
	"WriteFounders":      {reversible, "record $0 as the initial members"},
	"SyncRegistry":       {reversible, "update the discovery service"},
	"MarkDisk":           {reversible, "record that this disk has been used"},
	"AddVoter":           {reversible, "add $0 as a voter"},
}

// KindOf names a step's type in metrics and journals. The name never changes.
func KindOf(s Step) string {
	kind, _ := splitStep(s.String())
	return kind
}

// splitStep takes a Step.String apart.
func splitStep(name string) (kind, args string) {
	kind, args, _ = strings.Cut(strings.TrimSuffix(name, "}"), "{")
	return kind, args
}

// Irreversible reports that a step destroys or decides something that no later round can undo.
// Such a step is journalled before it is taken. The first epoch supersedes nothing.
func Irreversible(s Step) bool {
	switch s := s.(type) {
	case WriteCharter:
		return s.Charter.Epoch > 1
	case RewriteCharter:
		return s.Charter.Epoch > 1
	}
	return stepKinds[KindOf(s)].irreversible
}
