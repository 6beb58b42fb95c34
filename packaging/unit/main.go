// Unit prints the systemd service of the deb and rpm packages.
package main

import (
	"fmt"

	"github.com/quorate/quorate/internal/deploy/unit"
)

func main() {
	const dataDir = "/var/lib/quorate"
	fmt.Print(unit.Service{
		Note:        "Package upgrades replace this file. Use `systemctl edit quorate` to change it.",
		DataDir:     dataDir,
		Environment: []string{"EnvironmentFile=-/etc/quorate/environment"},
		Command:     "/usr/bin/quorate run --config=/etc/quorate/config.yaml",
		// The configuration may name an external etcd. ProtectSystem already gives the service its own
		// mounts, but `systemd-analyze security` counts that only with PrivateMounts.
		Confinement: unit.Hardening(dataDir) + unit.HoldsClients + "PrivateMounts=yes\n",
	}.Text())
}
