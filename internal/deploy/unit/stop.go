package unit

import "strings"

// afterAgentScript runs whenever the agent has exited, and ends what is left in the service's
// cgroup if the service is being stopped. It is a shell script because the agent's binary
// may be the reason that the agent exited. It runs as root, so it reads no file of the service's.
//
// systemd runs no command for a stop that arrives during RestartSec. So the two seconds
// between restarts pass here, where the stop job is visible and waits for etcd's exit. The
// last line covers the short RestartSec that remains.
//
// An agent that keeps refusing its settings waits 15 s instead. RestartPreventExitStatus would not
// do: a crash and a port that is still in use also give exit code 2.
const afterAgentScript = `cd /sys/fs/cgroup; [ -d systemd ] && cd systemd;
cd .$(systemctl show -p ControlGroup --value %n);
left() { { read p && read p; } <cgroup.procs; };
n=8 t=.25; [ "$EXIT_STATUS" = 2 ] && ! left && [ $(systemctl show -p NRestarts --value %n) -ge 3 ] && n=15 t=1;
for i in $(seq $n); do case $(systemctl list-jobs %n) in
*"start "*) exit;;
*" stop "*) trap "" TERM; left && systemctl kill %n;
while left; do sleep .2; i=$((i+1)); [ $i = 600 ] && systemctl kill -s KILL %n; done; exit 0;;
esac; sleep $t; done;
left || exit 0;
(sleep 1; case $(systemctl is-active %n) in inactive|failed) systemctl kill %n; esac) &`

// afterAgent is the script as a setting. KillMode=process would otherwise let the etcd of a
// crashed agent outlive `systemctl stop`.
func afterAgent() string {
	script := strings.NewReplacer("$", "$$", "\n", " \\\n  ").Replace(afterAgentScript)
	return "# Waits 2 to 15 s before a restart. On a stop, ends the etcd of an agent that has crashed.\n" +
		"ExecStopPost=-+/bin/sh -c '" + script + "'\n"
}
