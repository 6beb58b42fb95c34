package backup

// decliner is a destination of Copy that does not take back what it has deleted for lack of space.
type decliner interface {
	// Declines is asked about each object of a snapshot, and about the last segment of a chain that it lacks wholly.
	Declines(key string) bool
}

func declines(to Store, key string) bool {
	d, ok := to.(decliner)
	return ok && d.Declines(key)
}
