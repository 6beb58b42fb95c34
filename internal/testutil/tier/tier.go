// Package tier tells a test which make target runs it, so that it can choose how
// often to repeat. Build tags select the tier: none for `make test`, integration
// for `make test-integration` and `make sweep`, and integration,long for `make long`.
package tier

// Long is true in `make long`.
const Long = level == 2

// Of returns the value for the running tier.
func Of[T any](quick, integration, long T) T { return [...]T{quick, integration, long}[level] }

// Pick returns long in `make long` and usual otherwise.
func Pick[T any](usual, long T) T { return Of(usual, usual, long) }
