package cluster

// RestoreSpace is what a restore would have and need on a node's data volume, in bytes. The zero
// value is unknown, and holds nothing back.
type RestoreSpace struct {
	// Free includes the scratch files of restores, which the next one uses or deletes. It is at least 1.
	Free int64 `json:"free,omitempty"`
	// Total is the size of the volume.
	Total int64 `json:"total,omitempty"`
	// Quarantined names the quarantined copies on the volume, and says how to delete them.
	Quarantined string `json:"quarantined,omitempty"`
	// OwnLog is what a restore from this node's data needs.
	OwnLog int64 `json:"own_log,omitempty"`
	// Retry is what the current epoch's restore needs, once it has failed here.
	Retry int64 `json:"retry,omitempty"`
	// LastWrite is an index after which the log holds no write. It is read only while OwnLog does not fit.
	LastWrite uint64 `json:"last_write,omitempty"`
}

// Lacks reports that less than need is known to be free.
func (s RestoreSpace) Lacks(need int64) bool { return s.Free > 0 && s.Free < need }

// Short reports that a restore from this node's data would not fit.
func (s RestoreSpace) Short() bool { return s.Lacks(s.OwnLog) }
