package stack

import (
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"filippo.io/age"
)

func TestUserDataOverTheLimitIsRefused(t *testing.T) {
	p := with("TLS", "sealed")
	p.BackupRecipient = nil
	for n := 1; ; n++ {
		key, err := age.GenerateHybridIdentity()
		if err != nil {
			t.Fatal(err)
		}
		p.BackupRecipient = append(p.BackupRecipient, key.Recipient().String())
		made, err := p.Template("")
		if err != nil {
			if n == 1 || !strings.Contains(err.Error(), "EC2 accepts 16384") {
				t.Errorf("%d post-quantum recipients: %v", n, err)
			}
			return
		}
		if size := len(resolvedUserData(t, named{template: made})); size > 16384 {
			t.Fatalf("%d bytes of user data are accepted", size)
		}
	}
}

func TestMachinesReachWhatTheyNeed(t *testing.T) {
	for name, c := range map[string]struct {
		set  func(*Params)
		want []string
	}{
		"plain":         {func(*Params) {}, nil},
		"port 443":      {func(p *Params) { p.BinaryURL = "https://example.org:443/q" }, nil},
		"binary's port": {func(p *Params) { p.BinaryURL = "https://example.org:8443/q" }, []string{"tcp 8443"}},
		"etcd's port":   {func(p *Params) { p.EtcdURL, p.EtcdSHA256 = "https://example.org:9000/e", someSum }, []string{"tcp 9000"}},
		"registry":      {func(p *Params) { p.BinaryURL, p.Image = "", "example.org:5000/q:1@sha256:"+someSum }, []string{"tcp 5000"}},
		"a tag":         {func(p *Params) { p.BinaryURL, p.Image = "", "q:1@sha256:"+someSum }, nil},
		"given VPC":     {func(p *Params) { *p = with("given VPC") }, []string{"tcp 53", "udp 53"}},
	} {
		p := plain()
		c.set(&p)
		made, err := p.Template("")
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		var open []string
		for _, id := range made.Resources[GroupResource].DependsOn {
			if r := made.Resources[id]; r.Type == "AWS::EC2::SecurityGroupEgress" && r.Properties["CidrIp"] == anywhere {
				open = append(open, r.Properties["IpProtocol"].(string)+" "+strconv.Itoa(r.Properties["ToPort"].(int)))
			}
		}
		if !slices.Equal(open, c.want) {
			t.Errorf("%s: the group waits for %v, want %v", name, open, c.want)
		}
	}
}

func TestCheckBinary(t *testing.T) {
	self, err := os.ReadFile(os.Args[0])
	if err != nil {
		t.Fatal(err)
	}
	fits, other := with("x86"), plain()
	if runtime.GOARCH == "arm64" {
		fits, other = other, fits
	}
	if err := fits.CheckBinary(self); err != nil {
		t.Error(err)
	}
	if err := other.CheckBinary(self); err == nil || !strings.Contains(err.Error(), other.InstanceType+" is "+other.arch()) {
		t.Errorf("another architecture: %v", err)
	}
	for _, content := range [][]byte{nil, []byte("#!/bin/sh\n"), self[:len(self)/2]} {
		if err := fits.CheckBinary(content); err == nil {
			t.Errorf("%d bytes pass for a program", len(content))
		}
	}
}

func TestBinaryOfEachRegion(t *testing.T) {
	p := with("pair").WithBinary(BinaryBucket("123456789012", ""), nil)
	if bucket, key := p.BinaryObject("eu-west-1"); bucket != "quorate-binaries-123456789012-eu-west-1" || key != "quorate-"+someSum || len(p.Validate()) > 0 {
		t.Errorf("%s/%s: %v", bucket, key, p.Validate())
	}
}
