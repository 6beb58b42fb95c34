package cli

import (
	"reflect"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/deploy/hosts"
)

// TestLimitsAgree: what is no-go to doctor is no-go to ssh deploy.
func TestLimitsAgree(t *testing.T) {
	for name, want := range map[string]time.Duration{"MaxFsync": hosts.FsyncLimit, "MaxClock": hosts.ClockLimit} {
		f, _ := reflect.TypeFor[sshDeployCmd]().FieldByName(name)
		if got, err := time.ParseDuration(f.Tag.Get("default")); err != nil || got != want {
			t.Errorf("%s is %s by default, %v, and doctor says %s", name, got, err, want)
		}
	}
}
