package e2e

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"fmt"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/doctor"
)

// examine runs `quorate doctor` with the host's settings.
func (h *host) examine(more ...string) (fit bool, checks map[string]doctor.Check, code int) {
	h.r.t.Helper()
	var args []string
	for _, a := range h.args(more...) {
		if a == "--" {
			break
		}
		args = append(args, a)
	}
	out, errOut, code := h.r.quorate(append([]string{"doctor", "--json"}, args...)...)
	var got struct {
		Fit    bool           `json:"fit"`
		Checks []doctor.Check `json:"checks"`
	}
	if err := json.Unmarshal([]byte(out), &got); err != nil {
		h.r.t.Fatalf("%v in %s%s", err, out, errOut)
	}
	checks = map[string]doctor.Check{}
	for _, c := range got.Checks {
		checks[c.Name] = c
	}
	return got.Fit, checks, code
}

// TestDoctorCertificates: one that has ended is a no-go, and one that should have been renewed
// by now is told, both with their times; one that lives for hours alone is well.
func TestDoctorCertificates(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, _, _ := r.trio()
	began, ca := time.Now(), newAuthority(t)
	ca.issue("node", 10, a.addr, "127.0.0.1")
	past := &x509.Certificate{SerialNumber: big.NewInt(11), Subject: pkix.Name{CommonName: "old"}, NotBefore: time.Now().Add(-2 * time.Hour), NotAfter: time.Now().Add(-time.Hour)}
	ca.sign(past, "old")
	flags := func(name string) []string {
		return []string{"--trusted-ca-file", ca.file("ca"), "--cert-file", ca.file(name), "--key-file", ca.file(name + "-key")}
	}
	if fit, checks, _ := a.examine(flags("old")...); fit || !strings.Contains(fmt.Sprint(checks["configuration"]), "expired on "+past.NotAfter.UTC().Format("2006-01-02")) {
		t.Errorf("one that has ended: %+v", checks)
	}
	ca.sign(&x509.Certificate{SerialNumber: big.NewInt(12), Subject: pkix.Name{CommonName: "late"}, NotBefore: time.Now().Add(-24 * time.Hour), NotAfter: time.Now().Add(time.Hour)}, "late")
	for name, want := range map[string]doctor.Verdict{"node": doctor.Go, "late": doctor.Warn} {
		_, checks, _ := a.examine(flags(name)...)
		got := checks["certificate cert-file"]
		left, err := time.ParseDuration(strings.TrimPrefix(got.Measured, name+", expires in "))
		if got.Verdict != want || err != nil || left >= time.Hour || left < time.Hour-time.Since(began)-2*time.Minute {
			t.Errorf("one that ends within the hour: %+v, want %s", got, want)
		}
	}
}

// TestDoctorStore: a store below which nothing may be written is a no-go.
func TestDoctorStore(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, _, _ := r.trio()
	file := filepath.Join(r.dir, "plain")
	must(t, os.WriteFile(file, nil, 0o600))
	r.store = "file://" + filepath.Join(file, "below") + "?create_dir=true"
	if fit, checks, code := a.examine(); fit || code != 1 {
		t.Errorf("fit %v, code %d, %v", fit, code, checks)
	}
}
