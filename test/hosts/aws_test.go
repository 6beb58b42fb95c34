//go:build integration && long

package hosts

import (
	"errors"
	"os"
	"testing"
)

// started waits until each machine's setup has succeeded, and its agent has told the stack.
func (a *account) started(all []*host, ids []string) {
	a.t.Helper()
	for i, h := range all {
		contains(a.t, h.sh("sudo cloud-init status --wait"), "status: done")
		eventually(a.t, h.name+" is in service", func() error {
			if a.Count("SignalResource", "StackName", "etcd", "UniqueId", ids[i], "Status", "SUCCESS") == 0 || a.State(ids[i]) != "" {
				return errors.New("its signal is missing, or its launch hook waits")
			}
			return nil
		})
	}
	healthy(all...)
}

// TestAWS: three machines boot from a stack's user data, and their leader reboots.
func TestAWS(t *testing.T) {
	awsScene(t, func(a *account) {
		a.run("bash", "-ec", `cd "$0"; ./quorate keygen keys; aws() { `+a.cli+`/aws --endpoint-url=`+a.URL+` "$@"; }; `+documented(t, "deploy/aws.md", "put-parameter"), a.dir)
		a.tls = a.clientTLS(a.dir + "/keys")
		all, ids := a.launch(3, a.program, "--keys", "/quorate/etcd")
		a.started(all, ids)
		h := all[0]
		// Debian has no dnf, which must not stop the setup.
		contains(t, h.sh("cat /var/log/quorate-setup.log"), "dnf: command not found", "could not install amazon-ssm-agent")
		h.want("id -u quorate; id -g quorate; ps -o user= -p "+agentPID, "2379\n2379\nquorate")
		contains(t, h.sh(documented(t, "deploy/aws.md", "ssm start-session", "aws ssm", "# aws ssm")), "voters 3/3 healthy")
		h.commandsWork("sudo quorate")
		h.commandsWork("sudo /usr/local/bin/quoratectl")
		a.underWrites(all, func() { a.rebootLeader(all) })
		for _, h := range all {
			h.want("findmnt -no FSTYPE,FSROOT --mountpoint /var/lib/quorate | xargs", "ext4 /")
		}
	})
}

// TestAWSWithTLS: a machine fetches its CAs at each boot, and commands need no flags.
func TestAWSWithTLS(t *testing.T) {
	awsScene(t, func(a *account) {
		a.run(a.program, "tls", "init", a.dir+"/ca")
		for _, name := range []string{"ca.crt", "ca.key", "peer-ca.crt", "peer-ca.key"} {
			a.aws("ssm", "put-parameter", "--type", "SecureString", "--name", "/etcd/ca/"+name, "--value", "file://"+a.dir+"/ca/"+name)
		}
		all, ids := a.launch(1, a.program, "--tls", "/etcd/ca", "--insecure")
		a.started(all, ids)
		h := all[0]
		h.commandsWork("sudo quorate")
		h.commandsWork("sudo /usr/local/bin/quoratectl")

		fetched := a.Count("GetParameter")
		h.reboot()
		healthy(h)
		h.want("systemctl is-active quorate-certify.timer", "active")
		if a.Count("GetParameter") != 2*fetched {
			t.Errorf("the first boot read %d parameters, and both read %d", fetched, a.Count("GetParameter"))
		}
	})
}

// fails checks that a machine's setup gives the stack this reason, saves its log and gives the machine up.
func (a *account) fails(reason, binary string, flags ...string) {
	a.t.Helper()
	all, ids := a.launch(1, binary, append(flags, "--insecure")...)
	contains(a.t, all[0].sh("! sudo cloud-init status --wait"), "status: error")
	var signals string
	for _, c := range a.Calls() {
		if c.Action == "SignalResource" {
			signals += c.Params.Get("Status") + " " + c.Params.Get("UniqueId") + "\n"
		}
	}
	if want := "FAILURE " + reason + "\nFAILURE " + ids[0] + "\n"; signals != want {
		a.t.Errorf("the stack got the signals\n%swant\n%s", signals, want)
	}
	if a.Count("CompleteLifecycleAction", "InstanceId", ids[0], "LifecycleActionResult", "ABANDON") != 1 {
		a.t.Error("the launch hook was not abandoned")
	}
	contains(a.t, a.aws("s3", "cp", "s3://"+stackBucket+"/etcd/failed-boots/"+ids[0]+".log", "-"), "setup: agent")
}

// TestAWSAgentKeepsExiting: the binary runs, but not as an agent.
func TestAWSAgentKeepsExiting(t *testing.T) {
	awsScene(t, func(a *account) {
		binary := a.dir + "/broken"
		must(t, os.WriteFile(binary, []byte("#!/bin/sh\n[ $1 = version ] || { echo 'quorate: unknown key queue' >&2; exit 2; }\n"), 0o600))
		a.fails("agent: unknown key queue", binary)
	})
}

// TestAWSEtcdKeepsExiting: the agent answers, but its etcd is to listen on an address that the machine lacks.
func TestAWSEtcdKeepsExiting(t *testing.T) {
	awsScene(t, func(a *account) {
		a.fails("etcd: cannot assign requested address", a.program, "--etcd-flags=--listen-metrics-urls=http://"+gateway+":2381")
	})
}
