package cluster

import (
	"fmt"
	"time"
)

// Point is one state in a cluster's stored history.
type Point struct {
	Epoch    Epoch   `json:"epoch"`
	History  History `json:"history"`
	Revision int64   `json:"revision"`
	// Time is when the state had been reached at the latest, by the clock of the node that stored it.
	Time time.Time `json:"time"`
}

// At returns the point as --at takes it.
func (p Point) At() string { return fmt.Sprintf("history=%d/%d@%d", p.Epoch, p.History, p.Revision) }
