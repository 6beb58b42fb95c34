package cluster

// First returns the first element that matches, or the zero value and false.
// It copies each element that it tries.
func First[T any](all []T, matches func(T) bool) (none T, found bool) {
	for _, x := range all {
		if matches(x) {
			return x, true
		}
	}
	return none, false
}
