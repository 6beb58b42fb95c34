package stack

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v4"
)

// LaunchResource is the logical id of the launch template.
const LaunchResource = "Launch"

var (
	assignment = regexp.MustCompile(`(?m)^(\w+)='(.*)'$`)
	// givenBucket does not match the stack's own bucket, which is a reference.
	givenBucket = regexp.MustCompile(`^s3://([^$/]+)/`)
)

// Protection reads the flags that protect a stack and its backups back from the properties of its LaunchResource.
// The other fields stay empty. What it cannot read is an error, and never an open stack.
func Protection(launch map[string]any) (p Params, err error) {
	machine := launch["LaunchTemplateData"]
	text, _ := field(machine, "UserData", "Fn::Base64", "Fn::Sub").(string)
	var data cloudConfig
	if err := yaml.Unmarshal([]byte(text), &data); err != nil {
		return p, fmt.Errorf("reading its user data: %w", err)
	}
	files, conf := map[string]string{}, map[string]string{}
	for _, f := range data.WriteFiles {
		files[f.Path] = f.Content
	}
	for _, line := range assignment.FindAllStringSubmatch(files[setupConfPath], -1) {
		conf[line[1]] = line[2]
	}
	if _, found := conf["TLS_PATH"]; !found {
		return p, errors.New("its user data is not quorate's, so its TLS and backup keys are unknown")
	}
	p.Keys, p.Insecure = conf["KEYS"], strings.Contains(files[environmentPath], waiver)
	if p.TLS = conf["TLS_PATH"]; p.TLS == "" && p.Keys != "" {
		p.TLS = tlsOff
	}
	if name := givenBucket.FindStringSubmatch(conf["LOG_URL"]); name != nil {
		p.Bucket = name[1]
	}
	if disks, _ := field(machine, "BlockDeviceMappings").([]any); len(disks) > 0 {
		p.KMSKey, _ = field(disks[0], "Ebs", "KmsKeyId").(string)
	}
	if conf["BACKUP_FILES"] != "" {
		return p, nil
	}
	var config struct {
		Recipients []string `yaml:"backup-recipient"`
	}
	err = yaml.Unmarshal([]byte(files[configPath]), &config)
	p.BackupKeys, p.BackupRecipient = conf["BACKUP_KEYS"], config.Recipients
	return p, err
}

// field descends into nested objects. It is nil where one is missing.
func field(value any, names ...string) any {
	for _, name := range names {
		o, _ := value.(object)
		value = o[name]
	}
	return value
}
