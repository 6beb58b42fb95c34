apiVersion: v2
name: quorate
description: An etcd cluster that survives restarts, lost volumes and scaling
type: application
kubeVersion: ">=1.27.0-0"
keywords: [etcd]
# `make dist` sets both versions.
version: 0.0.0
appVersion: dev
