package hosts

import "testing"

func TestJudgeStartChecks(t *testing.T) {
	want := Manifest{Cluster: "c", Binary: "1", Config: "1"}
	host := func(runs Manifest, faults ...Fault) Looked {
		return Looked{Want: want, Facts: Facts{Release: runs, Active: !runs.None()}, Faults: faults}
	}
	fresh, otherConfig, otherBinary := Manifest{}, Manifest{Cluster: "c", Binary: "1", Config: "0"}, Manifest{Cluster: "c", Binary: "0", Config: "1"}
	store, version, recovery := Fault{Effect: Impairs}, Fault{Effect: Stops}, Fault{Effect: Awaits}
	for name, c := range map[string]struct {
		hosts []Looked
		isGo  bool
	}{
		"a first deployment with a bad store":    {[]Looked{host(fresh, store)}, false},
		"a change to a bad store":                {[]Looked{host(otherConfig, store)}, false},
		"a replacement while a store is down":    {[]Looked{host(want), host(fresh, store)}, true},
		"a replacement that cannot start":        {[]Looked{host(want), host(fresh, version)}, false},
		"a binary that cannot start":             {[]Looked{host(otherBinary, version)}, false},
		"a broken host that stays as it is":      {[]Looked{host(want, version), host(fresh)}, true},
		"new machines that will need a recovery": {[]Looked{host(fresh, recovery)}, true},
	} {
		var j judge
		j.started(c.hosts)
		if v := j.verdict; v.Go() != c.isGo || len(v.NoGo)+len(v.Warnings) != 1 {
			t.Errorf("%s: %+v", name, v)
		}
	}
}
