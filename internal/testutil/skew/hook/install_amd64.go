//go:build integration

package hook

// Supported reports whether clocks can be shifted on this architecture.
const Supported = true

// install makes the runtime add offsets to each reading, less monotonicBase for the
// monotonic clock. It returns false if the runtime does not use the vDSO.
func install(offsets *Offsets, monotonicBase int64) bool
