package kubedata

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/agnivade/levenshtein"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/quorate/quorate/internal/sys/human"
)

// Kind is one resource of the API, with the names that kubectl takes for it.
type Kind struct {
	Kind, Group string
	Names       []string // the plural, the singular and short ones
	Namespaced  bool
}

// The paths below the etcd prefix that have rules of their own.
const (
	namespaces   = "namespaces"
	definitions  = "apiextensions.k8s.io/customresourcedefinitions"
	apiServices  = "apiregistration.k8s.io/apiservices"
	services     = "services/specs"
	endpoints    = "services/endpoints"
	claims       = "persistentvolumeclaims"
	volumes      = "persistentvolumes"
	statefulSets = "statefulsets"
	// releases stands for Helm's releases. No key has this path.
	releases = "helm"
)

// OpenShift keeps its own kinds below a second prefix. Here their paths begin with openShiftPath.
const (
	openShiftMainPrefix = "/kubernetes.io/"
	openShiftPrefix     = "/openshift.io/"
	openShiftPath       = "openshift/"
)

// builtIn has a line for each kind: its path, its scope, Kind.group, and further names. A kind
// that is missing here is learned from its objects, and lacks only its short names.
const builtIn = `configmaps ns ConfigMap cm
controllers ns ReplicationController replicationcontrollers rc
events ns Event ev
helm ns Helm
limitranges ns LimitRange limits
minions - Node nodes no
namespaces - Namespace ns
persistentvolumeclaims ns PersistentVolumeClaim pvc
persistentvolumes - PersistentVolume pv
pods ns Pod po
podtemplates ns PodTemplate
resourcequotas ns ResourceQuota quota
secrets ns Secret
serviceaccounts ns ServiceAccount sa
services/endpoints ns Endpoints endpoint ep
services/specs ns Service services svc
apiextensions.k8s.io/customresourcedefinitions - CustomResourceDefinition.apiextensions.k8s.io crd crds
apiregistration.k8s.io/apiservices - APIService.apiregistration.k8s.io
controllerrevisions ns ControllerRevision.apps
daemonsets ns DaemonSet.apps ds
deployments ns Deployment.apps deploy
replicasets ns ReplicaSet.apps rs
statefulsets ns StatefulSet.apps sts
horizontalpodautoscalers ns HorizontalPodAutoscaler.autoscaling hpa
cronjobs ns CronJob.batch cj
jobs ns Job.batch
certificatesigningrequests - CertificateSigningRequest.certificates.k8s.io csr
leases ns Lease.coordination.k8s.io
endpointslices ns EndpointSlice.discovery.k8s.io
ingress ns Ingress.networking.k8s.io ingresses ing
ipaddresses - IPAddress.networking.k8s.io ip
networkpolicies ns NetworkPolicy.networking.k8s.io netpol
poddisruptionbudgets ns PodDisruptionBudget.policy pdb
clusterrolebindings - ClusterRoleBinding.rbac.authorization.k8s.io
clusterroles - ClusterRole.rbac.authorization.k8s.io
rolebindings ns RoleBinding.rbac.authorization.k8s.io
roles ns Role.rbac.authorization.k8s.io
priorityclasses - PriorityClass.scheduling.k8s.io pc
storageclasses - StorageClass.storage.k8s.io sc
volumeattributesclasses - VolumeAttributesClass.storage.k8s.io vac`

const openShiftKinds = `openshift/buildconfigs ns BuildConfig.build.openshift.io bc
openshift/deploymentconfigs ns DeploymentConfig.apps.openshift.io dc
openshift/imagestreams ns ImageStream.image.openshift.io is
openshift/routes ns Route.route.openshift.io
`

// Name is where an object is stored: PREFIX/Path/Namespace/Name.
type Name struct{ Path, Namespace, Name string }

func (n Name) compare(m Name) int {
	return cmp.Or(strings.Compare(n.Path, m.Path), strings.Compare(n.Namespace, m.Namespace), strings.Compare(n.Name, m.Name))
}

func isCustom(path string) bool {
	return strings.Contains(path, ".") && path != definitions && !strings.HasPrefix(path, "apiregistration.k8s.io/")
}

func (n Name) isContainer() bool { return n.Path == namespaces || n.Path == definitions }

// containers returns the namespace and the CRD whose deletion takes the object.
func (n Name) containers() (all []Name) {
	if n.Namespace != "" {
		all = append(all, Name{namespaces, "", n.Namespace})
	}
	if group, plural, _ := strings.Cut(n.Path, "/"); isCustom(n.Path) {
		all = append(all, Name{definitions, "", plural + "." + group})
	}
	return all
}

// Catalog knows the keys and the kinds of one Kubernetes cluster.
type Catalog struct {
	Prefix string            // with a slash at each end
	Kinds  map[string]Kind   // by path
	Paths  map[string]string // by Kind.group
}

func newCatalog(prefix string) Catalog {
	c := Catalog{prefix, map[string]Kind{}, map[string]string{}}
	lines := builtIn
	if prefix == openShiftMainPrefix {
		lines = openShiftKinds + lines
	}
	for line := range strings.Lines(lines) {
		words := strings.Fields(line)
		kind, group, _ := strings.Cut(words[2], ".")
		c.add(words[0], Kind{kind, group, words[3:], words[1] == "ns"})
	}
	return c
}

func (c Catalog) add(path string, k Kind) {
	k.Names = append(k.Names, strings.ToLower(k.Kind), path[strings.Index(path, "/")+1:])
	c.Kinds[path], c.Paths[k.Kind+"."+k.Group] = k, path
}

// learnsFrom reports that read would learn a kind from that object.
func (c Catalog) learnsFrom(n Name) bool { return n.Path == definitions || c.Kinds[n.Path].Kind == "" }

// read returns an object's header. It learns the object's kind, and the kind that a CRD defines.
func (c Catalog) read(n Name, value []byte) header {
	h := headerOf(value)
	if c.Kinds[n.Path].Kind == "" {
		group := h.Type.GroupVersionKind().Group
		if isCustom(n.Path) {
			group, _, _ = strings.Cut(n.Path, "/")
		}
		c.add(n.Path, Kind{Kind: h.Type.Kind, Group: group, Namespaced: n.Namespace != ""})
	}
	var crd struct {
		Spec struct {
			Group, Scope string
			Names        struct {
				Kind, Plural, Singular string
				ShortNames             []string
			}
		}
	}
	if n.Path == definitions && readInto(value, &crd) == nil && crd.Spec.Names.Plural != "" {
		s := crd.Spec
		c.add(s.Group+"/"+s.Names.Plural, Kind{s.Names.Kind, s.Group, append(s.Names.ShortNames, s.Names.Singular), s.Scope != "Cluster"})
	}
	return h
}

// parse returns the name in a key. Events and the API server's own records have none.
func (c Catalog) parse(key string) (Name, bool) {
	rest, ours := strings.CutPrefix(key, c.Prefix)
	if own, is := strings.CutPrefix(key, openShiftPrefix); is && c.Prefix == openShiftMainPrefix {
		rest, ours = openShiftPath+own, !strings.HasPrefix(own, "oauth/") // a revoked login must not come back
	}
	if !ours {
		return Name{}, false
	}
	parts := strings.Split(rest, "/")
	hasLongPath := strings.Contains(parts[0], ".") || parts[0] == "services" || parts[0]+"/" == openShiftPath
	if len(parts) > 2 && hasLongPath {
		parts = slices.Replace(parts, 0, 2, parts[0]+"/"+parts[1])
	}
	switch {
	case slices.Contains([]string{"events", "masterleases", "peerserverleases", "ranges", releases}, parts[0]):
	case len(parts) == 2:
		return Name{parts[0], "", parts[1]}, true
	case len(parts) == 3:
		return Name{parts[0], parts[1], parts[2]}, true
	}
	return Name{}, false
}

// key is the key of an object. Without a name, it is the prefix of a kind or of its part of a namespace.
func (c Catalog) key(n Name) string {
	kind := c.Prefix + n.Path
	if own, is := strings.CutPrefix(n.Path, openShiftPath); is && c.Prefix == openShiftMainPrefix {
		kind = openShiftPrefix + own
	}
	if n.Namespace == "" {
		return kind + "/" + n.Name
	}
	return kind + "/" + n.Namespace + "/" + n.Name
}

// owner returns where a dependent's owner is stored. Its Path is empty if the kind is unknown.
func (c Catalog) owner(dependent Name, ref metav1.OwnerReference) Name {
	return c.named(c.Paths[ref.Kind+"."+schema.FromAPIVersionAndKind(ref.APIVersion, "").Group], dependent.Namespace, ref.Name)
}

func (c Catalog) named(path, namespace, name string) Name {
	if !c.Kinds[path].Namespaced {
		namespace = ""
	}
	return Name{path, namespace, name}
}

var leadingVersion = regexp.MustCompile(`^v\d+((alpha|beta)\d+)?(\.|$)`)

// resolve returns the paths that a kind such as deploy, Deployment or deployments.v1.apps may
// mean. As in kubectl, a built-in kind hides a custom one.
func (c Catalog) resolve(typed string) (paths []string) {
	name, group, _ := strings.Cut(strings.ToLower(typed), ".")
	group = leadingVersion.ReplaceAllString(group, "")
	var exact []string
	for path, k := range c.Kinds {
		if name == "" || !slices.Contains(k.Names, name) || !strings.HasPrefix(k.Group, group) {
			continue
		}
		if paths = append(paths, path); k.Group == group || !isCustom(path) && group == "" {
			exact = append(exact, path)
		}
	}
	if len(exact) > 0 {
		paths = exact
	}
	slices.Sort(paths)
	return paths
}

// checkKind refuses a likely misspelling. Any other unknown kind is searched for, because the log
// may hold its deleted CRD.
func (c Catalog) checkKind(typed string) error {
	if strings.Contains(typed, ".") || len(c.resolve(typed)) > 0 {
		return nil
	}
	nearest, distance := "", min(len(typed)/5, 2)+1
	for _, path := range slices.Sorted(maps.Keys(c.Kinds)) {
		for _, name := range c.Kinds[path].Names {
			if d := levenshtein.ComputeDistance(strings.ToLower(typed), name); d < distance {
				nearest, distance = name, d
			}
		}
	}
	if nearest == "" {
		return nil
	}
	return fmt.Errorf("unknown kind %q; did you mean %s? If not, write it as KIND.GROUP", typed, human.Escaped(nearest))
}

// ref describes an object for people and for JSON.
func (c Catalog) ref(n Name) Ref {
	k := c.Kinds[n.Path]
	r := Ref{Key: c.key(n), Kind: cmp.Or(k.Kind, n.Path[strings.Index(n.Path, "/")+1:]), Namespace: n.Namespace, Name: n.Name}
	if isCustom(n.Path) {
		r.Group, _, _ = strings.Cut(n.Path, "/")
	}
	return r
}

// isMadeAgain reports whether a controller replaces the object, so that the old one would only be in the way.
func isMadeAgain(n Name, h header) bool {
	switch n.Path {
	case "leases", "ipaddresses", "volumeattachments", "csistoragecapacities", "resourceslices":
		return true
	case "pods":
		return h.hasController()
	case "configmaps":
		return n.Name == "kube-root-ca.crt"
	}
	return h.Generated && (n.Path == endpoints || n.Path == "endpointslices" || n.Path == apiServices)
}
