package status

import (
	"strings"

	"github.com/quorate/quorate/internal/cluster"
)

// unprotected is the one line about what any node leaves open, or "". It degrades nothing, because
// upgrades wait for a healthy cluster, and only the owner can give clients their certificates.
func unprotected(reports []cluster.Report) string {
	var open cluster.Unprotected
	converts := false
	for _, r := range reports {
		converts = converts || r.Conversion != nil
		open.Ports = open.Ports || r.Unprotected.Ports
		open.Backups = open.Backups || r.Unprotected.Backups
		open.NoStore = open.NoStore || r.Unprotected.NoStore
	}
	var risks, flags []string
	if open.Ports {
		risks, flags = append(risks, "anyone who reaches the ports controls the cluster"), append(flags, "--keys", "--tls-convert")
	} else if open.Backups {
		flags = append(flags, "--keys")
	}
	if open.Backups {
		risks = append(risks, "backups are not encrypted")
	}
	if open.NoStore {
		risks, flags = append(risks, "there are no backups"), append(flags, "--store")
	}
	if risks == nil {
		return ""
	}
	remedy := "add " + strings.Join(flags, " and ")
	if converts {
		remedy = "finish the conversion"
	}
	return "unprotected: " + strings.Join(risks, ", and ") + "; " + remedy + ", as `quorate manual security#protect-an-open-cluster` shows"
}
