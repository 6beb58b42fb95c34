package app

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/kube"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/peers/kubernetes"
	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/sys/pid1"
)

// kubernetes adds what a StatefulSet's pod needs: a ledger in ConfigMaps if there is no store,
// and the pods' addresses from the API server, for this process and for the built-in etcd.
func (w *Wiring) kubernetes() error {
	source, ok := w.Parts.Source.(*kubernetes.Source)
	if !ok {
		return nil
	}
	records, err := source.Ledger(w.Config.Cluster)
	if labels := strings.Split(w.Config.Host, "."); input.IsUnavailable(err) && len(labels) > 3 && labels[3] == "svc" {
		records.Namespace = labels[2] // the service account is not mounted yet
	} else if err != nil {
		return fmt.Errorf("peers: %v", err) // not as unavailable: nothing says where the ledger is
	}
	if w.Parts.Store == nil {
		w.Parts.Ledger = records
	} else {
		w.Parts.MayBootstrap = func(ctx context.Context) error { return noLedgerIn(ctx, records) }
	}
	if _, domain, _ := strings.Cut(w.Config.Host, "."); strings.Contains(domain, ".svc.") {
		net.DefaultResolver = kube.Resolver(records.Client, domain)
		w.Parts.Environ = append(w.Parts.Environ, etcd.PodDomainVar+"="+domain)
	}
	if err != nil {
		return fmt.Errorf("peers: %w", err)
	}
	return nil
}

// noLedgerIn keeps a newly added store, which is empty, from passing for a new cluster's.
func noLedgerIn(ctx context.Context, records *kube.Records) error {
	c, err := ledger.Open(records, records.Cluster).Charter(ctx, 0)
	switch {
	case errors.Is(err, ledger.ErrNone):
		return nil
	case err != nil:
		return err
	}
	return fmt.Errorf("the store is empty, but the %s record epoch %d of this cluster: set the store to none until the cluster has recovered, "+
		"or allow a new, empty cluster with `kubectl delete configmap -n %s -l %s=%s`", records, c.Epoch, records.Namespace, kube.LedgerLabel, records.Set)
}

// ledgerUnreadable checks a ledger in ConfigMaps.
func (s *start) ledgerUnreadable(ctx context.Context) error {
	if s.Parts.Ledger == nil {
		return nil
	}
	if _, err := ledger.Open(s.Parts.Ledger, s.Config.Cluster).Charter(ctx, 0); !errors.Is(err, ledger.ErrNone) {
		return err
	}
	return nil
}

// bootstrapHint says in Kubernetes' terms what may keep a pod from bootstrapping.
func bootstrapHint(c config.Config, readsStatefulSet bool) string {
	switch {
	case readsStatefulSet && c.RefuseNew() != nil:
		return "with the Helm chart, set store.url and store.keysSecret, or store.url=none. To do without TLS or keys, set config.insecure=true. Then delete the pods"
	case !readsStatefulSet && pid1.InPod():
		return "in Kubernetes, the StatefulSet needs podManagementPolicy: Parallel, and its Service publishNotReadyAddresses: true"
	}
	return ""
}
