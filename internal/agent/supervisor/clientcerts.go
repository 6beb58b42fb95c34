package supervisor

import (
	"context"
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/sys/clock"
)

const (
	clientCertsEvery = 5 * time.Second
	clientCertsShown = 5
)

func clientCertGauge(n *node.Node) *prometheus.GaugeVec {
	return n.Gauges("client_certificate_remaining_seconds", "Time until the first certificate among the clients of this node's etcd expires, and up to four more that expire within two weeks. Only with the built-in etcd.", "client", "address")
}

// watchClientCerts warns of connected clients whose certificates expire soon. Only the built-in
// etcd can tell. The cluster's state is not affected: a client must not be able to degrade it.
func (sv *Supervisor) watchClientCerts(ctx context.Context) {
	for ; sv.Etcd.Client.Enabled() && ctx.Err() == nil; clock.Sleep(ctx, clientCertsEvery) {
		var clients, earliest []cluster.ExpiringClient
		if e := sv.Latest().Report.Etcd; e.Healthy && !e.Foreign {
			sv.askBuiltIn(ctx, cluster.ExpiringClientsPath, &clients)
			sv.askBuiltIn(ctx, cluster.EarliestClientsPath, &earliest)
		}
		sv.Notice("client certificates", renewClients(clients, time.Now()))
		sv.clientCerts.Reset()
		for _, c := range earliest[:min(len(earliest), clientCertsShown)] {
			sv.clientCerts.WithLabelValues(c.Name, c.Host).Set(time.Until(c.Expires).Seconds())
		}
	}
}

// renewClients is nil for no clients.
func renewClients(clients []cluster.ExpiringClient, now time.Time) error {
	var texts []string
	for _, c := range clients[:min(len(clients), clientCertsShown)] {
		verb := "expires"
		if c.Expires.Before(now) {
			verb = "expired"
		}
		texts = append(texts, fmt.Sprintf("%q from %s %s %s", c.Name, c.Host, verb, c.Expires.UTC().Format(time.RFC3339)))
	}
	if more := len(clients) - len(texts); more > 0 {
		texts = append(texts, fmt.Sprintf("and %d more", more))
	}
	return listed("renew the certificate of a connected client, and let it reconnect: %s", texts)
}

// askBuiltIn reads a JSON document that only the built-in etcd serves, and reports whether it got one.
func (sv *Supervisor) askBuiltIn(ctx context.Context, path string, into any) bool {
	ctx, cancel := context.WithTimeout(ctx, node.EtcdLook)
	defer cancel()
	_, err := etcd.GetJSON(ctx, sv.HTTP, sv.ClientURL()+path, into)
	return err == nil
}
