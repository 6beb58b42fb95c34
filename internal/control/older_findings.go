package control

import "slices"

// olderRenewal is the reason that stands for CodeCertificateRenewal in a release without codes.
const olderRenewal = "certificates have to be renewed"

// olderFindings derives the findings from the other fields. The agent's own code and reason come first.
func (s Status) olderFindings() []Finding {
	var ofVoters []sighting
	if s.State == Degraded && s.Voters > 0 {
		ofVoters = s.voterFaults(s.Code != CodeNoLeaderAgent)
	}
	faults := s.faults(ofVoters)
	if outage := s.outage(s.Code == CodeQuorumLost); s.State == NoQuorum && outage.code == s.Code {
		faults = append(faults, outage)
	}
	if s.State != Healthy {
		faults = append(faults, distrust(s.Distrusted))
	}
	all := s.merge(faults...)
	if s.State == Healthy { // it did not count a second store that the leader's agent does not know
		return slices.DeleteFunc(all, func(f Finding) bool { return f.Code == CodeCopyBehind })
	}
	code := s.Code
	if code == "" && s.Reason == olderRenewal {
		code = CodeCertificateRenewal
	}
	first := s.explain(Finding{Code: code, Reason: s.Reason, Details: appendNew(nil, s.Reason)}, words{})
	isFirst := func(f Finding) bool { return f.Code == code || code == "" && f.Reason == s.Reason }
	if i := slices.IndexFunc(all, isFirst); i >= 0 {
		first = all[i]
		all = slices.Delete(all, i, i+1)
	}
	first.Reason = s.Reason
	return slices.Insert(all, 0, first)
}
