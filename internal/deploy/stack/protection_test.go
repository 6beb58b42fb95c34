package stack

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/deploy/stack/keys"
)

// readBack is what the next deployment learns of a stack that p has made.
func readBack(t *testing.T, p Params) Params {
	t.Helper()
	made, err := p.Template("")
	if err != nil {
		t.Fatal(err)
	}
	text, _ := made.JSON()
	var stored Template
	if err := json.Unmarshal(text, &stored); err != nil {
		t.Fatal(err)
	}
	was, err := Protection(stored.Resources[LaunchResource].Properties)
	if err != nil {
		t.Fatal(err)
	}
	return was
}

// parameters is a Parameter Store path in memory.
type parameters map[string]string

func (parameters) String() string { return "the path" }

func (p parameters) Read(_ context.Context, names ...string) (map[string]string, error) {
	found := maps.Clone(p)
	maps.DeleteFunc(found, func(name, _ string) bool { return !slices.Contains(names, name) })
	return found, nil
}

func (p parameters) Create(_ context.Context, name, value string) (string, error) {
	if p[name] == "" {
		p[name] = value
	}
	return p[name], nil
}

// deployWith takes the steps of `quorate aws deploy`.
func deployWith(t *testing.T, flags Params, stacks []Params, newest []seal.Protection, store parameters) (Params, error) {
	p, err := flags.Protected(stacks)
	if err != nil {
		return p, err
	}
	if !p.StartsBackups(stacks) {
		newest = nil
	}
	needs, err := p.KeyNeeds(stacks, newest)
	if err != nil {
		return p, err
	}
	set, err := keys.Find(t.Context(), []keys.Place{store}, needs)
	if err != nil {
		return p, err
	}
	return p, set.Complete(t.Context(), func(keys.Place, string) {})
}

// flagSets are all combinations of the flags that protect a stack.
func flagSets() map[string]Params {
	sets := map[string]Params{"": plain()}
	for _, name := range []string{"keys", "insecure", "TLS", "sealed", "KMS", "off", "unsigned"} {
		for flags, p := range maps.Clone(sets) {
			switch name {
			case "off":
				p.TLS = tlsOff
			case "unsigned":
				p.AllowUnsigned = true
			default:
				options[slices.IndexFunc(options, func(o option) bool { return o.name == name })].set(&p)
			}
			sets[flags+" "+name] = p
		}
	}
	return sets
}

// TestProtectionIsNeverLowered tries all flags on every kind of stack, bucket and Parameter Store.
func TestProtectionIsNeverLowered(t *testing.T) {
	whole := parameters{}
	if _, err := deployWith(t, plain(), nil, nil, whole); err != nil || len(whole) != 8 {
		t.Fatalf("a new stack has %d keys: %v", len(whole), err)
	}
	stores := map[string]parameters{"no keys": {}, "all keys": whole}
	for name := range whole {
		stores["no "+name] = maps.Clone(whole)
		delete(stores["no "+name], name)
	}
	buckets := map[string][]seal.Protection{"empty": nil, "plain": {{}}, "encrypted": {{Encrypted: true}}, "sealed": {{Encrypted: true, Signed: true}}}
	sets, passed := flagSets(), 0
	stacks := map[string][]Params{"no stack": nil}
	for flags, p := range sets {
		if !p.AllowUnsigned {
			stacks["a stack of"+flags] = []Params{readBack(t, p)}
		}
	}
	for stackName, stack := range stacks {
		for flagNames, flags := range sets {
			for bucketName, newest := range buckets {
				for storeName, before := range stores {
					after := maps.Clone(before)
					p, err := deployWith(t, flags, stack, newest, after)
					problem := ""
					if err == nil {
						passed++
						problem = lowered(flags, p, stack, newest, before, after)
					} else if !maps.Equal(before, after) {
						problem = "a refusal has made keys"
					}
					if problem != "" {
						t.Fatalf("flags%s, %s, %s bucket, %s: %s", flagNames, stackName, bucketName, storeName, problem)
					}
				}
			}
		}
	}
	if passed < 10_000 {
		t.Errorf("only %d deployments passed", passed)
	}
}

// lowered says what is wrong with a deployment that has passed.
func lowered(flags, p Params, stacks []Params, newest []seal.Protection, before, after parameters) string {
	var was Params
	if len(stacks) > 0 {
		was = stacks[0]
	}
	made := func(names ...string) bool {
		return slices.ContainsFunc(names, func(name string) bool { return before[name] != after[name] })
	}
	keyedBucket := len(newest) > 0 && newest[0].Encrypted
	switch {
	case len(stacks) == 0 && !flags.Insecure && !(p.tls() && p.sealed()):
		return "a new stack is open"
	case len(stacks) == 0 && keyedBucket && !p.sealed():
		return "a new stack lacks its bucket's keys"
	case len(stacks) == 0 && len(newest) > 0 && !newest[0].Signed && p.sealed() && !p.AllowUnsigned:
		return "a new stack cannot restore its bucket"
	case p.AllowUnsigned && !flags.AllowUnsigned:
		return "it accepts unsigned backups unasked"
	case len(stacks) > 0 && p.tls() != was.tls():
		return "new machines cannot join"
	case was.tls() && p.CAPath() != was.CAPath():
		return "the CAs have changed"
	case was.sealed() && (p.backupKeysPath() != was.backupKeysPath() || flags.BackupKeys == "" && !slices.Equal(p.BackupRecipient, was.BackupRecipient)):
		return "the backup keys have changed"
	case was.ownKMSKey() && p.KMSKey != was.KMSKey:
		return "the KMS key is lost"
	case was.tls() && made("ca.key", "ca.crt", "peer-ca.key", "peer-ca.crt"):
		return "the stack has got a new CA"
	case (was.sealed() || keyedBucket) && made("identity.txt", "recipient.txt", "sign.pem", "verify.pem"):
		return "the backups have got a new key"
	case len(before) > 0 && made("ca.key", "peer-ca.key", "identity.txt", "sign.pem"):
		return "a secret is new, and its public file is not"
	case p.sealedByKeys() && after["identity.txt"] == "", p.Keys != "" && p.CAPath() == p.Keys && after["ca.key"] == "":
		return "the machines lack a key"
	}
	return ""
}

// TestOmittedFlagsKeepTheTemplate: a stack's protection reads back whole, so the next deployment replaces no machine.
func TestOmittedFlagsKeepTheTemplate(t *testing.T) {
	for flags, p := range flagSets() {
		if p.AllowUnsigned {
			continue
		}
		again, err := plain().Protected([]Params{readBack(t, p)})
		if err != nil {
			t.Fatalf("%s: %v", flags, err)
		}
		first, _ := p.Template("")
		second, err := again.Template("")
		if err != nil || fmt.Sprint(first) != fmt.Sprint(second) {
			t.Errorf("%s: without them, the stack gets %+v and %+v: %v", flags, again.Security, again.Retention, err)
		}
	}
}

// Agents start plain backups in an empty bucket, such as the second region's, only with the waiver.
func TestOpenStackGainsABucket(t *testing.T) {
	for _, option := range []string{"private pair", "bucket"} {
		p, err := with(option).Protected([]Params{readBack(t, plain())})
		if err != nil || p.tls() || p.sealed() || !p.Insecure {
			t.Errorf("%s: %+v: %v", option, p.Security, err)
		}
	}
}

func TestOmittedBucketIsKept(t *testing.T) {
	p, err := plain().Protected([]Params{readBack(t, with("bucket"))})
	if err != nil || p.Bucket != with("bucket").Bucket || p.Insecure {
		t.Errorf("bucket %q, %+v: %v", p.Bucket, p.Security, err)
	}
}

func TestUnknownUserDataIsNotAnOpenStack(t *testing.T) {
	for _, launch := range []object{nil, {"LaunchTemplateData": object{"UserData": "IyEvYmluL3No"}}} {
		if _, err := Protection(launch); err == nil || !strings.Contains(err.Error(), "unknown") {
			t.Errorf("%v: %v", launch, err)
		}
	}
}
