package ship

// settle says up to where all is stored, or changes nothing.
func (s *Shipper) settle() {
	if s.diverged != "" || s.scene.Diverged {
		s.marks.settle(0)
		return
	}
	safe := s.stored()
	if s.active && s.sent == nil && s.reader != nil {
		safe = max(safe, s.batch.safe(s.reader.Next()-1))
	}
	for _, r := range s.scene.Reports {
		if r.Log != nil && r.Log.End.Same(s.end) {
			safe = max(safe, r.Log.Safe)
		}
	}
	s.marks.settle(safe)
}

// stored is the last index that the store holds: in the newest chain, or in a
// full snapshot.
func (s *Shipper) stored() uint64 {
	var stored uint64
	if s.end.Number > 0 || s.end.SHA256 != "" {
		stored = s.end.Index
	}
	if b := s.scene.Backup; b != nil && s.mayBase(*b) {
		stored = max(stored, b.Index)
	}
	return stored
}

// storedByOthers is the last index of our etcd's that the store holds, where its data is
// not in sight: by others' word, or in a full snapshot.
func (s *Shipper) storedByOthers() (stored uint64) {
	if b := s.scene.Backup; b != nil && b.ClusterID == s.member.ClusterID {
		stored = b.Index
	}
	for _, r := range s.scene.Reports {
		if r.Log != nil && r.Etcd.ClusterID == s.member.ClusterID {
			stored = max(stored, r.Log.Safe)
		}
	}
	return stored
}
