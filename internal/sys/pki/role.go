package pki

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"os"
	"slices"
	"strings"
)

// Role is what a certificate may do. On the agent's port, each role includes those before it.
type Role string

// The roles. A member has an operator's rights because agents forward orders to the leader's agent.
const (
	Client   Role = "client"
	Viewer   Role = "viewer"
	Operator Role = "operator"
	Member   Role = "member"
)

var roles = []Role{Client, Viewer, Operator, Member}

// Includes reports whether r has the rights of need. Nobody has those of an unknown role.
func (r Role) Includes(need Role) bool {
	i := slices.Index(roles, need)
	return i >= 0 && slices.Index(roles, r) >= i
}

// rolePrefix marks the organizational unit (OU) that holds a certificate's role.
const rolePrefix = "quorate:"

func (r Role) subject(name string) pkix.Name {
	return pkix.Name{CommonName: name, OrganizationalUnit: []string{rolePrefix + string(r)}}
}

// temporaryUnit is a second OU, of the certificates from IssueTemporary.
const temporaryUnit = "quorate command"

// IsSelfIssued reports that an agent or a command has issued c for itself, so that no person renews it.
func IsSelfIssued(c *x509.Certificate) bool {
	units := c.Subject.OrganizationalUnit
	return slices.Contains(units, rolePrefix+string(Member)) || slices.Contains(units, temporaryUnit)
}

// RoleIn returns the role that is written in a certificate.
func RoleIn(c *x509.Certificate) (_ Role, written bool) {
	for _, unit := range c.Subject.OrganizationalUnit {
		if role, ok := strings.CutPrefix(unit, rolePrefix); ok {
			return Role(role), true
		}
	}
	return "", false
}

// Policy gives verified certificates their roles.
type Policy struct {
	Dir       string   // the CA directory, if the node issues its own certificates; the other fields are for the owner's CA
	Operators []string // common names
	// Members are the common names that agents use, if their certificates name no host.
	Members []string
	// NoViewers denies everything to certificates that are not named.
	NoViewers bool
}

// RoleOf returns the role of a verified chain. hosts are those of the cluster's nodes.
func (p Policy) RoleOf(chain []*x509.Certificate, hosts func() []string) Role {
	c := chain[0]
	switch role, written := RoleIn(c); {
	case written:
		return role
	case p.Dir != "" && TrustedAsPeer(p.Dir, chain...): // as an etcd peer, it controls the cluster anyway
		return Member
	case p.Dir != "":
		return Client
	case slices.ContainsFunc(hosts(), func(h string) bool { return c.VerifyHostname(h) == nil }), slices.Contains(p.Members, c.Subject.CommonName):
		return Member
	case slices.Contains(p.Operators, c.Subject.CommonName):
		return Operator
	case p.NoViewers:
		return Client
	}
	return Viewer
}

const policyVar = "QUORATE_ROLES"

// Env is the variable by which an agent hands its policy to the built-in etcd.
func (p Policy) Env() string {
	text, _ := json.Marshal(p) // strings always encode
	return policyVar + "=" + string(text)
}

// PolicyFromEnv reverses Env. Without the variable, the policy names nobody.
func PolicyFromEnv() (p Policy) {
	_ = json.Unmarshal([]byte(os.Getenv(policyVar)), &p)
	return p
}
