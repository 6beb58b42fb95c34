package supervisor

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/plan"
)

func TestSlowHandshake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, results := handshakes{}, make(chan plan.Trust, 1)
		round := func() plan.Trust {
			ctx, cancel := context.WithTimeout(t.Context(), gapLook)
			defer cancel()
			h := all.start(ctx, "b", func(ctx context.Context, _ string) plan.Trust {
				select {
				case trust := <-results:
					return trust
				case <-ctx.Done():
					return plan.TrustUnknown
				}
			})
			h.await(ctx)
			return h.trust
		}
		round()
		results <- plan.TrustOtherCA
		if late, next := round(), round(); late != plan.TrustOtherCA || next != late {
			t.Errorf("a late result gives %q, and then %q", late, next)
		}
		for began := time.Now(); round() != plan.TrustUnknown; {
			if time.Since(began) > handshakeLimit {
				t.Fatal("the result outlives a port that does not respond")
			}
		}
		results <- plan.TrustRefused
		if first, next := round(), round(); first != plan.TrustRefused || next != plan.TrustUnknown {
			t.Errorf("a refusal gives %q, and then %q", first, next)
		}
		close(results)
	})
}
