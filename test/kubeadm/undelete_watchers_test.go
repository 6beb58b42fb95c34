//go:build integration

package kubeadm

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"
)

// The API server buffers ten events for a watch of Services, and closes a watch that stays behind.
const (
	watchedServices = 100
	watchingClients = 200
)

// watchServices starts informers that each have a connection, as kube-proxy on each node does.
func (n *node) watchServices(namespace string) (stores []cache.Store) {
	scheme := runtime.NewScheme()
	must(n.t, corev1.AddToScheme(scheme))
	const pki = "/etc/kubernetes/pki/"
	config := &rest.Config{Host: "https://10.0.0.1:6443", APIPath: "/api", QPS: -1}
	config.GroupVersion, config.NegotiatedSerializer = &corev1.SchemeGroupVersion, serializer.NewCodecFactory(scheme).WithoutConversion()
	config.TLSClientConfig = rest.TLSClientConfig{CAFile: pki + "ca.crt", CertFile: pki + "apiserver-kubelet-client.crt", KeyFile: pki + "apiserver-kubelet-client.key", NextProtos: []string{"http/1.1"}}
	client, err := rest.RESTClientFor(config)
	must(n.t, err)
	for range watchingClients {
		informer := cache.NewSharedInformer(cache.NewListWatchFromClient(client, "services", namespace, fields.Everything()), &corev1.Service{}, 0)
		go informer.RunWithContext(n.t.Context())
		stores = append(stores, informer.GetStore())
	}
	return stores
}

// wantServices waits until every informer has that many Services.
func (n *node) wantServices(stores []cache.Store, want int, after string) {
	n.t.Helper()
	for deadline := time.Now().Add(90 * time.Second); ; time.Sleep(500 * time.Millisecond) {
		wrong := slices.DeleteFunc(slices.Clone(stores), func(s cache.Store) bool { return len(s.ListKeys()) == want })
		if len(wrong) == 0 {
			return
		} else if time.Now().After(deadline) {
			n.t.Fatalf("after %s, %d informers are wrong; one has %d Services, want %d", after, len(wrong), len(wrong[0].ListKeys()), want)
		}
	}
}

func watchersSeeEverything(n *node) {
	const revision = "kubectl create namespace -o jsonpath={.metadata.resourceVersion} "
	empty := n.sh(revision + "watched")
	n.sh(fmt.Sprintf(`seq -f '{"apiVersion": "v1", "kind": "Service", "metadata": {"name": "s%%g"}, "spec": {"ports": [{"port": 80}]}}' %d | kubectl -n watched create -f -`, watchedServices))
	full := n.sh(revision + "watched-mark")
	stores := n.watchServices("watched")
	n.wantServices(stores, watchedServices, "their creation")

	const rewind = "quorate rewind --yes --prefix /registry/services/specs/watched/ --at "
	for _, step := range []struct {
		command string
		want    int
	}{
		{"kubectl delete namespace watched", 0},
		{"quorate undelete namespace/watched --yes", watchedServices},
		{rewind + empty, 0},
		{rewind + full, watchedServices},
	} {
		n.sh(step.command)
		n.wantServices(stores, step.want, step.command)
		if step.want > 0 {
			n.until(fmt.Sprint("test $(kubectl get ipaddresses | grep -c services/watched/) = ", step.want))
		}
	}
}
