package node

import "time"

// Retry bounds the pause after a failure. It starts at First, and doubles with each further failure up to Longest.
type Retry struct{ First, Longest time.Duration }

// RetryEvery returns a Retry whose pause does not grow.
func RetryEvery(pause time.Duration) Retry { return Retry{First: pause, Longest: pause} }

// Backoff is the pause after the failures in a row so far. In the zero value nothing has failed.
type Backoff struct {
	pause time.Duration
	until time.Time
}

// Extend begins the next pause.
func (b *Backoff) Extend(r Retry) {
	b.pause = min(max(2*b.pause, r.First), r.Longest)
	b.until = time.Now().Add(b.pause)
}

// Note extends the pause after a failure, and ends it after a success.
func (b *Backoff) Note(err error, r Retry) {
	if err == nil {
		*b = Backoff{}
		return
	}
	b.Extend(r)
}

// Until returns the end of the pause, or zero if nothing has failed.
func (b Backoff) Until() time.Time { return b.until }

// Waits reports that the pause is not over.
func (b Backoff) Waits() bool { return time.Now().Before(b.until) }

// IsDue reports that there was a pause, and that it is over.
func (b Backoff) IsDue() bool { return b.pause > 0 && !b.Waits() }
