package proxy

import (
	"context"

	"google.golang.org/grpc/metadata"
)

// repeatedByClients are the writes that etcd's client sends again after the code Unavailable.
var repeatedByClients = map[string]bool{"/etcdserverpb.Lease/LeaseGrant": true, "/etcdserverpb.Lease/LeaseRevoke": true}

// attempt is call, except that a lease write ends with Unavailable once waiting has ended and its
// member no longer serves. A follower of an unresponsive leader would time it out, and the client would
// repeat it. The proxy's connection to that leader takes much longer to fail.
func (b backend) attempt(client, waiting context.Context, method string, k kind, request, answer *frame) (header, trailer metadata.MD, sent bool, err error) {
	if !repeatedByClients[method] {
		return b.call(client, method, k, request, answer)
	}
	ctx, cancel := context.WithCancel(client)
	defer cancel()
	defer context.AfterFunc(b.unfit, func() { context.AfterFunc(waiting, cancel) })()
	header, trailer, sent, err = b.call(ctx, method, k, request, answer)
	return header, trailer, sent, b.endOf(client, err)
}
