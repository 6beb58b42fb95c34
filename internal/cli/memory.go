package cli

import (
	"runtime"

	"github.com/alecthomas/kong"
	"github.com/olekukonko/tablewriter/pkg/twwidth"
)

// keepOnlyAgent frees what only other commands need, because the agent runs for months.
func keepOnlyAgent(k *kong.Context) {
	k.Model.Children = nil // 2 MB for their flags
	runtime.MemProfileRate = 0
	dropTableCache()
}

// dropTableCache frees the 640 kB that etcdctl's table printer allocates in every process.
func dropTableCache() { twwidth.SetCacheCapacity(0) }
