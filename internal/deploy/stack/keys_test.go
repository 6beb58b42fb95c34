package stack

import (
	"strings"
	"testing"
)

// An agent of a sealed stack is told of its keys, and only then; and there is an
// alarm on what is not stored, wherever there are backups.
func TestSealedStack(t *testing.T) {
	for _, n := range single(t) {
		file := machineFiles(t, n)[configPath]
		for _, setting := range []string{"backup-recipient:\n  - \"" + someRecipient, `backup-identity-file: "/etc/quorate/backup/identity"`, `backup-sign-key-file: "/etc/quorate/backup/sign.key"`} {
			if strings.Contains(file, setting) != (n.params.BackupKeys != "") {
				t.Errorf("%s: %s in\n%s", n.name, setting, file)
			}
		}
		if strings.Contains(file, `backup-key-dir: "/etc/quorate/backup"`) != (n.params.Keys != "" && n.params.BackupKeys == "") {
			t.Errorf("%s: backup-key-dir in\n%s", n.name, file)
		}
		alarm, there := n.template.Resources["UnshippedAlarm"]
		if there != (n.params.BackupInterval > 0 && n.params.position(n.region) < 2) || there && alarm.Properties["MetricName"] != "UnshippedSeconds" {
			t.Errorf("%s: the alarm on what is unshipped: %v", n.name, alarm)
		}
	}
}
