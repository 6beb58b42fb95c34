// Package agents runs whole real agents in one process and in virtual time, over a model etcd and
// in-memory stores and network. README.md describes the rules that it checks, and how to run it.
package agents

// check panics on an error that only a fault of the rig or of its machine can cause.
func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}
