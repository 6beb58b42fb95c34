// Package dist tests what `make dist` builds: it runs a cluster from the unpacked image,
// and type-checks the macOS build. test/hosts installs the deb.
package dist
