package pebblestore

// Used returns roughly how many bytes the rooms take on the disk, without files that are about to be
// deleted or reused. It is 0 for a store that is closed or has failed.
func (s *Store) Used() uint64 {
	if s.gate.enter() != nil {
		return 0
	}
	defer s.gate.leave()
	if s.failure() != nil {
		return 0
	}
	m := s.db.Metrics()
	return uint64(m.Total().TablesSize) + m.BlobFiles.LiveSize + m.WAL.Size
}
