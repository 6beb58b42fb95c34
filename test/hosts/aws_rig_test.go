//go:build integration && long

package hosts

import (
	"encoding/json"
	"fmt"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testutil/awsproxy"
	"github.com/quorate/quorate/internal/testutil/awstest"
	"github.com/quorate/quorate/internal/testutil/moto"
	"github.com/quorate/quorate/internal/testutil/pyvenv"
)

const (
	region      = "us-east-1"
	group       = "etcd-Group-1"
	stackBucket = "etcd-bucket"
	awsPort     = 4566
)

// account is the AWS of a site: moto, with lifecycle hooks and stack signals.
type account struct {
	*site
	*awsproxy.Proxy
	cli     string // the directory of the AWS command line
	program string // the release's binary
}

// awsScene is a scene with an account.
func awsScene(t *testing.T, test func(*account)) {
	cli, err := pyvenv.Install(t.Context(), "awscli") // a scene has no way out to download them
	must(t, err)
	_, err = pyvenv.Install(t.Context(), "moto")
	must(t, err)
	scene(t, func(s *site) {
		a := &account{site: s, Proxy: awsproxy.New(t, moto.Start(t)), cli: cli, program: s.dir + "/quorate"}
		must(t, os.Unsetenv("AWS_PROFILE")) // the command line rejects an empty one
		t.Setenv("AWS_DEFAULT_REGION", region)
		s.serve(awsPort, a.Proxy, nil)
		s.run("tar", "-xzf", filepath.Join(os.Getenv(distVariable), artifact(".tar.gz")), "-C", s.dir, "quorate")
		moto.Bucket(t, a.URL, stackBucket)
		test(a)
	})
}

func (a *account) aws(args ...string) string {
	a.t.Helper()
	return a.run(append([]string{a.cli + "/aws", "--output=text", "--endpoint-url=" + a.URL}, args...)...)
}

// launch boots the group of a stack whose machines download this file.
func (a *account) launch(size int, binary string, flags ...string) (all []*host, ids []string) {
	const source = "s3://" + stackBucket + "/quorate"
	a.aws("s3api", "put-object", "--bucket", stackBucket, "--key", "quorate", "--body", binary)
	userData := a.userData(append(flags, "--size", fmt.Sprint(size), "--binary-url", source, "--binary-sha256", a.run("sha256sum", binary)[:64]))
	ids = a.Group(region, group, size, "launching")
	tag := "ResourceId=" + group + ",ResourceType=auto-scaling-group,PropagateAtLaunch=true,Key=aws:cloudformation:"
	a.aws("autoscaling", "create-or-update-tags", "--tags", tag+"stack-name,Value=etcd", tag+"logical-id,Value=Group")
	for i, id := range ids {
		h := a.newHost(string(rune('a' + i)))
		a.SetAddress(id, h.addr, "")
		metadata := a.metadata(8000+i, id, h.addr)
		a.equip(h, metadata)
		local := strings.ReplaceAll(userData, "http://169.254.169.254", metadata)
		if strings.Contains(local, "169.254") {
			a.t.Fatal("the user data would ask the real metadata service")
		}
		h.seed(local)
		all = append(all, h)
	}
	boot(all...)
	for _, h := range all {
		h.want("sudo env | grep -c '^AWS_.*=http://"+gateway+":'", "2")
	}
	return all, ids
}

var reference = regexp.MustCompile(`\$\{[^!][^}]*\}`)

// userData is that of `quorate aws template`, filled in as CloudFormation does.
func (a *account) userData(flags []string) string {
	var template struct {
		Resources struct {
			Launch struct {
				Properties struct {
					LaunchTemplateData struct{ UserData map[string]map[string]string }
				}
			}
		}
	}
	must(a.t, json.Unmarshal([]byte(a.run(append([]string{a.program, "aws", "template", "-o", "json", "--stack", "etcd"}, flags...)...)), &template))
	queue := strings.Replace(a.aws("sqs", "create-queue", "--queue-name", "etcd-Queue"), a.URL, awsEndpoint(), 1)
	values := map[string]string{"${AWS::Region}": region, "${AWS::StackName}": "etcd", "${Bucket}": stackBucket, "${Queue}": queue, "${Balancer.DNSName}": "etcd.example.org"}
	text := reference.ReplaceAllStringFunc(template.Resources.Launch.Properties.LaunchTemplateData.UserData["Fn::Base64"]["Fn::Sub"], func(name string) string {
		if values[name] == "" {
			a.t.Fatalf("the user data refers to %s", name)
		}
		return values[name]
	})
	return strings.ReplaceAll(text, "${!", "${")
}

func awsEndpoint() string { return fmt.Sprint("http://", gateway, ":", awsPort) }

// metadata serves an instance's metadata on a port of the gateway, and returns its URL.
func (a *account) metadata(port int, id, addr string) string {
	service := awstest.Serve(a.t, awstest.Instance{ID: id, Type: "t3.small", Region: region, Zone: region + "a", AccountID: "123456789012", PrivateIPv4: addr,
		Launched: time.Now(), Role: "etcd", AccessKeyID: id, SecretAccessKey: "secret", Session: "session"})
	target, err := url.Parse(service.URL())
	must(a.t, err)
	a.serve(port, &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(target) }}, nil)
	return fmt.Sprint("http://", gateway, ":", port)
}

// equip gives a host what an instance has: the AWS command line, a way to AWS and an empty data volume.
func (a *account) equip(h *host, metadata string) {
	// These replace the base's files, so that whatever may use a metadata service also knows the mock's address.
	variables := []string{"AWS_EC2_METADATA_SERVICE_ENDPOINT=" + metadata, "AWS_ENDPOINT_URL=" + awsEndpoint()}
	h.write("/etc/systemd/system.conf.d/test.conf", "[Manager]\nDefaultEnvironment="+strings.Join(variables, " ")+"\n")
	h.write("/etc/environment", strings.Join(variables, "\n")+"\n")
	h.write("/etc/sudoers.d/test", "Defaults env_keep += \"AWS_EC2_METADATA_SERVICE_ENDPOINT AWS_ENDPOINT_URL\"\n")

	packages, _ := filepath.Glob(a.cli + "/../lib/python*/site-packages")
	if len(packages) != 1 {
		a.t.Fatalf("the AWS command line has its packages in %q", packages)
	}
	h.write("/usr/bin/aws", "#!/bin/sh\nPYTHONPATH=/opt/aws exec python3 -m awscli --endpoint-url="+awsEndpoint()+" \"$@\"\n")
	must(a.t, os.Chmod(h.root+"/usr/bin/aws", 0o755))

	device := a.volume(h.root + ".volume")
	h.flags = []string{"--bind-ro=" + packages[0] + ":/opt/aws", "--bind=" + device, "--bind=" + device + ":/dev/sdf"}
	// In a container, systemd ignores the devices in fstab.
	h.write("/etc/systemd/system/fstab.service", "[Unit]\nDefaultDependencies=no\nBefore=local-fs.target\n[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=mount -a\n")
	h.write("/etc/systemd/system/local-fs.target.d/fstab.conf", "[Unit]\nWants=fstab.service\n")
}

// volume returns an empty block device, which the kernel frees when this process and the hosts have ended.
func (s *site) volume(file string) string {
	s.run("truncate", "--size=20G", file)
	device := s.run("losetup", "--find", "--show", file)
	held, err := os.Open(device)
	s.run("losetup", "--detach", device) // at its last close
	must(s.t, err)
	s.t.Cleanup(func() { held.Close() })
	return device
}
