package kubedata

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/etcd/putback"
)

// Each way to write an old value must refuse exactly those that the live values do not vouch for.
func TestOldKeys(t *testing.T) {
	const secret, plain = "secrets/shop/db", `{"apiVersion":"v1","kind":"Secret","metadata":{"uid":"u"}}`
	values := map[string]string{ // by what the refusal names
		"identity":       plain,
		"aescbc key a,":  encryptedMagic + "aescbc:v1:a:",
		"aescbc key ab,": encryptedMagic + "aescbc:v1:ab:",
		"aesgcm key a,":  encryptedMagic + "aesgcm:v1:a:",
		"v1 provider a,": encryptedMagic + "kms:v1:a:",
		"key 1 of":       encryptedMagic + "kms:v2:a:\x12\x011",
		"key 2 of":       encryptedMagic + "kms:v2:a:\x12\x012",
	}
	planned := func(r *rig, p *Plan, err error) string {
		r.must(err)
		_, _ = p.Apply(r.t.Context()) // the preview has the reason
		return fmt.Sprint(p.Warnings, p.Objects[len(p.Objects)-1].Note)
	}
	ways := map[string]func(r *rig, old, live string) (said string){
		"undelete": func(r *rig, _, _ string) string {
			at := r.now()
			r.deleteShop()
			p, err := r.plan(at, "ns/shop")
			return planned(r, p, err)
		},
		"replace": func(r *rig, _, live string) string {
			at := r.now()
			r.del(secret)
			r.write(r.prefix+secret, []byte(live))
			r.query.Replace = true
			p, err := r.plan(at, "secret/db")
			return planned(r, p, err)
		},
		"rewind": func(r *rig, _, live string) string {
			at := r.now()
			r.write(r.prefix+secret, []byte(live))
			r.query.Rewind = true
			p, err := r.plan(at, "secret/db")
			return planned(r, p, err)
		},
		"prefix": func(r *rig, old, _ string) string {
			r.del(secret)
			v := NewPrefixValues(r, putback.Request{}, r.query.AllowOldKey)
			value, err := v.Adapt(r.t.Context(), r.prefix+secret, []byte(old), nil)
			r.write(r.prefix+secret, value)
			return fmt.Sprint(v.Warnings(), err)
		},
	}
	scenes := map[string]func(*rig){}
	for way, write := range ways {
		for needed, old := range values {
			for has, live := range values {
				for _, isAllowed := range []bool{false, true} {
					scenes[fmt.Sprint(way, " ", needed, " beside ", has, " ", isAllowed)] = func(r *rig) {
						r.query.AllowOldKey = isAllowed
						r.useKey("secrets/shop", live)
						r.write(r.prefix+secret, []byte(old))
						other := live + "\x0a\x01x"
						if live == plain {
							other = strings.Replace(plain, `"kind"`, `"data":{"a":""},"kind"`, 1)
						}
						said := write(r, old, other)
						isBack := contentDigest([]byte(r.value(secret))) == contentDigest([]byte(old))
						isNamed := strings.Contains(said, needed) && strings.Contains(said, "--allow-old-key")
						if isBack != (needed == has || isAllowed) || isNamed == isBack {
							r.t.Errorf("the Secret is %q, and the command said: %s", r.value(secret), said)
						}
						if warns := strings.Contains(said, "cannot see whether"); warns != (needed == has && has == "v1 provider a," && !isAllowed) {
							r.t.Errorf("the command said: %s", said)
						}
					}
				}
			}
		}
	}
	play(t, scenes)
}

func TestPrefixValues(t *testing.T) {
	object := func(uid string, generation, replicas int) string {
		return fmt.Sprintf(`{"apiVersion":"apps/v1","kind":"Deployment","metadata":{"uid":%q,"generation":%d},"spec":{"replicas":%d},"status":{"observedGeneration":%[2]d}}`, uid, generation, replicas)
	}
	play(t, map[string]func(*rig){"": func(r *rig) {
		r.write("/a/b/namespaces/default", []byte("{}"))
		old := object("u", 1, 3)
		for _, c := range []struct{ key, now, want string }{
			{r.prefix + web, object("u", 2, 0), `"uid":"u","generation":3},"spec":{"replicas":3},"status":{"observedGeneration":2}`},
			{"/a/b/" + web, object("u", 2, 0), `"generation":3`},
			{r.prefix + web, object("u", 3, 3), object("u", 3, 3)},
			{r.prefix + web, object("new", 4, 3), `"uid":"u","generation":5`},
			{r.prefix + web, "", old},
			{"/copy/" + web, object("u", 2, 0), old},
		} {
			var now []byte
			if c.now != "" {
				now = []byte(c.now)
			}
			got, err := NewPrefixValues(r, putback.Request{}, false).Adapt(r.t.Context(), c.key, []byte(old), now)
			r.must(err)
			r.write(r.prefix+settings, got)
			for part := range strings.SplitSeq(c.want, ",") {
				r.holds(settings, strings.Trim(part, "}"))
			}
		}
	}})
}
