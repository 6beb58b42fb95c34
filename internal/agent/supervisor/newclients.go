package supervisor

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/tlsfiles"
)

// The agent's own connection to etcd is old, and says nothing about a new client's.
const (
	connectEvery = 2 * time.Second
	connectLimit = 3 * time.Second
	connectTries = 2 // a busy machine may miss one
)

// watchNewClients keeps Refusal current. Its result never reaches the planner: such a member
// still votes, and must not be replaced.
func (sv *Supervisor) watchNewClients(ctx context.Context, connect func(context.Context) error) {
	for ; ctx.Err() == nil; clock.Pause(ctx, connectEvery) {
		why := sv.tryNewClient(ctx, connect)
		if was, _ := sv.refusal.Swap(why).(string); was == why {
			continue
		}
		if sv.Wake(); why != "" {
			sv.Log.Warn(why)
		}
	}
}

// tryNewClient returns why no connection could be made to an etcd that otherwise serves, or "".
func (sv *Supervisor) tryNewClient(ctx context.Context, connect func(context.Context) error) string {
	pid := sv.Latest().Report.Etcd.PID
	serves := func() bool {
		r := sv.Latest().Report
		return r.Etcd.HasQuorum() && r.Etcd.PID == pid && !r.Restarting && !sv.Stops()
	}
	var err error
	for try := 0; try < connectTries && serves(); try++ {
		limited, cancel := context.WithTimeout(ctx, connectLimit)
		err = connect(limited)
		cancel()
		if err == nil || clock.Sleep(ctx, connectEvery/2) != nil { // the loop notices an etcd that has exited
			return ""
		}
	}
	if err == nil || !serves() {
		return ""
	}
	return "etcd accepts no new clients: " + connectFailure(err)
}

// connectFailure leaves out the port numbers and times that differ with each attempt.
func connectFailure(err error) string {
	var op *net.OpError
	switch {
	case tlsfiles.Failure(err) != "":
		return tlsfiles.Failure(err) + "; check this member's certificate and TLS settings"
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Sprintf("a new connection gets no response within %s; check the firewall, and raise etcd's limit of open files if clients have used it up", connectLimit)
	case errors.As(err, &op):
		return op.Err.Error() + "; check the firewall on its client port"
	}
	return err.Error()
}

// Refusal says why new clients cannot connect to our etcd, or returns "". Any goroutine may call it.
func (sv *Supervisor) Refusal() string {
	why, _ := sv.refusal.Load().(string)
	return why
}
