package cluster

// Auth is what an agent with --etcd-enable-auth knows of etcd's authentication in its epoch.
// It is empty without the flag, and where etcd cannot tell.
type Auth string

// The values of Auth.
const (
	AuthPending Auth = "pending" // not seen yet
	AuthOn      Auth = "on"
	AuthOff     Auth = "off" // although the epoch is ready, so no agent will enable it
)
