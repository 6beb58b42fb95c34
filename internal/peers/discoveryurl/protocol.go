package discoveryurl

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/peers/registry"
)

// The keys, relative to the token. The service does not list those that begin with an underscore.
const (
	sizeKey     = "/_config/size"
	membersKey  = "/"
	diskKey     = "/_quorate-disk-"
	foundersKey = "/_quorate-founders"
	notedKey    = "/_quorate-noted" // registry.State.Noted, separated by commas
)

// protocol is registry.Protocol on etcd's v2 keys API.
type protocol struct {
	base string // the token's URL, without a trailing slash
	http *http.Client
}

func (p protocol) List(ctx context.Context) (int, []registry.Entry, error) {
	a, err := p.ask(ctx, http.MethodGet, sizeKey, "", nil)
	if err == nil && a.Node == nil {
		err = errNoNode
	}
	if err != nil {
		return 0, nil, fmt.Errorf("reading the cluster size: %w", err)
	}
	size, err := registry.Size(a.Node.Value)
	if err != nil {
		return 0, nil, err
	}
	entries, err := p.entries(ctx)
	return size, entries, err
}

func (p protocol) entries(ctx context.Context) (entries []registry.Entry, err error) {
	a, err := p.ask(ctx, http.MethodGet, "", "", nil)
	if err == nil {
		entries, err = a.entries()
	}
	if err != nil {
		return nil, fmt.Errorf("reading the registrations: %w", err)
	}
	return entries, nil
}

// Read reads one key after another. The state's version is the text of notedKey.
func (p protocol) Read(ctx context.Context) (state registry.State, err error) {
	if state.Entries, err = p.entries(ctx); err != nil {
		return state, err
	}
	if state.Version, err = p.Get(ctx, notedKey); err != nil {
		return state, err
	}
	state.Noted = strings.FieldsFunc(state.Version, func(r rune) bool { return r == ',' })
	state.Founders, err = p.Get(ctx, foundersKey)
	return state, err
}

func (p protocol) Get(ctx context.Context, key string) (string, error) {
	a, err := p.ask(ctx, http.MethodGet, key, "", nil)
	switch {
	case errors.Is(err, errNoKey): // the API's own error code; a proxy's 404 proves nothing
		return "", nil
	case err != nil:
		return "", err
	case a.Node == nil:
		return "", errNoNode
	}
	return a.Node.Value, nil
}

func (p protocol) Create(ctx context.Context, key, value string) error {
	_, err := p.ask(ctx, http.MethodPut, key, "prevExist=false", url.Values{"value": {value}})
	if errors.Is(err, errExists) {
		return nil
	}
	return err
}

func (p protocol) Put(ctx context.Context, key, value string) error {
	_, err := p.ask(ctx, http.MethodPut, key, "", url.Values{"value": {value}})
	return err
}

// Apply writes one key at a time. It adds notes first and removes them last: a note without
// a registration is harmless, but a registration that was never noted would stay for ever.
func (p protocol) Apply(ctx context.Context, state registry.State, changes registry.Changes) error {
	if state.Founders == "" {
		if err := p.Create(ctx, foundersKey, registry.Elsewhere); err != nil {
			return err
		}
	}
	ids := slices.Concat(state.Noted, changes.Note)
	noted, err := p.replaceNoted(ctx, state.Version, ids)
	if err != nil {
		return err
	}
	for _, e := range changes.Add {
		if err := p.Create(ctx, membersKey+e.ID, e.Value); err != nil {
			return err
		}
	}
	for _, id := range changes.Drop {
		if _, err := p.ask(ctx, http.MethodDelete, membersKey+id, "", nil); err != nil && !errors.Is(err, errNoKey) {
			return err
		}
	}
	_, err = p.replaceNoted(ctx, noted, slices.DeleteFunc(ids, func(id string) bool { return slices.Contains(changes.Drop, id) }))
	return err
}

// replaceNoted writes the IDs if the key still has the old text, and returns the new text.
func (p protocol) replaceNoted(ctx context.Context, old string, ids []string) (string, error) {
	text, condition := strings.Join(slices.Compact(slices.Sorted(slices.Values(ids))), ","), "prevExist=false"
	if old != "" {
		condition = "prevValue=" + url.QueryEscape(old)
	}
	if text == "" {
		text = "," // the API treats an empty value as none
	}
	if text == old || len(ids) == 0 && old == "" {
		return old, nil
	}
	_, err := p.ask(ctx, http.MethodPut, notedKey, condition, url.Values{"value": {text}})
	if errors.Is(err, errExists) {
		err = errDiffers
	}
	return text, err
}
