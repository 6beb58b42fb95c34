package plan

import "slices"

// misconfigured are the refusals whose remedy is a change of a node's settings or data directory.
// Other refusals end with a command such as `quorate recover`, which needs running agents.
var misconfigured = []Code{"data_other_cluster", "data_other_bootstrap", CodeRestoredByHand, CodeOtherData, "disk_clone", "etcd_wrong_epoch",
	"store_unconditional", "store_other_cluster", "name_mismatch", "peer_other_cluster", "size_unknown", "join_needs_tls", codeUnprotected, codeTLSOmitted}

// Misconfigured reports that an agent with this reason will not serve until its settings or its data directory change.
func (c Code) Misconfigured() bool { return slices.Contains(misconfigured, c) }
