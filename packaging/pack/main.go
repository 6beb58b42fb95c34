// Pack turns the binaries that `make dist` has staged into release files. Run it from
// the repository's root, with platforms such as linux/amd64 as arguments.
package main

import (
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// release is what all files of one run share.
type release struct {
	stage     string // holds OS/ARCH/quorate, quorate.service, quorate.SHELL and man/
	goCommand string // the one that built the binaries
	version   string // from packageVersion
	time      time.Time
	gzip      int
	manual    []string // paths below the repository's root
}

// platform is one staged binary.
type platform struct {
	os, arch string
	modules  []module // what the binary links
}

// format is one kind of release file.
type format struct {
	suffix    string
	linuxOnly bool
	write     func(release, platform, io.Writer) error
}

var formats = []format{
	{".tar.gz", false, release.writeArchive},
	{".deb", true, release.writeDeb},
	{".rpm", true, release.writeRPM},
	{".oci.tar", true, release.writeImage},
}

func main() {
	var r release
	flag.StringVar(&r.stage, "stage", "dist/stage", "directory of the staged files")
	flag.StringVar(&r.goCommand, "go", "go", "the go command that built the staged binaries")
	flag.IntVar(&r.gzip, "gzip", 6, "gzip level, from 0 to 9")
	out := flag.String("out", "dist", "directory to write to")
	described := flag.String("version", "dev", "version, as make version prints it")
	seconds := flag.Int64("time", time.Now().Unix(), "Unix time of all packaged files")
	flag.Parse()
	r.time = time.Unix(*seconds, 0).UTC()
	var err error
	if r.version, err = packageVersion(*described, r.time); err == nil {
		r.manual, err = manual()
	}
	if err == nil {
		err = r.writeAll(*out, flag.Args())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "pack:", err)
		os.Exit(1)
	}
}

// writeAll writes each platform's files and the chart, then their checksums.
func (r release) writeAll(dir string, platforms []string) error {
	if len(platforms) == 0 {
		return errors.New("no platforms given: want one or more, such as linux/amd64")
	}
	var sums []byte
	for _, given := range platforms {
		goos, arch, ok := strings.Cut(given, "/")
		if !ok {
			return fmt.Errorf("platform %q: want OS/ARCH, such as linux/amd64", given)
		}
		p := platform{os: goos, arch: arch}
		var err error
		if p.modules, err = r.linkedModules(p); err != nil {
			return fmt.Errorf("collecting the licences for %s: %w", given, err)
		}
		for _, f := range formats {
			if f.linuxOnly && goos != "linux" {
				continue
			}
			name := fmt.Sprintf("quorate_%s_%s_%s%s", r.version, goos, arch, f.suffix)
			sum, err := create(filepath.Join(dir, name), func(w io.Writer) error { return f.write(r, p, w) })
			if err != nil {
				return fmt.Errorf("writing %s: %w", name, err)
			}
			sums = fmt.Appendf(sums, "%x  %s\n", sum, name)
		}
	}
	chart := "quorate-" + r.chartVersion() + ".tgz"
	sum, err := create(filepath.Join(dir, chart), r.writeChart)
	if err != nil {
		return fmt.Errorf("writing %s: %w", chart, err)
	}
	sums = fmt.Appendf(sums, "%x  %s\n", sum, chart)
	fmt.Printf("%s", sums)
	return os.WriteFile(filepath.Join(dir, "SHA256SUMS"), sums, 0o644)
}

// create writes a file and returns its SHA-256. It leaves no file after an error.
func create(path string, write func(io.Writer) error) ([]byte, error) {
	f, err := os.Create(path)
	if err != nil {
		return nil, err
	}
	sum := sha256.New()
	if err := errors.Join(write(io.MultiWriter(f, sum)), f.Close()); err != nil {
		return nil, errors.Join(err, os.Remove(path))
	}
	return sum.Sum(nil), nil
}

func (r release) staged(name string) string { return filepath.Join(r.stage, name) }

func (r release) binary(p platform) string { return filepath.Join(r.stage, p.os, p.arch, "quorate") }
