// Package chaos runs real agents and etcd members under faults, and checks what their
// clients see. It needs root and the build tag integration. README.md describes it.
package chaos
