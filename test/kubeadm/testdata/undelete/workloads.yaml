# The kinds that run Pods, beside a Deployment.
apiVersion: v1
kind: List
items:
  - {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: daemon}, spec: {selector: {matchLabels: {other: daemon}},
     template: {metadata: {labels: {other: daemon}}, spec: {containers: &containers [{name: c, image: "localhost/pause:1"}]}}}}
  - {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: set}, spec: {selector: {matchLabels: {other: set}},
     template: {metadata: {labels: {other: set}}, spec: {containers: *containers}}}}
  - {apiVersion: batch/v1, kind: Job, metadata: {name: job}, spec: {completions: 5,
     template: {metadata: {labels: {other: job}}, spec: {restartPolicy: Never, containers: *containers}}}}
