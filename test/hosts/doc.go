// Package hosts tests the deb, `ssh deploy`, cloud-init, the AWS stack's user data and the Compose
// example on Debian hosts under real systemd, with the commands that the documentation gives.
//
// Each test has its own network without a default route, and its hosts are systemd-nspawn
// containers. Their cgroups have no controllers, so memory settings cannot be tested here.
package hosts
