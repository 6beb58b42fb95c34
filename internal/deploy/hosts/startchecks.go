package hosts

import "slices"

// Fault is a start-up check that has failed on a host.
type Fault struct {
	Check  string `json:"check"`
	Effect Effect `json:"effect"`
	Text   string `json:"text"`
}

// Effect is what a Fault does to the host's member.
type Effect string

// The effects.
const (
	Stops   Effect = "stops"   // it does not start
	Impairs Effect = "impairs" // it may serve, but something that it needs fails
	Awaits  Effect = "awaits"  // the settings are not the cause, and the remedy may need running agents
)

// The names of the checks for ports in use, and for decisions that only an operator can end.
const (
	CheckPorts    = "ports"
	CheckOperator = "operator"
)

// Checkable reports that the start-up checks can run on the host, and would not only repeat what the probe has found.
func (l Looked) Checkable() bool {
	return l.Probed && l.Measured.Here && (l.Facts.Active || len(l.Measured.Taken) == 0)
}

// keepsSettings reports that the host's service runs with the configuration and variables that it is to get.
func (l Looked) keepsSettings() bool {
	is := l.Facts.Release
	return l.Facts.Active && !is.None() && is.Config == l.Want.Config && is.Environment == l.Want.Environment
}

// started judges the start-up checks. A fault that this deployment does not cause is only a
// warning: a dead host must be replaceable while, for example, the second store is down.
func (j *judge) started(all []Looked) {
	settled := slices.ContainsFunc(all, Looked.keepsSettings)
	for _, l := range all {
		untouched := l.keepsSettings() && l.Facts.Release.Binary == l.Want.Binary && l.Facts.Release.Files == l.Want.Files
		for _, f := range l.Faults {
			if f.Check == CheckOperator && len(j.verdict.Intent.Lost) > 0 { // the deployment gives that order
				continue
			}
			// With new TLS settings, the check cannot tell that the host's own agent holds its port.
			if f.Effect == Awaits || untouched || f.Effect == Impairs && settled || f.Check == CheckPorts && l.Facts.Active {
				j.warn(l.Host.Name, "%s", f.Text)
			} else {
				j.no(l.Host.Name, "%s", f.Text)
			}
		}
	}
}
