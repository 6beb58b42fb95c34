package agent

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/status"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/slice"
)

// metrics are the agent's own; etcd serves its own beside its client port.
type metrics struct {
	decisions  *prometheus.CounterVec
	steps      *prometheus.CounterVec
	storeFails prometheus.Counter
	seconds    prometheus.Histogram
	epoch      prometheus.Gauge
	voters     prometheus.Gauge
	healthy    prometheus.Gauge
	tolerance  prometheus.Gauge
	lag        *prometheus.GaugeVec
	ails       *prometheus.GaugeVec
	linkUp     *prometheus.GaugeVec
	linkLate   *prometheus.GaugeVec
	stuck      prometheus.Gauge
	restarts   prometheus.Gauge
	backupAge  prometheus.Gauge
	restorable prometheus.Gauge
	gaps       prometheus.Gauge
	history    prometheus.Gauge
	diverged   prometheus.Gauge
	stopped    prometheus.Gauge
	unpruned   prometheus.Gauge
	copyBehind prometheus.Gauge
	roll       prometheus.Gauge
	rollState  *prometheus.GaugeVec
	paused     prometheus.Gauge
	clones     prometheus.Gauge
	unfit      prometheus.Gauge
	jobs       *prometheus.GaugeVec
	failing    []cluster.FailingJob // as jobs has them
	// status has the labels of quorate_status. A GaugeVec is empty between Reset and Set,
	// and a scrape then would restart an alert's timer.
	status atomic.Pointer[[2]string]
}

func newMetrics(n *node.Node, st *store.Store, current func() *node.Snapshot) *metrics {
	m := &metrics{}
	m.decisions = n.Counters("decisions_total", "Rounds of the loop, by the code of their decision.", "code")
	m.steps = n.Counters("steps_total", "Steps taken, by kind.", "step")
	m.seconds = prometheus.NewHistogram(prometheus.HistogramOpts{Namespace: "quorate", Name: "round_seconds",
		Help: "Time to observe and decide.", Buckets: prometheus.ExponentialBuckets(0.0005, 4, 8)})
	n.Registry.MustRegister(m.seconds)
	m.epoch = n.Gauge("epoch", "Current epoch; 0 if unknown.")
	m.voters = n.Gauge("voters", "Voting members.")
	m.healthy = n.Gauge("healthy_voters", "Voting members that are healthy.")
	m.tolerance = n.Gauge("failure_tolerance", "Voters that can fail now without loss of quorum; negative if quorum is lost.")
	m.lag = n.Gauges("learner_lag_entries", "Raft entries that a learner is behind the leader.", "member")
	m.ails = n.Gauges("voter_ails", "1 for each voter that the leader's agent sees in trouble, by kind: paused, slow, bad link, hung, starting, cut off, unreached, uncertain, down, unheard.", "member", "kind")
	m.linkUp = n.Gauges("link_up", "1 while small and large probes from this node reach the voter's peer port; 0 after three failed rounds.", "member")
	m.linkLate = n.Gauges("link_late_ratio", "Share of the last 100 probes to the voter's peer port that were lost, or 190 ms slower than the fastest.", "member")
	m.stuck = n.Gauge("writes_stuck", "1 while this node's etcd serves reads, but its writes do not commit.")
	m.restarts = n.Gauge("etcd_restarts", "Unplanned etcd exits seen by this agent.")
	n.GaugeFunc("ready", "1 when this node is a voter in a healthy cluster.", func() float64 { return node.OneIf(current().Ready) })
	n.GaugeFunc("stalled", "1 while this node's disk completes no write or its agent is stuck.", func() float64 { return node.OneIf(current().Report.Stall != "") })
	m.backupAge = n.Gauge("backup_age_seconds", "Age of the newest good backup; -1 if none is known.")
	m.restorable = n.Gauge("backup_restorable_seconds", "How far back every moment can be restored, up to the end of the stored log; -1 if that is not known.")
	m.gaps = n.Gauge("backup_log_gaps", "Gaps in the stored log that status shows.")
	m.history = n.Gauge("backup_history", "Number of the current history in this epoch. It rises when the cluster diverges from its backups, as after a disk revert.")
	m.diverged = n.Gauge("backup_diverged", "1 while the cluster's Raft log differs from the stored one and no new history has begun.")
	m.stopped = n.Gauge("backup_shipping_stopped", "1 while committed writes do not reach the store.")
	m.copyBehind = n.Gauge("backup_copy_behind", "1 while the second store fails, or lacks recent backups.")
	m.unpruned = n.Gauge("backup_log_unpruned", "1 while the stored log grows because no restore test passes.")
	m.roll = n.Gauge("roll_number", "Number of the latest rolling restart or upgrade; 0 if there was none.")
	m.rollState = n.Gauges("roll_state", "1 for the state of the latest rolling restart or upgrade: open, done, failed, cancelled.", "state")
	m.paused = n.Gauge("paused", "1 while an operator has paused maintenance.")
	m.clones = n.Gauge("disk_clones", "Nodes that have a copy of another member's disk.")
	m.unfit = n.Gauge("store_unconditional", "1 while automatic recovery is off because the store's create-if-absent is not atomic.")
	m.jobs = n.Gauges("job_failing", "1 for each background job of this agent that keeps failing.", "name")
	state := prometheus.NewDesc("quorate_status", "1 for the cluster's state and status code as this agent sees them. The code of a healthy cluster is empty.", []string{"state", "code"}, nil)
	n.Registry.MustRegister(scraped{state, func(to chan<- prometheus.Metric) {
		if l := m.status.Load(); l != nil { // there is none before the first round
			to <- prometheus.MustNewConstMetric(state, prometheus.GaugeValue, 1, l[:]...)
		}
	}})
	m.storeFails = n.Counters("store_errors_total", "Failed attempts to sync the ledger with the store.").WithLabelValues()
	n.Registry.MustRegister(storeRequests(st))
	n.Registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return m
}

// scraped is a metric that is collected at each scrape. It is described even while it has no series.
type scraped struct {
	desc *prometheus.Desc
	prometheus.CollectorFunc
}

// Describe names the one metric.
func (c scraped) Describe(to chan<- *prometheus.Desc) { to <- c.desc }

// storeRequests collects the store's own count of requests. st may be nil.
func storeRequests(st *store.Store) scraped {
	desc := prometheus.NewDesc("quorate_store_requests_total", "Requests made to the store, by operation.", []string{"op"}, nil)
	return scraped{desc, func(to chan<- prometheus.Metric) {
		if st == nil {
			return
		}
		for op, n := range st.Requests() {
			to <- prometheus.MustNewConstMetric(desc, prometheus.CounterValue, float64(n), op)
		}
	}}
}

func (m *metrics) round(d plan.Decision, took time.Duration) {
	m.decisions.WithLabelValues(string(d.Code)).Inc()
	m.seconds.Observe(took.Seconds())
}

func (m *metrics) step(s plan.Step) { m.steps.WithLabelValues(plan.KindOf(s)).Inc() }

// publish sets the gauges from the round's status.
func (m *metrics) publish(s *node.Snapshot, summarize func() control.Status) {
	st := summarize()
	m.publishState(st)
	m.epoch.Set(float64(st.Epoch))
	m.voters.Set(float64(st.Voters))
	m.healthy.Set(float64(st.Healthy))
	m.tolerance.Set(float64(st.Tolerance))
	m.restarts.Set(float64(s.Report.Etcd.Restarts))
	m.rollState.Reset()
	if r := s.Report.Roll; r != nil {
		m.roll.Set(float64(r.Ordinal()))
		m.rollState.WithLabelValues(string(r.State)).Set(1)
	}
	m.backupAge.Set(-1)
	if st.Backup != nil {
		m.backupAge.Set(st.BackupAge.Seconds())
	}
	m.restorable.Set(restorableSeconds(st))
	m.gaps.Set(float64(len(st.Gaps)))
	var current cluster.History
	if st.Backup != nil && st.Backup.Epoch == st.Epoch {
		current = st.Backup.History
	}
	m.history.Set(float64(current))
	m.diverged.Set(node.OneIf(st.Has(status.CodeHistoryDiverged)))
	m.stopped.Set(node.OneIf(st.ShippingStopped))
	m.copyBehind.Set(node.OneIf(st.CopyBehind != ""))
	m.unpruned.Set(node.OneIf(st.Has(status.CodeLogUnpruned)))
	m.ails.Reset()
	for _, ails := range plan.Ailments(s.Observation) {
		m.ails.WithLabelValues(ails.Name, ails.Kind).Set(1)
	}
	m.publishLinks(s.Observation)
	m.publishJobs(s.Report.FailingJobs)
	m.lag.Reset()
	for _, n := range st.Nodes {
		if n.Role == "learner" {
			m.lag.WithLabelValues(n.Name).Set(float64(n.Lag))
		}
	}
}

func restorableSeconds(st control.Status) float64 {
	if st.Restorable == nil {
		return -1
	}
	return st.LogReach().Seconds()
}

// publishState has gauges beside the status code, because a more urgent code hides the others.
func (m *metrics) publishState(st control.Status) {
	m.status.Store(&[2]string{string(st.State), string(st.Code)})
	m.paused.Set(node.OneIf(st.Lock != nil))
	m.unfit.Set(node.OneIf(st.Has(status.CodeStoreUnconditional)))
	clones := slice.Where(st.Nodes, func(n status.Node) bool { return n.CloneOf != "" })
	m.clones.Set(float64(len(clones)))
}

// publishJobs does not reset the gauge, for the reason given at metrics.status.
func (m *metrics) publishJobs(failing []cluster.FailingJob) {
	for _, was := range m.failing {
		if !slices.ContainsFunc(failing, func(j cluster.FailingJob) bool { return j.Name == was.Name }) {
			m.jobs.DeleteLabelValues(was.Name)
		}
	}
	for _, j := range failing {
		m.jobs.WithLabelValues(j.Name).Set(1)
	}
	m.failing = failing
}

func (m *metrics) publishLinks(o plan.Observation) {
	m.stuck.Set(node.OneIf(plan.Stuck(o)))
	m.linkUp.Reset()
	m.linkLate.Reset()
	for _, l := range o.Care.Own.Links {
		if to, listed := cluster.ByID(plan.KnownMembers(o), l.Member); listed {
			m.linkUp.WithLabelValues(to.Label()).Set(node.OneIf(!l.Down()))
			m.linkLate.WithLabelValues(to.Label()).Set(float64(l.Late) / float64(max(l.Probes, 1)))
		}
	}
}
