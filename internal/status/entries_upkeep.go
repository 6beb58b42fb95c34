package status

import (
	"strings"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

const (
	followAlarm = " If it needs your help, status says so. Follow it:"
	corrupt     = Variant("corrupt") // the backups may be those of the corrupt member
	clearsNone  = "With --backup-only, quorate clears no alarm. "
)

var (
	readEtcdsLog = say("Read etcd's log on that machine, and fix the cause of the error above.")
	disarm       = etcdctl("Then clear the alarm, on a node with an agent:", "alarm disarm")
)

// upkeepEntries are about etcd's alarms, the machines and the settings. Most do no harm yet, but will if they stay.
var upkeepEntries = []entry{{
	code:          CodeEtcdAlarm,
	when:          onNodes(func(n Node) string { return strings.Join(n.Alarms, ", ") }),
	meaning:       "etcd reports an alarm or an error",
	section:       "runbook.md#etcd-alarms",
	summary:       "etcd reports an error on {nodes}.",
	effect:        "etcd may refuse requests while this lasts.",
	steps:         helpWithAlarmOr(readEtcdsLog),
	owners:        fixed{readEtcdsLog},
	sparesBackups: true,
	variants: []variant{{
		name:    corrupt,
		is:      hasAlarm(cluster.Corrupt),
		summary: "etcd has found that the members' data differs (alarm CORRUPT).",
		effect:  "etcd refuses writes and most reads until the alarm is cleared. A corrupt member may have given clients wrong data.",
		steps:   helpWithAlarmOr(byAgent(watch("Wait: the leader's agent finds the corrupt member, replaces its data and clears the alarm." + followAlarm))),
		owners:  fixed{say(clearsNone + "Replace the corrupt member, with the tool that runs etcd."), disarm},
	}, {
		name:    "no_space",
		is:      hasAlarm(cluster.NoSpace),
		summary: "etcd's database has reached its size limit (alarm NOSPACE).",
		effect:  "Clients can read and delete keys, but other writes fail. This loses no data.",
		steps:   helpWithAlarmOr(byAgent(watch("Wait: the leader's agent compacts and defragments the database, and then clears the alarm." + followAlarm))),
		owners: fixed{
			etcdctl(clearsNone+"On a node with an agent, look up etcd's current revision:", "endpoint status -w fields | grep Revision"),
			etcdctl("Drop the older revisions. Replace REVISION with that number:", "compaction REVISION --physical --command-timeout=5m"),
			etcdctl("Free their space. This blocks each member in turn, until it is done:", "defrag --cluster --command-timeout=5m"),
			disarm},
	}},
}, {
	code:    "disk_clone",
	when:    facts.clones,
	section: "operate/disk-faults.md#cloned-disks",
	summary: "The disk of {nodes} is a copy of another member's disk.",
	effect:  "The agent does not start etcd on the copy, so that node stays out of the cluster. The data is not affected. {clients}",
	steps: fixed{
		say("Make sure that the original member is healthy."),
		say("On the machine with the copy, stop the quorate service, move its data directory to a safe place, and start the service again. It then joins as a new node.")},
}, {
	code:          CodeVoterImpaired,
	when:          facts.impairments,
	advice:        "run `quorate doctor` there, and fix its disk, CPU or network",
	section:       "runbook.md#etcd-is-slow",
	summary:       "etcd on {nodes} is slow, paused or hard to reach.",
	effect:        "This loses no data. Requests may be slow, and much slower or impossible if another voter fails.",
	steps:         chosen(repairVoter),
	owners:        ownersMembers,
	sparesBackups: true,
	variants: []variant{{
		name:    "slow",
		is:      ailOnly(plan.SlowVoter),
		summary: "etcd on {nodes} is much slower than on another voter.",
		effect:  "This loses no data. Requests through that member are slow, and all requests will be if the quorum comes to need it.",
	}, {
		name:    "bad_link",
		is:      ailOnly(plan.BadLink, ""), // a blocked port needs no ailment
		summary: "Some network traffic between the voters does not get through.",
		effect:  "This loses no data. Requests may be slow, and the cluster may survive fewer failures than it should.",
	}},
}, {
	code:          "cannot_start",
	when:          facts.unstartable,
	meaning:       "an agent could not start an adopted member again, or is still checking",
	summary:       "If etcd on {nodes} stops, quorate cannot start it again.",
	effect:        "That etcd keeps serving for now, because something else started it. Once it stops, that member stays down until you fix the cause.",
	steps:         fixed{doctor("Leave that etcd running, and fix the cause above. Then repeat the checks there:")},
	sparesBackups: true,
}, {
	code:    "discovery_failing",
	when:    onNodes(func(n Node) string { return n.DiscoveryError }),
	meaning: "an agent cannot list the peers; `nodes[].discovery_error` has the cause",
	section: "configure/discovery.md",
	summary: "The agent on {nodes} cannot list the cluster's machines (--peers).",
	effect:  "It does not see machines come or go, so a member that fails might not be replaced. {clients}",
	steps:   fixed{doctor("Fix the cause above, in the source that --peers names or in the agent's access to it. Then test it from that machine:")},
}, {
	code:    "dns_failing",
	when:    onNodes(func(n Node) string { return n.DNSError }),
	meaning: "the DNS records cannot be updated; `nodes[].dns_error` has the cause, and `quorate dns plan` shows the changes",
	section: "configure/discovery.md#publish-dns-records",
	summary: "The agent on {nodes} cannot update the cluster's DNS records.",
	effect:  "If members change, clients that use those names may be sent to the wrong machines. The data is not affected.",
	steps:   fixed{watch("Fix that agent's access to the DNS provider. It then updates the records by itself. Follow it:")},
}, {
	code:    "disk_full",
	when:    where(func(n Node) bool { return n.DiskFull }),
	summary: "etcd's disk on {nodes} has less than 64 MB free.",
	effect:  "etcd there will exit as soon as it needs a new WAL file. This loses no data, but clients then need the other members.",
	steps:   fixed{say("Free space on that disk, or enlarge it. Leave the files in etcd's member directory alone.")},
}, {
	code:     CodeLogUnpruned,
	when:     func(f facts) []sighting { return because(f.leader.Unpruned) },
	meaning:  "the stored log grows because no restore test has passed for three intervals",
	summary:  "The backup store keeps growing, because no recent backup has passed a restore test.",
	effect:   "Until one does, the agents keep every write since the last tested backup. The store may fill up, and nothing shows that the recent backups can be restored. {clients}",
	steps:    fixed{verify("Run a restore test, and fix the error that it shows:"), say("To prune the log without restore tests, set --backup-verify-interval 0.")},
	headline: "the stored log is not pruned",
}, {
	code:          CodeCertificateRenewal,
	when:          onNodes(func(n Node) string { return n.Unrenewed }),
	section:       "configure/tls.md#renew-a-certificate",
	summary:       "A TLS certificate on {nodes} needs to be renewed.",
	effect:        "Without a valid certificate, clients and other members cannot connect there. The data is not affected.",
	steps:         fixed{doctor("Replace that certificate, unless the line above names another remedy. The agent needs no restart. Then check it:")},
	sparesBackups: true,
}, {
	code:    "flags_refused",
	when:    onNodes(func(n Node) string { return n.FlagsRefused }),
	section: "operate/rolling-restarts.md",
	summary: "etcd on {nodes} does not run with the flags that you configured.",
	effect:  "It runs with its earlier flags, so your change has not taken effect. {clients}",
	steps: fixed{
		restarting("Correct or remove the etcd flag named above, under etcd-flags in the agent's configuration file. If it is on the agent's command line instead, change it there and restart that agent."),
		doctor("Check that etcd accepts the corrected flags:"),
		{Text: "To apply them, restart the members one at a time:", Command: "quorate roll", restarts: true}},
	sparesBackups: true,
}, {
	code:       "auth_off",
	when:       func(f facts) []sighting { return seenIf(f.auth() == cluster.AuthOff) },
	withQuorum: true,
	section:    "configure/security.md#turn-it-on-in-a-running-cluster",
	summary:    "etcd's authentication is off, although --etcd-enable-auth is set.",
	effect:     "Any client that can connect can read and change every key.",
	steps: fixed{
		say("That flag acts only in a new cluster. Create etcd's users and enable authentication, as the runbook below shows. The agents notice within a minute."),
		say("If you do not want authentication, remove that flag instead.")},
}, {
	code:       CodeAuthPending,
	when:       func(f facts) []sighting { return seenIf(f.auth() == cluster.AuthPending) },
	withQuorum: true,
	meaning:    "`--etcd-enable-auth` is set, and no agent has seen authentication on yet; if that lasts, status shows the error of the leader's agent",
	summary:    "etcd's authentication may still be off, although --etcd-enable-auth is set.",
	effect:     "Until it is on, any client that can connect can read and change every key.",
	steps:      fixed{watch("Keep clients away for now. The leader's agent enables authentication in a new cluster by itself. Ask again in a few seconds:")},
}, {
	code:    CodePeerOtherCluster,
	summary: "--peers lists a machine that belongs to another cluster.",
	effect:  "The agents ignore that machine, so it does not join. The data of both clusters is not affected. {clients}",
	steps:   fixed{say("Remove that machine from --peers. If it should belong to this cluster, correct its --cluster setting instead. Leave its data alone.")},
	owners:  fixed{say("That member runs on another cluster's data. If you are restoring etcd, restore that member too.")},
}, {
	code:    CodeTLSRejected,
	section: "configure/tls.md#certificate-requirements",
	summary: "The agent that you asked cannot make TLS connections to some of the other agents.",
	effect:  "Those nodes may be unable to join, and this status may be incomplete. The data is not affected, but clients may meet the same error.",
	steps:   fixed{doctor("Correct the certificates of the nodes named above: each must name its node's address, and come from a CA that all nodes trust. Then test the connections:")},
}, {
	code:     CodeJobFailing,
	when:     facts.failingJobs,
	meaning:  "a background job, such as deleting old backups, has failed at least twice in a row",
	section:  "reference/rare-incidents.md#a-background-job-is-failing",
	summary:  "One of the agents' background jobs keeps failing.",
	effect:   "That work is left undone, and the agent keeps trying. {clients}",
	steps:    fixed{watch("Fix the cause above. The agent then retries the job by itself. Follow it:")},
	headline: "a background job keeps failing",
	causes:   []Code{CodeStoreFailing},
}}
