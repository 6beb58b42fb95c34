//go:build integration

package awsproxy

import (
	"fmt"
	"net/http"
)

// Health is a target's state and reason, as DescribeTargetHealth names them.
type Health struct{ State, Reason string }

// What a load balancer says of a registered target.
var (
	Registering = Health{"initial", "Elb.RegistrationInProgress"}
	Unhealthy   = Health{"unhealthy", "Target.FailedHealthChecks"}
	Healthy     = Health{State: "healthy"}
)

// CheckTargets has health say how each instance in service is. At first all are Healthy.
func (p *Proxy) CheckTargets(health func(instanceID string) Health) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.health = health
}

// targetHealth answers for the one target group of a region. Auto Scaling registers an instance
// after its launching hooks, and deregisters it when it begins to terminate.
func (p *Proxy) targetHealth(w http.ResponseWriter, c Call) {
	var registered []string
	p.mu.Lock()
	health := p.health
	for id, m := range p.machines {
		if m.region == c.Region && !m.ended && m.state == "" {
			registered = append(registered, id)
		}
	}
	p.mu.Unlock()
	w.Header().Set("Content-Type", "text/xml")
	fmt.Fprint(w, "<DescribeTargetHealthResponse><DescribeTargetHealthResult><TargetHealthDescriptions>")
	for _, id := range registered {
		h := Healthy
		if health != nil {
			h = health(id)
		}
		fmt.Fprintf(w, "<member><Target><Id>%s</Id></Target><TargetHealth><State>%s</State><Reason>%s</Reason></TargetHealth></member>", id, h.State, h.Reason)
	}
	fmt.Fprint(w, "</TargetHealthDescriptions></DescribeTargetHealthResult></DescribeTargetHealthResponse>")
}
