// Package cloudflare is publish.Zone on Cloudflare's DNS, by its published REST
// API. A batch is one transaction there, but nothing in it can be made to
// depend on what is in the zone, so a change looks first and is no lock.
package cloudflare

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/dns/publish"
)

// Config says which zone.
type Config struct {
	Zone string // its exact name
	ID   string // optional
	// Token is an API token that may read the zone and edit its DNS. It is asked
	// for before each call, because its file may change.
	Token func() (string, error)
	API   string // for tests; empty: Cloudflare's
}

// Zone is one zone.
type Zone struct {
	cfg Config
	api client

	id string // once found
}

// Open asks nobody yet.
func Open(c Config) *Zone {
	c.Zone = publish.CleanName(c.Zone)
	c.API = cmp.Or(c.API, "https://api.cloudflare.com/client/v4")
	return &Zone{cfg: c, api: client{base: strings.TrimSuffix(c.API, "/"), token: c.Token}}
}

// record is one record as the API has it.
type record struct {
	ID      string   `json:"id,omitempty"`
	Type    string   `json:"type"`
	Name    string   `json:"name"`
	Content string   `json:"content,omitempty"`
	TTL     int      `json:"ttl"`
	Proxied bool     `json:"proxied"`
	Data    *srvData `json:"data,omitempty"`
}

// srvData is an SRV record; the API takes it in no other form.
type srvData struct {
	Priority int    `json:"priority"`
	Weight   int    `json:"weight"`
	Port     int    `json:"port"`
	Target   string `json:"target"`
}

// List is every set at or below domain.
func (z *Zone) List(ctx context.Context, domain string) ([]publish.Set, error) {
	records, err := z.records(ctx, domain)
	if err != nil {
		return nil, err
	}
	var out []publish.Set
	for _, r := range records {
		if name := publish.CleanName(r.Name); publish.Below(name, domain) {
			out = append(out, publish.Set{Name: name, Type: r.Type, TTL: time.Duration(r.TTL) * time.Second, Values: []string{r.value()}})
		}
	}
	return publish.Group(out), nil
}

// Apply makes the changes in one batch. The records that go are found first,
// so a set that is not as it was listed is noticed, up to a moment before.
func (z *Zone) Apply(ctx context.Context, changes []publish.Change) error {
	all, err := z.records(ctx, commonDomain(changes))
	if err != nil {
		return err
	}
	var batch struct {
		Deletes []map[string]string `json:"deletes,omitempty"`
		Posts   []record            `json:"posts,omitempty"`
	}
	for _, c := range changes {
		var there []string
		for _, r := range all {
			if s := c.Set(); publish.CleanName(r.Name) == s.Name && r.Type == s.Type {
				there = append(there, r.value())
				if c.After == nil || c.After.TTL != time.Duration(r.TTL)*time.Second || !slices.Contains(c.After.Values, r.value()) {
					batch.Deletes = append(batch.Deletes, map[string]string{"id": r.ID})
				}
			}
		}
		slices.Sort(there)
		if before := values(c.Before); !slices.Equal(there, before) {
			return fmt.Errorf("changing zone %s: %s %s: %w", z.cfg.Zone, c.Set().Name, c.Set().Type, publish.ErrChanged)
		}
		for _, v := range values(c.After) {
			if c.Before != nil && c.Before.TTL == c.After.TTL && slices.Contains(there, v) {
				continue
			}
			r, err := wanted(*c.After, v)
			if err != nil {
				return err
			}
			batch.Posts = append(batch.Posts, r)
		}
	}
	id, err := z.find(ctx)
	if err != nil {
		return err
	}
	if _, err := z.api.do(ctx, "POST", "/zones/"+id+"/dns_records/batch", batch, nil); err != nil {
		return fmt.Errorf("changing zone %s: %w", z.cfg.Zone, err)
	}
	return nil
}

// commonDomain is the longest name that all changes are at or below.
func commonDomain(changes []publish.Change) (domain string) {
	for i, c := range changes {
		if i == 0 {
			domain = c.Set().Name
		}
		for domain != "" && !publish.Below(c.Set().Name, domain) {
			_, domain, _ = strings.Cut(domain, ".")
		}
	}
	return domain
}

func values(s *publish.Set) []string {
	if s == nil {
		return nil
	}
	return s.Values
}

// value is a record's value as publish.Set has it. One that goes through
// Cloudflare's proxy is another: etcd cannot be reached by it.
func (r record) value() string {
	v := r.Content
	switch {
	case r.Type == "SRV" && r.Data != nil:
		v = fmt.Sprintf("%d %d %d %s", r.Data.Priority, r.Data.Weight, r.Data.Port, r.Data.Target)
	case r.Type == "TXT" && !strings.HasPrefix(v, `"`):
		v = `"` + v + `"`
	}
	v = publish.CleanValue(r.Type, v)
	if r.Proxied {
		v = "proxied " + v
	}
	return v
}

func wanted(s publish.Set, value string) (record, error) {
	r := record{Type: s.Type, Name: s.Name, TTL: int(s.TTL / time.Second)}
	if s.Type != "SRV" {
		r.Content = value
		return r, nil
	}
	r.Data = &srvData{}
	if _, err := fmt.Sscanf(value, "%d %d %d %s", &r.Data.Priority, &r.Data.Weight, &r.Data.Port, &r.Data.Target); err != nil {
		return r, fmt.Errorf("writing %s SRV %q: %w", s.Name, value, err)
	}
	r.Data.Target = strings.TrimSuffix(r.Data.Target, ".")
	return r, nil
}

// perPage is how many records the API is asked for at once; it may give fewer.
// Calls are scarce: more than 1,200 in five minutes block all of the token's user's.
const perPage = 5000

// records are all whose names end with suffix, or an error: a page that is missing would be
// records that are not there.
func (z *Zone) records(ctx context.Context, suffix string) ([]record, error) {
	id, err := z.find(ctx)
	if err != nil {
		return nil, err
	}
	var out []record
	for page := 1; ; page++ {
		var part []record
		total, err := z.api.do(ctx, "GET", fmt.Sprintf("/zones/%s/dns_records?name.endswith=%s&per_page=%d&page=%d", id, url.QueryEscape(suffix), perPage, page), nil, &part)
		if err != nil {
			return nil, fmt.Errorf("listing zone %s: %w", z.cfg.Zone, err)
		}
		out = append(out, part...)
		switch {
		case len(out) == total:
			return out, nil
		case len(part) == 0 || len(out) > total:
			return nil, fmt.Errorf("listing zone %s: received %d records, expected %d: the zone changed during the listing", z.cfg.Zone, len(out), total)
		}
	}
}

// find is the id of the one zone with exactly our name.
func (z *Zone) find(ctx context.Context) (string, error) {
	if z.id != "" {
		return z.id, nil
	}
	type zone struct {
		ID   string `json:"id"`
		Name string `json:"name"`
	}
	var found []zone
	if z.cfg.ID != "" {
		var one zone
		if _, err := z.api.do(ctx, "GET", "/zones/"+z.cfg.ID, nil, &one); err != nil {
			return "", fmt.Errorf("looking for zone %s: %w", z.cfg.ID, err)
		}
		if one.Name != z.cfg.Zone {
			return "", fmt.Errorf("zone %s is named %s, not %s", z.cfg.ID, one.Name, z.cfg.Zone)
		}
		found = []zone{one}
	} else if _, err := z.api.do(ctx, "GET", "/zones?name="+z.cfg.Zone, nil, &found); err != nil {
		return "", fmt.Errorf("looking for zone %s: %w", z.cfg.Zone, err)
	}
	found = slices.DeleteFunc(found, func(f zone) bool { return f.Name != z.cfg.Zone })
	switch len(found) {
	case 0:
		return "", fmt.Errorf("the API token has access to no zone named exactly %s", z.cfg.Zone)
	case 1:
		z.id = found[0].ID
		return z.id, nil
	}
	return "", fmt.Errorf("%d zones are named %s; choose one with id=", len(found), z.cfg.Zone)
}
