package plan

import (
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// This file holds every duration that safety depends on, each with its inequality. TestTiming
// checks them. None may be shortened for speed.

// Answering a claim.
const (
	// ClaimPoll is how often a member reads the ledger for a claim on its epoch.
	ClaimPoll = 2 * time.Second
	// ReadLimit is how long a member that is taken for gone tries to confirm its quorum before it
	// vetoes without one. Any other member tries for as long as the claim stands.
	// ClaimPoll + ReadLimit ≤ ReactWithin.
	ReadLimit = time.Second
	// ReactWithin is how long a member may take to veto or to stop, besides its store requests.
	ReactWithin = 3 * time.Second
	// RequestsToVeto is how many store requests a veto takes: two to find the claim, two to append.
	RequestsToVeto = 4
	// ClaimSilence is how long a claim must stay unanswered if the platform has destroyed the members.
	// ReactWithin < ClaimSilence ≤ Settings.ClaimWait.
	ClaimSilence = 4 * time.Second
	// vetoMargin is what a claimant on a slow store adds to one poll and a veto's requests.
	vetoMargin = 500 * time.Millisecond
	// logStopped is how long the stored log must stand still. Another member takes over from a
	// failed shipper within ReportFresh.
	// ReportFresh + cluster.ShipEvery < logStopped.
	logStopped = 4 * time.Second
	// electionTime is how long a node must miss the quorum before it posts a claim in advance.
	electionTime = 3 * time.Second
)

// Stopping an old epoch.
const (
	// StopGrace is how long a superseded etcd gets to exit. It would otherwise go on acknowledging
	// writes for up to 7 s while it drains its clients. Its WAL is durable either way.
	// ClaimPoll + StopGrace < ReactWithin.
	StopGrace = 200 * time.Millisecond
	// RefuteWithin is how long the store gets to contradict news of a later epoch, which may be a drill's.
	// ExchangeLimit + RefuteWithin + StopGrace < ReactWithin.
	RefuteWithin = 700 * time.Millisecond
	// CharterPoll is how often an idle member looks for an epoch without a start entry, as one that
	// --backup-only has begun, or one that was mirrored into the second store. ClaimPoll < CharterPoll.
	CharterPoll = 16 * time.Second
)

// ledgerPatience is how long a member with data waits for the store and the other agents before it
// starts etcd. A revert that neither shows by then is found only later.
// ExchangeLimit < ledgerPatience.
const ledgerPatience = 3 * time.Second

// listingPatience replaces ledgerPatience while a store that has answered lists its log. That is no
// outage, and the result may show a revert. It leaves time to serve within 15 s, whatever the store does.
// ledgerPatience < listingPatience.
const listingPatience = 10 * time.Second

// The age of facts.
const (
	// ExchangeLimit is how long an agent may take to answer another.
	ExchangeLimit = 2 * time.Second
	// ReportFresh is how long a report counts after it has arrived.
	ReportFresh = 3 * time.Second
	// SlowPatience is how long a slow member keeps its quorum after the last sign of progress,
	// unless it loses its leader. It exceeds the 7 s that etcd allows a request.
	SlowPatience = 10 * time.Second
	// ActFresh is how old an observation may be when a step that affects votes is taken on it.
	// ExchangeLimit + ReportFresh + ActFresh ≤ turnAfter.
	ActFresh = 5 * time.Second
	// turnAge is how old another agent's view of its etcd may be when it is sent.
	// ExchangeLimit + ReportFresh + turnAge < turnAfter.
	turnAge = 3 * time.Second
	// turnAfter is how long every node must have known of a restart before the first one restarts.
	// See takeTurn.
	turnAfter = 10 * time.Second
	// unlistedFor is how long a node must see a quorum that its provider does not list. Until then
	// the reports may be from before the members were terminated.
	// ExchangeLimit + ReportFresh < unlistedFor.
	unlistedFor = 6 * time.Second
)

// ClaimWait is how long a claim must stay unanswered, unless the platform has destroyed the members.
func (s Settings) ClaimWait() time.Duration { return max(s.FoundingWait, ClaimSilence) }

// peersWait is how long a bootstrap waits for all machines, before a majority is enough.
func (s Settings) peersWait() time.Duration { return s.FoundingWait }

// recoveryGrace is how long a recovery waits for agents that have not responded yet.
func (s Settings) recoveryGrace() time.Duration { return s.FoundingWait }

// searchDelay is how long a node without quorum waits before it reads the backups.
func (s Settings) searchDelay() time.Duration { return s.FoundingWait / 2 }

// damageShows is how long an etcd must have run before its data counts as undamaged.
func (s Settings) damageShows() time.Duration { return s.FoundingWait }

// unvetoedLogWait is how long a log that has grown must stand still, if its writers answer no claims.
func (s Settings) unvetoedLogWait() time.Duration { return 10 * s.FoundingWait }

// ShipDelay is how much longer than by default a write may wait for its upload.
func (s Settings) ShipDelay() time.Duration { return max(s.ShipEvery-cluster.ShipEvery, 0) }
