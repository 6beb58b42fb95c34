package deploy

import (
	"fmt"
	"strings"
	"unicode"
)

// quota is one of Service Quotas.
type quota struct{ service, code, name string }

type quotaValue struct {
	limit   int
	applied bool // it is the account's own value, and not AWS's default
}

// runningInstance is a running On-Demand instance.
type runningInstance struct {
	typeName string
	vcpus    int
	own      bool // it belongs to the stack that is deployed
}

var vpcQuota = quota{"vpc", "L-F678F1CE", "VPCs per Region"}

// vcpuQuotaOf is the quota that On-Demand instances of a type count against. The stack launches no Spot instances.
func vcpuQuotaOf(typeName string) (q quota, known bool) {
	series := typeName
	if end := strings.IndexFunc(typeName, func(r rune) bool { return !unicode.IsLetter(r) }); end >= 0 {
		series = typeName[:end]
	}
	onDemand := func(code, class string) (quota, bool) {
		return quota{"ec2", code, "Running On-Demand " + class + " instances"}, true
	}
	switch series {
	case "a", "c", "d", "h", "i", "im", "is", "m", "r", "t", "z":
		return onDemand("L-1216C47A", "Standard (A, C, D, H, I, M, R, T, Z)")
	case "dl":
		return onDemand("L-6E869C2A", "DL")
	case "f":
		return onDemand("L-74FC7D96", "F")
	case "g", "gr", "vt":
		return onDemand("L-DB2E81BA", "G and VT")
	case "hpc":
		return onDemand("L-F7808C92", "HPC")
	case "inf":
		return onDemand("L-1945791B", "Inf")
	case "p":
		return onDemand("L-417A185B", "P")
	case "trn":
		return onDemand("L-2C3B7624", "Trn")
	case "u":
		return onDemand("L-43DA4232", "High Memory")
	case "x":
		return onDemand("L-7295265B", "X")
	}
	return quota{}, false
}

// trusted says that a deployment may be refused for this value. It may not if AWS gave only its
// default, or if the account already uses more, which shows that the value is out of date.
// Nor may one of a running cluster: the value can lag, and the deployment may be a repair.
func (v quotaValue) trusted(n Needs, used int) bool {
	return v.applied && used <= v.limit && !n.Running
}

func (q quota) is(v quotaValue) string {
	text := fmt.Sprintf("the quota %q (%s) is %d", q.name, q.code, v.limit)
	if !v.applied {
		text += " by default"
	}
	return text
}

func (q quota) request(region string, value int) string {
	return fmt.Sprintf("ask for %[4]d with `aws service-quotas request-service-quota-increase --region %[1]s --service-code %[2]s --quota-code %[3]s --desired-value %[4]d`",
		region, q.service, q.code, value)
}

func checkVCPUs(n Needs, f accountFacts) (string, bool) {
	q, known := vcpuQuotaOf(n.Type)
	if !known || !f.vcpuQuota.Known() || !f.machine.Known() {
		return "", false
	}
	var others, own, oldEach int
	for _, i := range f.instances.Value() {
		switch its, _ := vcpuQuotaOf(i.typeName); {
		case its != q:
		case i.own && n.Exists:
			own, oldEach = own+i.vcpus, max(oldEach, i.vcpus)
		default:
			others += i.vcpus
		}
	}
	each, value := f.machine.Value().vcpus, f.vcpuQuota.Value()
	steady := n.Machines * each
	peak := steady + each // a new machine starts before the old one leaves
	if n.changesType() {
		peak = max(peak, own+each, steady+oldEach)
	}
	if others+peak <= value.limit {
		return "", false
	}
	need := fmt.Sprintf("%d %s need %d vCPUs, and %d while a machine is replaced", n.Machines, n.Type, steady, peak)
	if others > 0 {
		need += fmt.Sprintf("; other instances use %d", others)
	}
	fits := others+steady <= value.limit && !n.Replaces
	sure := !fits && f.instances.Known() && value.trusted(n, others)
	effect, instead := "the machines may not all start", ""
	switch {
	case fits:
		effect = "updates and replacements may fail"
	case sure:
		effect, instead = "the machines cannot all start", ", or use fewer machines or a smaller --instance-type; see `quorate manual aws#limits-of-a-new-account`"
	}
	return fmt.Sprintf("%s: %s; %s; %s%s", effect, q.is(value), need, q.request(f.region, others+peak), instead), sure
}

func checkVPCs(n Needs, f accountFacts) (string, bool) {
	value, used := f.vpcQuota.Value(), f.vpcs.Value()
	if !n.makesVPC() || !f.vpcQuota.Known() || !f.vpcs.Known() || used < value.limit {
		return "", false
	}
	return fmt.Sprintf("the stack needs a new VPC, but %s and the account has %d; %s, or use --vpc and --subnets",
		vpcQuota.is(value), used, vpcQuota.request(f.region, used+1)), value.trusted(n, used)
}
