package lifecycle

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"

	"github.com/quorate/quorate/internal/cluster"
)

// envelope is all that the forms of a message have in common: Auto Scaling's
// own, EventBridge's, and SNS's around either.
type envelope struct {
	// Auto Scaling, directly or as EventBridge's detail.
	LifecycleTransition  string
	EC2InstanceId        string // as it is written there
	AutoScalingGroupName string
	Event                string

	// EventBridge.
	DetailType string `json:"detail-type"`
	Detail     json.RawMessage

	// SNS.
	Type    string
	Message string

	// Of an EC2 event's detail.
	InstanceID     string `json:"instance-id"`
	InstanceAction string `json:"instance-action"` // of a spot interruption
}

// nested bounds how deep messages are wrapped: SNS around EventBridge.
const nested = 3

var instanceID = regexp.MustCompile(`^i-[0-9a-f]{8,17}$`)

// Parse reads a message: Auto Scaling's own, EventBridge's, or either of them
// through SNS. An error means that nobody can make sense of it. The zero notice
// is of a well-formed message that tells us nothing.
func Parse(body []byte) (cluster.Notice, error) { return parse(body, nested) }

func parse(body []byte, depth int) (cluster.Notice, error) {
	var e envelope
	if err := json.Unmarshal(body, &e); err != nil {
		return cluster.Notice{}, fmt.Errorf("reading a message: %w", err)
	}
	switch {
	case depth == 0:
		return cluster.Notice{}, errors.New("reading a message: too many nested envelopes")
	case e.Type == "Notification" && e.Message != "":
		return parse([]byte(e.Message), depth-1)
	case e.DetailType != "":
		return e.event()
	case e.LifecycleTransition != "":
		return e.hook()
	case e.Event != "": // such as the test notification
		return cluster.Notice{}, nil
	}
	return cluster.Notice{}, errors.New("reading a message: it is not from Auto Scaling or EventBridge")
}

// hook is Auto Scaling's own message.
func (e envelope) hook() (cluster.Notice, error) {
	kinds := map[string]cluster.NoticeKind{launching: cluster.NoticeLaunching, terminating: cluster.NoticeTerminating}
	kind, known := kinds[e.LifecycleTransition]
	switch {
	case !known:
		return cluster.Notice{}, nil
	case e.AutoScalingGroupName == "":
		return cluster.Notice{}, errors.New("reading a message: it has no Auto Scaling group name")
	}
	return notice(kind, e.EC2InstanceId, e.AutoScalingGroupName)
}

// event is EventBridge's.
func (e envelope) event() (cluster.Notice, error) {
	var d envelope
	if len(e.Detail) > 0 {
		if err := json.Unmarshal(e.Detail, &d); err != nil {
			return cluster.Notice{}, fmt.Errorf("reading the detail of a message %q: %w", e.DetailType, err)
		}
	}
	switch e.DetailType {
	case "EC2 Instance-terminate Lifecycle Action":
		return notice(cluster.NoticeTerminating, d.EC2InstanceId, d.AutoScalingGroupName)
	case "EC2 Instance-launch Lifecycle Action":
		return notice(cluster.NoticeLaunching, d.EC2InstanceId, d.AutoScalingGroupName)
	case "EC2 Spot Instance Interruption Warning":
		return notice(interruption(d.InstanceAction), d.InstanceID, "")
	case "EC2 Instance Rebalance Recommendation":
		return notice(cluster.NoticeRebalance, d.InstanceID, "")
	}
	return cluster.Notice{}, nil
}

func notice(kind cluster.NoticeKind, id, group string) (cluster.Notice, error) {
	if !instanceID.MatchString(id) {
		return cluster.Notice{}, fmt.Errorf("reading a message: %s has an invalid instance ID: %q", kind, id)
	}
	return cluster.Notice{Kind: kind, PeerID: id, Group: group}, nil
}
