// Package kube talks to the Kubernetes API server with a pod's service account. It reads
// objects, keeps a ledger in ConfigMaps, and resolves the names of a StatefulSet's pods.
//
// It uses only client-go's REST layer, with small structs for the few fields that quorate
// needs. That keeps client-go's generated clients out of the binary. Kubernetes' API types
// are linked, because package kubedata decodes them.
package kube

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/client-go/rest"

	"github.com/quorate/quorate/internal/sys/redial"
)

// ErrNotFound means that the API server itself said that there is no such object.
var ErrNotFound = errors.New("not found")

// requestLimit bounds a request whose context allows more.
const requestLimit = 10 * time.Second

const namespaceFile = "/var/run/secrets/kubernetes.io/serviceaccount/namespace"

// Client is safe for concurrent use. It reads its credentials at the first request, and a
// token file again every minute, because the kubelet rotates it.
type Client struct {
	config func() (*rest.Config, error)

	mu   sync.Mutex
	rest *rest.RESTClient
}

// InCluster returns a client with this pod's service account.
func InCluster() *Client {
	return &Client{config: func() (*rest.Config, error) {
		c, err := rest.InClusterConfig()
		if err != nil {
			return nil, fmt.Errorf("kubernetes:// works only in a pod with a service account token: %w", err)
		}
		return c, nil
	}}
}

// At returns a client of the API server at a URL, with the token in a file.
func At(url, tokenFile string) *Client {
	return &Client{config: func() (*rest.Config, error) { return &rest.Config{Host: url, BearerTokenFile: tokenFile}, nil }}
}

// OwnNamespace returns this pod's namespace.
func OwnNamespace() (string, error) {
	raw, err := os.ReadFile(namespaceFile)
	if err != nil {
		return "", fmt.Errorf("kubernetes:// works only in a pod with a service account token: %w", err)
	}
	return strings.TrimSpace(string(raw)), nil
}

func (c *Client) connect() (*rest.RESTClient, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.rest != nil {
		return c.rest, nil
	}
	config, err := c.config()
	if err != nil {
		return nil, err
	}
	scheme, v1 := runtime.NewScheme(), schema.GroupVersion{Version: "v1"}
	metav1.AddToGroupVersion(scheme, v1) // to decode the Status of a failure
	config.GroupVersion, config.NegotiatedSerializer = &v1, serializer.NewCodecFactory(scheme).WithoutConversion()
	config.UserAgent, config.ContentType = "quorate", runtime.ContentTypeJSON
	config.QPS = -1 // the callers pace themselves, and a veto must not queue behind discovery
	authenticated, err := rest.HTTPWrappersForConfig(config, transport(config))
	if err != nil {
		return nil, err
	}
	c.rest, err = rest.RESTClientForConfigAndClient(config, &http.Client{Transport: authenticated})
	return c.rest, err
}

// transport uses new connections after a request hangs. client-go makes each of its transports,
// and so still reloads the CA file.
func transport(config *rest.Config) http.RoundTripper {
	return redial.New(func(life context.Context) (http.RoundTripper, error) {
		return rest.TransportFor(&rest.Config{
			TLSClientConfig: config.TLSClientConfig,
			Transport:       config.Transport,
			Dial:            redial.Dialer(life, config.Dial),
			// This is the default. Naming it keeps the transport out of client-go's global cache.
			Proxy: utilnet.NewProxierWithNoProxyCIDR(http.ProxyFromEnvironment),
		})
	})
}

// Ref names an object, or without Name all objects of a resource.
type Ref struct {
	Resource  string // such as pods
	Namespace string // empty for nodes
	Name      string
}

func (r Ref) path() string {
	path := "/api/v1"
	if r.Resource == "statefulsets" {
		path = "/apis/apps/v1"
	}
	if r.Namespace != "" {
		path += "/namespaces/" + r.Namespace
	}
	return strings.TrimSuffix(path+"/"+r.Resource+"/"+r.Name, "/")
}

func (r Ref) String() string { return strings.TrimSuffix(r.Resource+"/"+r.Name, "/") }

// Get reads one object. The read is linearizable.
func (c *Client) Get(ctx context.Context, r Ref, into any) error {
	return c.do(ctx, "GET", r, "", nil, into)
}

// List reads the objects that match a label selector, which may be empty.
func List[T any](ctx context.Context, c *Client, r Ref, selector string) ([]T, error) {
	var list struct{ Items []T }
	err := c.do(ctx, "GET", r, "labelSelector="+selector, nil, &list)
	return list.Items, err
}

// do makes one request. param is empty, or a query parameter as NAME=VALUE, not escaped.
func (c *Client) do(ctx context.Context, method string, r Ref, param string, body, into any) error {
	api, err := c.connect()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()
	request := api.Verb(method).AbsPath(r.path()).MaxRetries(1)
	if name, value, _ := strings.Cut(param, "="); value != "" {
		request.Param(name, value)
	}
	if body != nil {
		raw, err := json.Marshal(body)
		if err != nil {
			return err
		}
		request.SetHeader("Content-Type", runtime.ContentTypeJSON).Body(raw)
	}
	result := request.Do(ctx)
	switch err := result.Error(); {
	case provesAbsence(err, r):
		return fmt.Errorf("%s in namespace %s: %w", r, r.Namespace, ErrNotFound)
	case err != nil:
		return fmt.Errorf("asking the API server for %s: %w", r, err)
	case into == nil:
		return nil
	}
	raw, _ := result.Raw() // its error is result.Error's
	if err := json.Unmarshal(raw, into); err != nil {
		return fmt.Errorf("parsing %s: %w", r, err)
	}
	return nil
}

// provesAbsence is false for the 404 of a proxy, a missing namespace, or a server that is starting.
func provesAbsence(err error, r Ref) bool {
	var status *apierrors.StatusError
	if !errors.As(err, &status) || !apierrors.IsNotFound(err) || apierrors.IsUnexpectedServerError(err) {
		return false
	}
	d := status.ErrStatus.Details
	return d != nil && d.Kind == r.Resource && d.Name == r.Name && r.Name != ""
}

// Meta is an object's metadata.
type Meta struct {
	Name            string            `json:"name"`
	UID             string            `json:"uid,omitempty"`
	ResourceVersion string            `json:"resourceVersion,omitempty"`
	Generation      int64             `json:"generation,omitempty"`
	Labels          map[string]string `json:"labels,omitempty"`
	Annotations     map[string]string `json:"annotations,omitempty"`
	Deleted         string            `json:"deletionTimestamp,omitempty"`
}

// Object is any object of which only the metadata matters.
type Object struct{ Metadata Meta }

// Pod is the part of a pod that quorate reads.
type Pod struct {
	Metadata Meta
	Spec     struct {
		NodeName                      string
		TerminationGracePeriodSeconds int
	}
	Status struct{ PodIP string }
}

// IsForbidden reports that the service account lacks a right, or has been deleted.
func IsForbidden(err error) bool { return apierrors.IsForbidden(err) || apierrors.IsUnauthorized(err) }
