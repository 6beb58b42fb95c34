//go:build integration

package dist

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// TestLintian allows one error, which the package overrides: the binary is statically linked.
func TestLintian(t *testing.T) {
	t.Parallel()
	// With --show-overrides, --fail-on=error also fails on an error that is overridden.
	report := output(t, exec.Command("lintian", "--no-cfg", "--allow-root", "--show-overrides", "--fail-on=none", artifact(".deb")))
	t.Log(report)
	if strings.Contains("\n"+report, "\nE: ") {
		t.Error("lintian reports an error")
	}
	if strings.Count("\n"+report, "\nO: ") != 1 || !strings.Contains(report, "O: quorate: statically-linked-binary") {
		t.Error("want static linking as the only override")
	}
}

// TestSecondBuildIsIdentical builds again, later and into another directory. Both builds share the
// compiled packages; the release procedure compares the builds of two machines.
func TestSecondBuildIsIdentical(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	output(t, onAnotherHost(makeDist(dir)...))
	if first, second := read(t, distDir+"/SHA256SUMS"), read(t, dir+"/SHA256SUMS"); first != second {
		t.Errorf("first build:\n%s\nsecond build:\n%s", first, second)
	}
}

// onAnotherHost runs a command with another host name, time zone and umask.
func onAnotherHost(command ...string) *exec.Cmd {
	cmd := exec.Command("unshare", append([]string{"--uts", "sh", "-ec", `hostname other; umask 002; exec "$@"`, "sh"}, command...)...)
	cmd.Env = append(os.Environ(), "TZ=Pacific/Kiritimati")
	return cmd
}

// extractRPM writes an rpm's regular files below root. An rpm is a lead, two headers and a compressed cpio archive.
func extractRPM(t *testing.T, rpm, root string) {
	const lead, cpioHeader = 96, 110
	roundUp := func(n, to int) int { return (n + to - 1) / to * to }
	headerSize := func(h []byte) int {
		return 16 + 16*int(binary.BigEndian.Uint32(h[8:])) + int(binary.BigEndian.Uint32(h[12:]))
	}
	data := []byte(read(t, rpm))[lead:]
	data = data[roundUp(headerSize(data), 8):]
	payload, err := gzip.NewReader(bytes.NewReader(data[headerSize(data):]))
	must(t, err)
	data, err = io.ReadAll(payload)
	must(t, err)
	field := func(i int) int {
		n, err := strconv.ParseUint(string(data[6+8*i:][:8]), 16, 32)
		must(t, err)
		return int(n)
	}
	for {
		mode, size, nameSize := field(1), field(6), field(11)
		name, start := string(data[cpioHeader:][:nameSize-1]), roundUp(cpioHeader+nameSize, 4)
		if name == "TRAILER!!!" {
			return
		}
		if mode&0o170000 == 0o100000 {
			must(t, os.MkdirAll(filepath.Dir(filepath.Join(root, name)), 0o755))
			must(t, os.WriteFile(filepath.Join(root, name), data[start:][:size], 0o644))
		}
		data = data[roundUp(start+size, 4):]
	}
}
