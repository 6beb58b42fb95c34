//go:build integration

// Package storage runs Kubernetes' storage tests against a cluster of three.
package storage

import (
	"context"
	"testing"

	suite "k8s.io/apiserver/pkg/storage/testing"

	"github.com/quorate/quorate/test/conformance/rig"
)

func TestMain(m *testing.M) { rig.Main(m) }

// TestStorage gives each test a new cluster, because some expect its first revisions.
func TestStorage(t *testing.T) {
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			options := rig.Options{TLS: true}
			if name == "ProgressNotify" || name == "WatchDispatchBookmarkEvents" {
				options.EtcdFlags = []string{"--watch-progress-notify-interval=1s"}
			}
			rig.Run(t, options, func(c *rig.Cluster) { test(context.Background(), t, newStore(c)) })
		})
	}
}

type test func(context.Context, *testing.T, *store)

// plain adapts a test that needs only one of the store's interfaces.
func plain[S any](run func(context.Context, *testing.T, S)) test {
	return func(ctx context.Context, t *testing.T, s *store) { run(ctx, t, any(s).(S)) }
}

// tests leaves out those of the API server's watch cache, and of how it deletes and reports objects
// that it cannot decode.
var tests = map[string]test{
	"CreateWithTTL":                              plain(suite.RunTestCreateWithTTL),
	"CreateWithKeyExist":                         plain(suite.RunTestCreateWithKeyExist),
	"UnconditionalDelete":                        plain(suite.RunTestUnconditionalDelete),
	"ConditionalDelete":                          plain(suite.RunTestConditionalDelete),
	"DeleteWithSuggestion":                       plain(suite.RunTestDeleteWithSuggestion),
	"DeleteWithSuggestionAndConflict":            plain(suite.RunTestDeleteWithSuggestionAndConflict),
	"DeleteWithConflict":                         plain(suite.RunTestDeleteWithConflict),
	"DeleteWithSuggestionOfDeletedObject":        plain(suite.RunTestDeleteWithSuggestionOfDeletedObject),
	"ValidateDeletionWithSuggestion":             plain(suite.RunTestValidateDeletionWithSuggestion),
	"ValidateDeletionWithOnlySuggestionValid":    plain(suite.RunTestValidateDeletionWithOnlySuggestionValid),
	"PreconditionalDeleteWithSuggestion":         plain(suite.RunTestPreconditionalDeleteWithSuggestion),
	"PreconditionalDeleteWithOnlySuggestionPass": plain(suite.RunTestPreconditionalDeleteWithOnlySuggestionPass),
	"GetListRecursivePrefix":                     plain(suite.RunTestGetListRecursivePrefix),
	"ListResourceVersionMatch":                   plain(suite.RunTestListResourceVersionMatch),
	"GuaranteedUpdateWithTTL":                    plain(suite.RunTestGuaranteedUpdateWithTTL),
	"GuaranteedUpdateChecksStoredData":           plain(suite.RunTestGuaranteedUpdateChecksStoredData),
	"GuaranteedUpdateWithConflict":               plain(suite.RunTestGuaranteedUpdateWithConflict),
	"GuaranteedUpdateWithSuggestionAndConflict":  plain(suite.RunTestGuaranteedUpdateWithSuggestionAndConflict),
	"TransformationFailure":                      plain(suite.RunTestTransformationFailure),
	"ListPaging":                                 plain(suite.RunTestListPaging),
	"NamespaceScopedList":                        plain(suite.RunTestNamespaceScopedList),
	"KeySchema":                                  plain(suite.RunTestKeySchema),
	"Watch":                                      plain(suite.RunTestWatch),
	"DeleteTriggerWatch":                         plain(suite.RunTestDeleteTriggerWatch),
	"WatchFromNonZero":                           plain(suite.RunTestWatchFromNonZero),
	"DelayedWatchDelivery":                       plain(suite.RunTestDelayedWatchDelivery),
	"WatchError":                                 plain(suite.RunTestWatchError),
	"WatchContextCancel":                         plain(suite.RunTestWatchContextCancel),
	"WatcherTimeout":                             plain(suite.RunTestWatcherTimeout),
	"WatchInitializationSignal":                  plain(suite.RunTestWatchInitializationSignal),
	"ClusterScopedWatch":                         plain(suite.RunTestClusterScopedWatch),
	"NamespaceScopedWatch":                       plain(suite.RunTestNamespaceScopedWatch),
	"SendInitialEventsBackwardCompatibility":     plain(suite.RunSendInitialEventsBackwardCompatibility),
	"WatchSemantics":                             plain(suite.RunWatchSemantics),
	"WatchSemanticInitialEventsExtended":         plain(suite.RunWatchSemanticInitialEventsExtended),
	"WatchListMatchSingle":                       plain(suite.RunWatchListMatchSingle),
	"WatchErrorIsBlockingFurtherEvents":          plain(suite.RunWatchErrorIsBlockingFurtherEvents),

	"Create": func(ctx context.Context, t *testing.T, s *store) { suite.RunTestCreate(ctx, t, s, s.onEveryMember) },
	"Get":    func(ctx context.Context, t *testing.T, s *store) { suite.RunTestGet(ctx, t, s, s.raiseRevision) },
	"WatchDeleteEventObjectHaveLatestRV": func(ctx context.Context, t *testing.T, s *store) {
		suite.RunTestWatchDeleteEventObjectHaveLatestRV(ctx, t, s, true, false, nil)
	},
	"List": func(ctx context.Context, t *testing.T, s *store) {
		suite.RunTestList(ctx, t, s, s.compact, false, s.lists)
	},
	"ConsistentList": func(ctx context.Context, t *testing.T, s *store) {
		suite.RunTestConsistentList(ctx, t, s, s.raiseRevision, false, true, false)
	},
	"GetListNonRecursive": func(ctx context.Context, t *testing.T, s *store) {
		suite.RunTestGetListNonRecursive(ctx, t, s.raiseRevision, s)
	},
	"ListContinuation": func(ctx context.Context, t *testing.T, s *store) { suite.RunTestListContinuation(ctx, t, s, nil) },
	"ListPaginationRareObject": func(ctx context.Context, t *testing.T, s *store) {
		suite.RunTestListPaginationRareObject(ctx, t, s, nil)
	},
	"ListContinuationWithFilter": func(ctx context.Context, t *testing.T, s *store) {
		suite.RunTestListContinuationWithFilter(ctx, t, s, nil)
	},
	"ListInconsistentContinuation": func(ctx context.Context, t *testing.T, s *store) {
		suite.RunTestListInconsistentContinuation(ctx, t, s, s.compact)
	},
	"GuaranteedUpdate": func(ctx context.Context, t *testing.T, s *store) {
		suite.RunTestGuaranteedUpdate(ctx, t, s, s.onEveryMember)
	},
	"Stats": func(ctx context.Context, t *testing.T, s *store) {
		suite.RunTestStats(ctx, t, s, s.codec, &s.transformer, false)
	},
	"CompactRevision": func(ctx context.Context, t *testing.T, s *store) {
		suite.RunTestCompactRevision(ctx, t, s, s.raiseRevision, s.compact)
	},
	"WatchFromZero": func(ctx context.Context, t *testing.T, s *store) { suite.RunTestWatchFromZero(ctx, t, s, s.compact) },
	"ProgressNotify": func(ctx context.Context, t *testing.T, s *store) {
		suite.RunOptionalTestProgressNotify(ctx, t, s, s.raiseRevision)
	},
	"WatchDispatchBookmarkEvents": func(ctx context.Context, t *testing.T, s *store) {
		suite.RunTestWatchDispatchBookmarkEvents(ctx, t, s, false)
	},
}
