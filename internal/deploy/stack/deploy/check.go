package deploy

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/slice"
)

// Needs is what one region's stack needs of the account.
type Needs struct {
	Stack    string
	Type     string   // the instance type
	Arch     string   // of the image and the binary
	Machines int      // in this region
	Zones    int      // of the stack's own VPC; zero with Subnets
	Subnets  []string // of an existing VPC
	Replaces bool     // a machine of a stack of this size will surely be replaced

	Exists  bool   // the region has the stack already
	WasType string // that stack's instance type; empty if unknown
	Running bool   // some region has the stack already
}

// changesType says that the deployment surely replaces the machines of an existing stack.
func (n Needs) changesType() bool { return n.WasType != "" && n.WasType != n.Type }

// launches says that the deployment surely launches a machine. Whether any other update does is
// known only to CloudFormation, which looks up the image.
func (n Needs) launches() bool { return !n.Exists || n.changesType() }

// makesVPC says that the deployment creates the first VPC of the stack.
func (n Needs) makesVPC() bool { return !n.Exists && n.Zones > 0 }

// accountFacts is what AWS said of an account in one region. An unknown fact leads to no refusal.
type accountFacts struct {
	region    string
	machine   cluster.Fact[instanceType]        // absent: the region has no such type
	zones     cluster.Fact[[]string]            // of the subnets, or all that Fn::GetAZs lists
	offerings cluster.Fact[map[string][]string] // the zones that offer the type and each of commonTypes
	vcpuQuota cluster.Fact[quotaValue]
	instances cluster.Fact[[]runningInstance]
	vpcQuota  cluster.Fact[quotaValue]
	vpcs      cluster.Fact[int]
	failed    []failedQuestion
}

type instanceType struct {
	vcpus int
	archs []string
}

// failedQuestion is why a check could not be made.
type failedQuestion struct{ check, action, cause string }

// Finding is a problem that a deployment would meet in one region.
type Finding struct {
	Region  string
	Text    string
	Refuses bool // the deployment would surely fail; otherwise this is a warning
}

// commonTypes are asked for beside the wanted type, so that a true answer is never empty.
var commonTypes = map[string][]string{
	"arm64":  {"t4g.medium", "m6g.medium", "m7g.medium", "m8g.medium"},
	"x86_64": {"t3.medium", "m5.large", "m6i.large", "m7i.large"},
}

// judge decides what the facts mean for a deployment. It does no I/O.
func judge(n Needs, f accountFacts) []Finding {
	var all []Finding
	for _, check := range []func(Needs, accountFacts) (text string, sure bool){checkType, checkZoneCount, checkOfferings, checkVCPUs, checkVPCs, notChecked} {
		if text, sure := check(n, f); text != "" {
			all = append(all, Finding{Region: f.region, Text: text, Refuses: sure && n.launches()})
		}
	}
	return all
}

func checkType(n Needs, f accountFacts) (string, bool) {
	switch archs := f.machine.Value().archs; {
	case f.machine.Absent():
		return fmt.Sprintf("the region has no instance type %s; use %s", n.Type, otherType(f)), true
	case len(archs) > 0 && !slices.Contains(archs, n.Arch):
		return fmt.Sprintf("%s is %s, but the image and the binary are %s; use %s", n.Type, strings.Join(archs, " or "), n.Arch, otherType(f)), true
	}
	return "", false
}

func checkZoneCount(n Needs, f accountFacts) (string, bool) {
	zones := f.zones.Value()
	if !f.zones.Known() || len(zones) >= n.Zones {
		return "", false
	}
	return fmt.Sprintf("the stack needs %d availability zones, but CloudFormation can use only %s; use --zones %d, or --vpc and --subnets",
		n.Zones, strings.Join(zones, ", "), len(zones)), !n.Exists
}

// checkOfferings only warns if some of the zones offer the type: Auto Scaling can launch there instead.
func checkOfferings(n Needs, f accountFacts) (string, bool) {
	if !f.offerings.Known() || f.machine.Absent() {
		return "", false
	}
	used, offered := f.zones.Value(), f.offerings.Value()[n.Type]
	if n.Zones > 0 { // the stack's own VPC takes the first of Fn::GetAZs
		used = used[:min(n.Zones, len(used))]
	}
	missing := slice.Without(used, offered)
	if len(missing) == 0 {
		return "", false
	}
	use := otherType(f)
	switch {
	case len(offered) == 0:
	case n.Exists: // its machines cannot move to another network
	case n.Zones == 0:
		use += ", or --subnets in " + strings.Join(offered, ", ")
	default:
		use += ", or --vpc and --subnets in " + strings.Join(offered, ", ")
	}
	effect := "so launches there fail, and the machines would share the other zones"
	if len(missing) == len(used) {
		effect = "and the stack has no other zone"
	}
	return fmt.Sprintf("%s is not offered in %s, %s; use %s", n.Type, strings.Join(missing, ", "), effect, use), len(missing) == len(used)
}

// otherType says how to find a type that the region offers.
func otherType(f accountFacts) string {
	return "an --instance-type from `aws ec2 describe-instance-type-offerings --location-type availability-zone --region " + f.region + "`"
}

// notChecked says in one line which checks were not made, and why.
func notChecked(_ Needs, f accountFacts) (string, bool) {
	if len(f.failed) == 0 {
		return "", false
	}
	var checks []string
	actions := map[string][]string{}
	for _, q := range f.failed {
		checks = append(checks, q.check)
		actions[q.cause] = append(actions[q.cause], q.action)
	}
	var causes []string
	for cause, names := range actions {
		causes = append(causes, listed(names, ", ")+": "+cause)
	}
	return fmt.Sprintf("could not check %s (%s)", listed(checks, ", "), listed(causes, "; ")), false
}

func listed(words []string, separator string) string {
	return strings.Join(slices.Compact(slices.Sorted(slices.Values(words))), separator)
}
