package kubedata

import "strings"

// grants says which rights an object gives, or returns "".
func (p *Plan) grants(c *candidate) string {
	type subject struct{ Kind, Name string }
	var o struct {
		Type     string
		RoleRef  subject
		Subjects []subject
	}
	switch c.Path {
	case "roles", "clusterroles":
		return "its rules, to all who are bound to it"
	case "serviceaccounts":
		return "its unexpired tokens work again"
	case "secrets":
		if readInto(p.value(c), &o) != nil {
			return ""
		} else if o.Type == "kubernetes.io/service-account-token" || o.Type == "bootstrap.kubernetes.io/token" {
			return "this token works again"
		}
	case "rolebindings", "clusterrolebindings":
		if readInto(p.value(c), &o) != nil || len(o.Subjects) == 0 {
			return "its role, to its subjects"
		}
		var to []string
		for _, s := range o.Subjects {
			to = append(to, s.Kind+" "+s.Name)
		}
		return o.RoleRef.Kind + " " + o.RoleRef.Name + " to " + strings.Join(to, ", ")
	}
	return ""
}
