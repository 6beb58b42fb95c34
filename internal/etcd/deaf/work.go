package deaf

import (
	"encoding/json"
	"errors"
	"io"
	"net/netip"
	"os/signal"
	"time"

	"golang.org/x/sys/unix"
)

// Subcommand is the argument that makes the program the process of its own.
const Subcommand = "hold-clients"

const (
	// lookPause parts two looks for new connections; a look that takes long, for
	// there are thousands, is followed by a pause of four times that.
	lookPause = 2 * time.Millisecond
	// unasked is how long the process waits for the next order.
	unasked = 20 * time.Second
)

// order is what the process is told: to keep an etcd from hearing its clients for a
// while, or to let go of them, whoever has held them; or, without an etcd, to end a
// hold, if that still runs.
type order struct {
	Number int `json:"Number"` // of a hold
	Ends   int `json:"Ends"`   // number of the hold that ends

	PID    int              `json:"PID"`
	Port   uint16           `json:"Port"`
	Hold   time.Duration    `json:"Hold"` // at most
	Spared []netip.AddrPort `json:"Spared"`
	Stops  bool             `json:"Stops"`  // the etcd is about to: see seeOff
	Secure bool             `json:"Secure"` // it speaks TLS with its clients
	End    bool             `json:"End"`    // their connections
}

// answer follows each order that names an etcd; a hold has a second one, when all
// are heard again.
type answer struct {
	Deaf    int      `json:"Deaf"`  // sockets that are, or were
	Ports   []uint16 `json:"Ports"` // where the etcd listens beside, when it was let go of
	Error   string   `json:"Error"`
	Refused bool     `json:"Refused"` // by this machine: ErrRefused
}

func (a answer) err() error {
	switch {
	case a.Refused:
		return refusal(a.Error)
	case a.Error != "":
		return errors.New(a.Error)
	}
	return nil
}

// refusal is an ErrRefused from the other process.
type refusal string

func (r refusal) Error() string { return string(r) }
func (refusal) Unwrap() error   { return ErrRefused }

func answerOf(deaf int, err error) answer {
	if err == nil {
		return answer{Deaf: deaf}
	}
	return answer{Deaf: deaf, Error: err.Error(), Refused: errors.Is(err, ErrRefused)}
}

// Work is that process: it takes orders until its input ends, and gives its exit
// code. No signal but SIGKILL ends it before it has let go.
func Work(in io.Reader, out io.Writer) int {
	signal.Ignore(unix.SIGTERM, unix.SIGINT, unix.SIGHUP, unix.SIGPIPE)
	orders := make(chan order)
	go func() {
		defer close(orders)
		for d := json.NewDecoder(in); ; {
			var o order
			if d.Decode(&o) != nil {
				return
			}
			orders <- o
		}
	}()
	say := json.NewEncoder(out)
	for {
		select {
		case o, ok := <-orders:
			switch {
			case !ok:
				return 0
			case o.PID != 0:
				obey(o, orders, func(a answer) { _ = say.Encode(a) }) // a starter that has gone hears nothing
			}
		case <-time.After(unasked):
			return 0
		}
	}
}

func obey(o order, orders <-chan order, say func(answer)) {
	s, err := open(o.PID, o.Port)
	if err != nil {
		say(answerOf(0, err))
		return
	}
	defer unix.Close(s.pidfd)
	if o.Hold == 0 {
		a := answerOf(s.hearAll())
		a.Ports = s.ports
		say(a)
		return
	}
	limit := time.After(o.Hold)
	if o.Stops {
		s.seeOff(o, limit, orders, say)
		return
	}
	err = s.deafen(o.Spared)
	if err == nil {
		say(answerOf(len(s.deaf), nil))
		err = s.keep(o, orders, limit)
	}
	deaf := len(s.deaf)
	err = errors.Join(err, s.hear())
	say(answerOf(deaf, err))
}

// isEndedBy says that the next order ends the hold, or that none will come. One may be
// about an earlier hold, which its time has ended.
func (o order) isEndedBy(next order, ok bool) bool { return !ok || next.Ends == o.Number }

// keep makes new connections deaf, too, until the hold is ended or its time is over.
func (s *server) keep(o order, orders <-chan order, over <-chan time.Time) error {
	pause := time.NewTimer(lookPause)
	defer pause.Stop()
	for {
		select {
		case next, ok := <-orders:
			if o.isEndedBy(next, ok) {
				return nil
			}
			continue
		case <-over:
			return nil
		case <-pause.C:
		}
		began := time.Now()
		if err := s.deafen(o.Spared); err != nil {
			return err
		}
		pause.Reset(max(lookPause, 4*time.Since(began)))
	}
}
