package cluster

import (
	"cmp"
	"fmt"
)

// FatalEntry is a Raft entry on which etcd crashes each time that it applies it. The zero value is none.
type FatalEntry struct {
	Epoch Epoch  `json:"epoch"` // of the log that has it
	Term  uint64 `json:"term"`
	Index uint64 `json:"index"`
	// Node has the entry on its disk, and can continue from before it. Empty: it was found in the store.
	Node    string `json:"node,omitempty"`
	Request string `json:"request,omitempty"` // its kind, such as "a transaction"
	Later   int    `json:"later_writes"`      // in that log
	// Lost are the unresponsive members, separated by commas, that must be given up to continue. Remedy is Command.
	Lost   string `json:"lost,omitempty"`
	Remedy string `json:"remedy,omitempty"`
}

// Is reports whether it is the entry at that position.
func (f FatalEntry) Is(term, index uint64) bool {
	return f.Index > 0 && f.Term == term && f.Index == index
}

// Command continues the cluster from before the entry.
func (f FatalEntry) Command() string {
	command := fmt.Sprint("quorate recover --before-entry ", f.Index)
	if f.Lost != "" {
		command += " --lost " + f.Lost
	}
	return command
}

func (f FatalEntry) String() string {
	return fmt.Sprintf("etcd crashes each time it applies entry %d of epoch %d, which is %s", f.Index, f.Epoch, f.Request)
}

// FirstFatal returns the earliest fatal entry in the reports, from the longest log that has it.
func FirstFatal(reports []Report) (first FatalEntry) {
	for i := range reports {
		f := reports[i].Fatal
		if f.Index > 0 && (first.Index == 0 || cmp.Or(cmp.Compare(f.Index, first.Index), cmp.Compare(first.Later, f.Later), cmp.Compare(f.Node, first.Node)) < 0) {
			first = f
		}
	}
	return first
}
