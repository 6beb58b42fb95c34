package control

import (
	"fmt"
	"net/http"
	"strings"
)

// This file has the refusals for a cluster that someone else runs.

// Limited is an Agent that may not take every order.
type Limited interface {
	// AllowsOrder returns nil if the agent takes a POST to that path.
	AllowsOrder(path string) error
}

func refusedOrder(w http.ResponseWriter, r *http.Request, n Agent) bool {
	if limited, is := n.(Limited); is {
		if err := limited.AllowsOrder(r.URL.Path); err != nil {
			answer(w, nil, err)
			return true
		}
	}
	return false
}

// BackupOnlyRefusal says what to do in place of an order, which is named by its path.
func BackupOnlyRefusal(path string) error {
	const restore = "write a snapshot with `quorate backup export`, and restore it with etcd's own tools"
	instead := "use the tool that runs etcd"
	switch order, _, _ := strings.Cut(strings.TrimPrefix(path, "/v1/"), "/"); order {
	case "recover", "takeover":
		instead = restore
	case "rewind":
		instead = "put keys back with `quorate rewind --prefix`, or " + restore
	case "roll":
		instead = "restart or upgrade the members with the tool that runs them"
	case "leave":
		instead = "remove the member with the tool that runs it, or with `quorate etcdctl member remove`"
	case "stores":
		instead = "restart the agents with --store and --backup-copy exchanged"
	}
	return fmt.Errorf("%w: the agent runs with --backup-only, and does not change the cluster; instead, %s (see `quorate manual setup`)", ErrRefused, instead)
}
