package main

import (
	"bytes"
	"cmp"
	"debug/buildinfo"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// stdlib is the name that vulnerability databases give Go's standard library and runtime.
const stdlib = "stdlib"

// module is third-party code in a binary.
type module struct {
	path, version string
	sum           string // as in go.sum; empty for stdlib
	files         []legalFile
}

// legalFile is a licence or a notice, by its path in the module.
type legalFile struct{ name, text string }

// source is where a module is on this machine, and the directories of its packages that a binary imports.
type source struct {
	version, dir string
	packages     []string
}

var (
	licenseName = regexp.MustCompile(`(?i)^((un)?licen[cs]e|copying)([.-].*)?$`)
	noticeName  = regexp.MustCompile(`(?i)^(notices?|copyright|patents|authors|third.party.*)([.-].*)?$`)
	codeName    = regexp.MustCompile(`\.(go|s|sh|py|proto|json|ya?ml)$`)
)

// linkedModules returns the standard library and every module in the binary's build information.
func (r release) linkedModules(p platform) ([]module, error) {
	info, err := buildinfo.ReadFile(r.binary(p))
	if err != nil {
		return nil, err
	}
	sources, err := r.findSources(info)
	if err != nil {
		return nil, err
	}
	modules := []module{{path: stdlib, version: strings.Fields(info.GoVersion)[0]}}
	for _, dep := range info.Deps {
		dep = cmp.Or(dep.Replace, dep)
		modules = append(modules, module{path: dep.Path, version: dep.Version, sum: dep.Sum})
	}
	for i, m := range modules {
		s, ok := sources[m.path]
		if !ok || s.version != "" && s.version != m.version {
			return nil, fmt.Errorf("the binary links %s %s, but this source tree does not: build the binary again", m.path, m.version)
		}
		if modules[i].files, err = s.legalFiles(); err != nil {
			return nil, fmt.Errorf("%s %s: %w", m.path, m.version, err)
		}
	}
	return modules, nil
}

// findSources asks Go for the packages of a binary, and returns them by module path.
func (r release) findSources(info *buildinfo.BuildInfo) (map[string]source, error) {
	settings := map[string]string{}
	for _, s := range info.Settings {
		settings[s.Key] = s.Value
	}
	list := exec.Command(r.goCommand, "list", "-deps", "-tags="+settings["-tags"], "-json=Dir,Root,Standard,Module", info.Path)
	list.Env = append(os.Environ(), "GOOS="+settings["GOOS"], "GOARCH="+settings["GOARCH"], "CGO_ENABLED="+settings["CGO_ENABLED"])
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("listing the packages of %s: %w", info.Path, err)
	}
	type listed struct {
		Path, Version, Dir string
		Replace            *listed
	}
	sources := map[string]source{}
	for packages := json.NewDecoder(bytes.NewReader(out)); packages.More(); {
		var p struct {
			Dir, Root string
			Module    *listed // nil in the standard library
		}
		if err := packages.Decode(&p); err != nil {
			return nil, err
		}
		m := cmp.Or(p.Module, &listed{Path: stdlib, Dir: p.Root})
		m = cmp.Or(m.Replace, m)
		sources[m.Path] = source{m.Version, m.Dir, append(sources[m.Path].packages, p.Dir)}
	}
	return sources, nil
}

// legalFiles reads the licences and notices in the module's root, and in every directory from there
// to an imported package: code that a module has copied from elsewhere keeps its own licence beside it.
func (s source) legalFiles() (files []legalFile, err error) {
	dirs := map[string]bool{s.dir: true}
	for _, dir := range s.packages {
		for ; len(dir) > len(s.dir); dir = filepath.Dir(dir) {
			dirs[dir] = true
		}
	}
	for _, dir := range slices.Sorted(maps.Keys(dirs)) {
		entries, err := os.ReadDir(dir)
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			if e.IsDir() || codeName.MatchString(e.Name()) || !licenseName.MatchString(e.Name()) && !noticeName.MatchString(e.Name()) {
				continue
			}
			name := filepath.Join(dir, e.Name())
			text, err := os.ReadFile(name)
			if err != nil {
				return nil, err
			}
			files = append(files, legalFile{filepath.ToSlash(name[len(s.dir)+1:]), string(text)})
		}
	}
	if !slices.ContainsFunc(files, legalFile.isModuleLicense) {
		return nil, fmt.Errorf("no LICENSE or COPYING file in %s: code without a licence cannot be distributed", s.dir)
	}
	return files, nil
}

// isModuleLicense is false for notices, and for the licence of a subdirectory.
func (f legalFile) isModuleLicense() bool {
	return !strings.Contains(f.name, "/") && licenseName.MatchString(f.name) && strings.TrimSpace(f.text) != ""
}
