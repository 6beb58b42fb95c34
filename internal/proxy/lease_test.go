package proxy

import (
	"context"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// TestWriteAtUnresponsiveMember: a lease write ends with the code on which etcd's client repeats it.
// Other writes, and lease writes that have not waited long, get the member's answer.
func TestWriteAtUnresponsiveMember(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		method string
		waited bool
		want   codes.Code
	}{
		"a grant":        {"/etcdserverpb.Lease/LeaseGrant", true, codes.Unavailable},
		"a revocation":   {"/etcdserverpb.Lease/LeaseRevoke", true, codes.Unavailable},
		"a recent grant": {"/etcdserverpb.Lease/LeaseGrant", false, codes.OK},
		"a put":          {"/etcdserverpb.KV/Put", true, codes.OK},
	} {
		t.Run(name, func(t *testing.T) {
			do, begun, finish := held()
			b, err := newServer(t, "127.0.0.1:0", do).fleet().choose(t.Context(), writes, nil)
			must(t, err)
			waiting, enough := context.WithCancel(t.Context())
			defer enough()
			go func() {
				<-begun
				if b.fail(); row.waited {
					enough()
				}
				if row.want != codes.OK {
					<-t.Context().Done()
				}
				close(finish)
			}()
			request, answer := frame("k"), frame{}
			_, _, sent, err := b.attempt(t.Context(), waiting, row.method, writes, &request, &answer)
			if status.Code(err) != row.want || again(writes, sent, err) {
				t.Errorf("sent %t: %v; want %s, and no retry by the proxy", sent, err, row.want)
			}
		})
	}
}
