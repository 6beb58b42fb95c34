package main

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

var (
	// tagged matches a release, an optional prerelease, and what git describe adds to a tag.
	tagged   = regexp.MustCompile(`^v?(\d+\.\d+\.\d+)(?:-([0-9A-Za-z.-]+?))??(?:-(\d+-g[0-9a-f]+(?:-dirty)?|dirty))?$`)
	untagged = regexp.MustCompile(`^(dev|[0-9a-f]{4,40})(-dirty)?$`)
	// offTag matches what `make version` prints for a commit that has no tag.
	offTag = regexp.MustCompile(`^(v?\d+\.\d+\.\d+(?:-[0-9A-Za-z.-]+)?)\+(g[0-9a-f]+(?:\.dirty)?)$`)
)

// packageVersion converts the output of `make version` or git describe to a version that dpkg and rpm
// both accept and order correctly: a prerelease sorts before its release, and later
// commits after it. Hashes have no order, so the commit's time comes before them.
func packageVersion(described string, committed time.Time) (string, error) {
	dotted := strings.NewReplacer("-", ".").Replace
	stamp := committed.Format("20060102150405")
	if m := offTag.FindStringSubmatch(described); m != nil {
		base, err := packageVersion(m[1], committed)
		return base + "+" + stamp + "." + m[2], err
	}
	if untagged.MatchString(described) {
		return "0.0.0+" + stamp + "." + dotted(described), nil
	}
	m := tagged.FindStringSubmatch(described)
	if m == nil {
		return "", fmt.Errorf("version %q: want a version such as v1.2.3, v1.2.3-rc.1 or 1.2.3+g628f637, or a commit hash", described)
	}
	version := m[1]
	if m[2] != "" {
		version += "~" + dotted(m[2])
	}
	if m[3] != "" {
		version += "+" + dotted(m[3])
	}
	return version, nil
}

// chartVersion is the version for Helm. SemVer ignores what follows a plus, so a later commit becomes a
// prerelease of the next version, as in Go's pseudo-versions: 1.2.3+TIME.gHASH is 1.2.4-0.TIME+gHASH.
func (r release) chartVersion() string {
	base, later, isLater := strings.Cut(strings.ReplaceAll(r.version, "~", "-"), "+")
	if !isLater {
		return base
	}
	later = strings.Replace(later, ".", "+", 1)
	if strings.Contains(base, "-") {
		return base + ".0." + later
	}
	dot := strings.LastIndex(base, ".")
	patch, _ := strconv.Atoi(base[dot+1:]) // packageVersion has checked it
	return fmt.Sprintf("%s.%d-0.%s", base[:dot], patch+1, later)
}

// imageTag is the version in the form that registries and Kubernetes labels accept.
func (r release) imageTag() string { return strings.NewReplacer("~", "-", "+", "_").Replace(r.version) }
