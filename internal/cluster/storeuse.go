package cluster

import "slices"

// StoreUse is what an agent knows of which store it uses. Names do not tell stores apart, because
// one store may have several spellings, mounts or endpoints. Their contents do.
type StoreUse struct {
	Name string `json:"name"` // the store's URL, without secrets
	// BackupIn are the names under which agents have found Report.Backup; none: that is not known.
	BackupIn []string `json:"backup_in,omitempty"`
	// Others are the names of stores that held a snapshot which this one lacks.
	Others []string `json:"others,omitempty"`
	// Changed says that Report.Lacks follows from a change of store, and not from a loss.
	Changed bool `json:"changed,omitempty"`
}

// Differs reports that two agents are known to use different stores. It is false if either does not tell.
func (u StoreUse) Differs(v StoreUse) bool {
	return slices.Contains(u.Others, v.Name) || slices.Contains(v.Others, u.Name)
}

// OtherStore returns the name of a store that one of the agents uses and that differs from u's, or "".
func (u StoreUse) OtherStore(reports []Report) string {
	r, _ := First(reports, func(r Report) bool { return u.Differs(r.StoreUse) })
	return r.StoreUse.Name
}
