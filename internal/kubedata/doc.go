// Package kubedata understands what a Kubernetes API server stores in etcd. It decodes objects for
// people, finds deletions in a cluster's history, and plans the writes that undo them. It needs no
// API server.
package kubedata
