// Package discoveryurl is a peers source in a v2 discovery URL, as etcd's
// --discovery takes it, for those who still run such a service:
//
//	https://HOST/TOKEN?every=5s&cacert=FILE&cert=FILE&key=FILE
//	http://HOST:2379/v2/keys/discovery/TOKEN     the service's protocol is etcd's v2 keys
//
// The options are quorate's and never sent. GET TOKEN lists registrations, GET
// TOKEN/_config/size says how many found the cluster, and PUT TOKEN/ID with
// prevExist=false registers. The view is all that are registered, the first
// ones first, and the token's size; it is not authoritative.
//
// View only reads; Register and Sync write. Registrations are kept in step with
// the membership as in the v3 registry, whose promise is the same, though one key
// at a time: the protocol has no transactions. Keys of ours begin with an
// underscore, and the service lists none of those. The token is a secret (who
// has it may register), so no error shows it.
package discoveryurl

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/peers/entry"
	"github.com/quorate/quorate/internal/peers/query"
	"github.com/quorate/quorate/internal/peers/registry"
	"github.com/quorate/quorate/internal/sys/tlsfiles"
)

// Source reads one token's registrations. Safe for concurrent use.
type Source struct {
	*registry.Source
	protocol protocol
}

// patience is how long one request may take.
const patience = 4 * time.Second

// Open takes the URL and asks nobody.
func Open(raw string, ports entry.Ports) (*Source, error) {
	u, err := url.Parse(raw)
	if err != nil {
		return nil, errors.New("want https://host/TOKEN")
	}
	q := query.Of(u)
	files := tlsfiles.Files{CA: q.Text("cacert"), Cert: q.Text("cert"), Key: q.Text("key")}
	every := q.Duration("every", 5*time.Second, 0)
	if (u.Scheme != "http" && u.Scheme != "https") || u.Host == "" || u.User != nil || u.Fragment != "" || strings.Trim(u.Path, "/") == "" {
		q.Refuse(u.Scheme, "want https://host/TOKEN, without a user")
	}
	if (files.Cert == "") != (files.Key == "") {
		q.Refuse("cert", "want cert= and key= together")
	}
	if u.Scheme == "http" && !files.Empty() {
		q.Refuse("cacert", "want https")
	}
	if err := q.Err(); err != nil {
		return nil, err
	}
	u.RawQuery, u.ForceQuery = "", false
	p := protocol{base: strings.TrimRight(u.String(), "/"), http: &http.Client{}}
	if !files.Empty() {
		p.http = files.HTTPClient(patience)
	}
	keys := registry.Keys{Founders: foundersKey, MemberPrefix: membersKey, MarkPrefix: diskKey}
	return &Source{registry.NewSource(p, keys, "the discovery URL at "+u.Host, ports, every), p}, nil
}

// ask sends one request of the v2 keys API.
func (p protocol) ask(ctx context.Context, method, part, query string, form url.Values) (answer, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, patience, fmt.Errorf("no answer within %s", patience))
	defer cancel()
	u := p.base + part
	if query != "" {
		u += "?" + query
	}
	req, err := http.NewRequestWithContext(ctx, method, u, strings.NewReader(form.Encode()))
	if err != nil {
		return answer{}, bare(err)
	}
	if form != nil {
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	resp, err := p.http.Do(req)
	if err != nil && ctx.Err() != nil {
		return answer{}, context.Cause(ctx)
	}
	if err != nil {
		return answer{}, bare(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, limit+1))
	if err != nil {
		return answer{}, bare(err)
	}
	return read(resp.StatusCode, body)
}

// bare is err without the URL, which holds the token.
func bare(err error) error {
	if at, ok := errors.AsType[*url.Error](err); ok {
		return at.Err
	}
	return err
}
