//go:build integration && !amd64

package hook

// Supported reports whether clocks can be shifted on this architecture.
const Supported = false

func install(*Offsets, int64) bool { return false }
