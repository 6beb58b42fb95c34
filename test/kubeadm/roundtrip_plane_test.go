//go:build integration

package kubeadm

import (
	"context"
	"encoding/base64"
	"fmt"
	"strings"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"
	"sigs.k8s.io/yaml"
)

type object = unstructured.Unstructured

// kinds are those that the applications use, by the name that quorate prints.
var kinds = map[string]string{
	"namespace": "v1 Namespace", "persistentvolume": "v1 PersistentVolume", "persistentvolumeclaim": "v1 PersistentVolumeClaim",
	"configmap": "v1 ConfigMap", "secret": "v1 Secret", "service": "v1 Service", "serviceaccount": "v1 ServiceAccount", "pod": "v1 Pod",
	"deployment": "apps/v1 Deployment", "statefulset": "apps/v1 StatefulSet", "job": "batch/v1 Job",
	"rolebinding": "rbac.authorization.k8s.io/v1 RoleBinding", database: "example.org/v1 Database",
}

const database = "database.example.org"

func kindOf(kind string) schema.GroupVersionKind {
	version, name, _ := strings.Cut(kinds[kind], " ")
	return schema.FromAPIVersionAndKind(version, name)
}

// plane is a control plane without nodes, so its Pods stay pending. It has an informer for each kind.
type plane struct {
	*node
	client    dynamic.Interface
	informers map[string]cache.SharedIndexInformer
	// agents has the variable that selects each idle agent. An agent serves one command at a time.
	agents chan string
	key    int // the number of the key that encrypts new Secrets

	mu      sync.Mutex
	changed map[string]time.Time // by namespace
}

const agentCount = 5

func startPlane(n *node) *plane {
	p := &plane{node: n, informers: map[string]cache.SharedIndexInformer{}, agents: make(chan string, agentCount), changed: map[string]time.Time{}}
	p.writeKeys(0)
	n.sh(`"$HERE/roundtrip/plane.sh" >plane.log 2>&1; kubectl -n kube-system create secret generic other --from-literal a=b`)
	for i := range agentCount {
		n.sh(fmt.Sprintf("mkdir store%d; quorate run --backup-only --data-dir $PWD/agent%[1]d --store $PWD/store%[1]d --agent-port 300%[1]d &>agent%[1]d.log &", i))
		p.agents <- fmt.Sprintf("QUORATE_DATA_DIR=$PWD/agent%d", i)
	}
	n.until(fmt.Sprint("test $(grep -l 'backup taken' agent*.log | wc -l) = ", agentCount))
	config := &rest.Config{Host: "https://127.0.0.1", BearerToken: "test", QPS: -1, WarningHandler: rest.NoWarnings{}}
	config.CAFile = n.dir + "/api.crt"
	p.client = dynamic.NewForConfigOrDie(config)
	for kind := range kinds {
		p.inform(kind)
	}
	go p.reconcileAll(n.t.Context())
	return p
}

func (p *plane) api(kind, namespace string) dynamic.ResourceInterface {
	k := kindOf(kind)
	if kind == "namespace" || kind == "persistentvolume" {
		namespace = ""
	}
	return p.client.Resource(k.GroupVersion().WithResource(strings.ToLower(k.Kind) + "s")).Namespace(namespace)
}

// namespaceOf counts a volume to the namespace of its claim.
func namespaceOf(o *object) string {
	switch o.GetKind() {
	case "Namespace":
		return o.GetName()
	case "PersistentVolume":
		return textAt(o, "spec", "claimRef", "namespace")
	}
	return o.GetNamespace()
}

func textAt(o *object, path ...string) string {
	value, has, _ := unstructured.NestedFieldNoCopy(o.Object, path...)
	if !has {
		return ""
	}
	return fmt.Sprint(value)
}

func (p *plane) inform(kind string) {
	api := p.api(kind, "")
	source := &cache.ListWatch{
		ListWithContextFunc:  func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) { return api.List(ctx, o) },
		WatchFuncWithContext: func(ctx context.Context, o metav1.ListOptions) (watch.Interface, error) { return api.Watch(ctx, o) },
	}
	informer := cache.NewSharedIndexInformer(source, &object{}, 0, cache.Indexers{
		"namespace": func(o any) ([]string, error) { return []string{namespaceOf(o.(*object))}, nil },
	})
	note := func(changed any) {
		if o, is := changed.(*object); is {
			p.touch(namespaceOf(o))
		}
	}
	_, err := informer.AddEventHandler(cache.ResourceEventHandlerFuncs{AddFunc: note, DeleteFunc: note, UpdateFunc: func(_, o any) { note(o) }})
	must(p.t, err)
	go informer.RunWithContext(p.t.Context())
	p.informers[kind] = informer
}

func (p *plane) touch(namespace string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.changed[namespace] = time.Now()
}

func (p *plane) quietFor(namespace string) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Since(p.changed[namespace])
}

// cached returns the objects that an informer has.
func (p *plane) cached(kind, namespace string) (all []*object) {
	found, _ := p.informers[kind].GetIndexer().ByIndex("namespace", namespace) // the index exists
	for _, o := range found {
		all = append(all, o.(*object))
	}
	return all
}

// parse returns the object KIND/NAME with the fields in a YAML flow mapping.
func parse(name, fields string) *object {
	kind, name, _ := strings.Cut(name, "/")
	o := &object{}
	if err := yaml.Unmarshal([]byte("{"+fields+"}"), &o.Object); err != nil {
		panic(fmt.Sprint(fields, ": ", err))
	}
	o.SetGroupVersionKind(kindOf(kind))
	o.SetName(name)
	return o
}

func (p *plane) create(manager, namespace, name, fields string) (*object, error) {
	kind, _, _ := strings.Cut(name, "/")
	return p.api(kind, namespace).Create(p.t.Context(), parse(name, fields), metav1.CreateOptions{FieldManager: manager})
}

func (p *plane) writeKeys(numbers ...int) {
	var keys []string
	for _, number := range numbers {
		keys = append(keys, fmt.Sprintf("{name: key%d, secret: %q}", number, base64.StdEncoding.EncodeToString(fmt.Appendf(nil, "%32d", number))))
	}
	p.write(p.dir+"/encryption.yaml", `apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources: [{resources: [secrets], providers: [{aescbc: {keys: [`+strings.Join(keys, ", ")+`]}}]}]`)
}

// useKeys restarts the API server with these keys. The first one encrypts.
func (p *plane) useKeys(numbers ...int) {
	p.writeKeys(numbers...)
	p.restart("kube-apiserver")
	p.until("kubectl get --raw /readyz")
}

func (p *plane) restart(program string) {
	p.sh(`old=$(cat ` + program + `.pid); kill -9 $old; while test "$(cat ` + program + `.pid)" = $old; do sleep 0.1; done`)
}

// rotateKey takes the steps of Kubernetes' manual, and removes the old key.
func (p *plane) rotateKey() {
	p.key++
	p.useKeys(p.key, p.key-1)
	p.encryptAgain()
	p.useKeys(p.key)
}

func (p *plane) encryptAgain() {
	p.until("kubectl get secrets -A -o json | kubectl replace --validate=false -f -")
}
