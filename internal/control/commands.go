package control

import "regexp"

// The commands that messages name, by what they connect to. The page and `quorate status` complete them, so
// that they work when pasted. `quorate leave` is left out: it acts on the agent that it asks, and a
// message may be about another node. The page's script uses these too, so keep to JavaScript's syntax.
var (
	AgentCommand = regexp.MustCompile(`^quorate (status|recover|resume|pause|acknowledge|roll|upgrade|rewind|swap-stores|top|report|backup (create|list))( |$)`)
	StoreCommand = regexp.MustCompile(`^quorate (data [a-z]+|restore|backup (verify|prune|import|export))( |$)`)
	NodeCommand  = regexp.MustCompile(`^quorate (etcdctl|doctor|journal|set-password|restore --in-place)( |$)`) // it works only on a node
)
