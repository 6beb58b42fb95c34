// Package kube tests the Helm chart and the image of `make dist` on a real one-node Kubernetes,
// behind CoreDNS's 30 s cache. There is no kube-proxy, so clients use the pods' names.
package kube
