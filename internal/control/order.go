package control

import (
	"context"
	"fmt"
	"strings"

	"github.com/quorate/quorate/internal/sys/pki"
)

// Order is a command that an agent accepted, and who sent it.
type Order struct {
	Command     string `json:"command"`
	Certificate string `json:"certificate,omitempty"` // common name; verified
	By          string `json:"by,omitempty"`          // the sender's own claim
	From        string `json:"from,omitempty"`        // IP address
	Reason      string `json:"reason,omitempty"`
	Undo        string `json:"undo,omitempty"` // the command that reverses it
}

// String quotes what the sender chose, so that it stays one line.
func (o Order) String() string {
	text := "order: " + o.Command
	if o.Certificate != "" {
		text += fmt.Sprintf(", with certificate %q", o.Certificate)
	}
	if o.By != "" {
		text += fmt.Sprintf(", by %q", o.By)
	}
	text += ", from " + o.From
	if o.Reason != "" {
		text += fmt.Sprintf(": %q", o.Reason)
	}
	if o.Undo != "" {
		text += "; to undo: " + o.Undo
	}
	return text
}

// SentBy completes an order with the verified sender of the request that ctx belongs to.
func SentBy(ctx context.Context, o Order) Order {
	c, _ := ctx.Value(callerKey{}).(caller)
	o.Certificate, o.From = c.name, c.from
	return o
}

// recordOrder tells the agent about an accepted request that is an operator's order. A forwarded
// order is recorded by the agent that first received it, which saw the sender's certificate.
func recordOrder(ctx context.Context, q any) {
	c, _ := ctx.Value(callerKey{}).(caller)
	o, passedOn := orderOf(q)
	if c.warden == nil || o.Command == "" || passedOn && c.role == pki.Member {
		return
	}
	c.warden.Ordered(SentBy(ctx, o))
}

func orderOf(q any) (o Order, passedOn bool) {
	switch q := q.(type) {
	case PauseRequest:
		return Order{Command: "pause for " + q.For.String(), By: q.Holder, Reason: q.Reason}, false
	case ReleaseRequest:
		return Order{Command: "backup release " + q.Name, By: q.By}, false
	case ResumeRequest:
		return Order{Command: "resume", By: q.Holder}, false
	case LeaveRequest:
		if q.Undo {
			return Order{Command: "undo leave", By: q.By}, false
		}
		return Order{Command: "leave", By: q.By}, false
	case RecoverRequest:
		o = Order{Command: "recover", By: q.By, Reason: q.Reason}
		if len(q.Lost) > 0 {
			o.Command += " without " + strings.Join(q.Lost, ", ")
		}
		if q.OverrideVeto {
			o.Command += ", overriding any veto"
		}
		return o, false
	case TakeoverRequest:
		o, _ = orderOf(q.RecoverRequest)
		o.Command = strings.Replace(o.Command, "recover", "recover from the copy", 1)
		return o, false
	case SwapRequest:
		return Order{Command: "swap the stores", By: q.By, Reason: q.Reason}, false
	case AcknowledgeRequest:
		return Order{Command: "acknowledge lost writes", By: q.By}, false
	case RewindRequest:
		return Order{Command: fmt.Sprint("rewind epoch ", q.Epoch), By: q.By}, q.PassedOn
	case RollRequest:
		switch o = (Order{By: q.By, Reason: q.Reason}); {
		case q.Cancel:
			o.Command = "cancel roll"
		case !q.Plan:
			o.Command = fmt.Sprintf("roll (%s)", q.Kind)
		}
		return o, q.PassedOn
	}
	return Order{}, false
}
