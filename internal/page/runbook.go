package page

import (
	_ "embed"
	"encoding/json"
	"sync"

	"github.com/quorate/quorate/internal/control"
)

// runbookJSON is generated from docs/runbook.md by TestRunbook.
//
//go:embed runbook.json
var runbookJSON []byte

// step is the runbook's entry for a status code. Backticks in it mark code.
type step struct {
	Action   string `json:"action"`
	Detail   string `json:"detail,omitempty"`   // the first paragraph of the section that Action names
	Commands string `json:"commands,omitempty"` // those that the paragraph introduces
	Source   string `json:"source"`             // the page and heading to read on in
}

type advice struct {
	Status map[control.Code]step `json:"status"`
	Nodes  map[string]string     `json:"nodes"` // by decision code
}

var runbook = sync.OnceValue(func() (a advice) {
	if err := json.Unmarshal(runbookJSON, &a); err != nil {
		panic(err)
	}
	return a
})
