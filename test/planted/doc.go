// Package planted tests the tests. It plants faults in the agent through a build overlay, and
// requires that a test of the gate catches each of them. `make planted` runs it.
package planted
