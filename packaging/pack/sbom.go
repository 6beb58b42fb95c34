package main

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	cdx "github.com/CycloneDX/cyclonedx-go"
	"github.com/google/licensecheck"
	"github.com/google/uuid"
)

// sbom returns a CycloneDX document for a platform's binary. Its serial number is a hash of the rest.
func (r release) sbom(p platform) ([]byte, error) {
	binary, err := os.ReadFile(r.binary(p))
	if err != nil {
		return nil, err
	}
	var components []cdx.Component
	var refs []string
	for _, m := range p.modules {
		components, refs = append(components, m.component()), append(refs, m.packageURL())
	}
	bom := cdx.NewBOM()
	bom.Metadata = &cdx.Metadata{Timestamp: r.time.Format(time.RFC3339), Component: &cdx.Component{
		BOMRef: "quorate", Type: cdx.ComponentTypeApplication, Name: "quorate", Version: r.version, Description: summary,
		Licenses:   &cdx.Licenses{{License: &cdx.License{ID: license}}},
		Hashes:     &[]cdx.Hash{{Algorithm: cdx.HashAlgoSHA256, Value: fmt.Sprintf("%x", sha256.Sum256(binary))}},
		Properties: &[]cdx.Property{{Name: "quorate:platform", Value: p.os + "/" + p.arch}},
	}}
	bom.Components = &components
	bom.Dependencies = &[]cdx.Dependency{{Ref: "quorate", Dependencies: &refs}}
	unnumbered, err := encodeBOM(bom)
	if err != nil {
		return nil, err
	}
	bom.SerialNumber = uuid.NewSHA1(uuid.NameSpaceOID, unnumbered).URN()
	return encodeBOM(bom)
}

// encodeBOM writes version 1.6, which more scanners read than the newest.
func encodeBOM(bom *cdx.BOM) ([]byte, error) {
	var out bytes.Buffer
	err := cdx.NewBOMEncoder(&out, cdx.BOMFileFormatJSON).SetPretty(true).EncodeVersion(bom, cdx.SpecVersion1_6)
	return out.Bytes(), err
}

func (m module) component() cdx.Component {
	c := cdx.Component{BOMRef: m.packageURL(), PackageURL: m.packageURL(), Type: cdx.ComponentTypeLibrary, Name: m.path, Version: m.version}
	if m.sum != "" {
		c.Properties = &[]cdx.Property{{Name: "quorate:go.sum", Value: m.sum}}
	}
	var licenses cdx.Licenses
	for _, id := range m.licenseIDs() {
		licenses = append(licenses, cdx.LicenseChoice{License: &cdx.License{ID: id}})
	}
	if licenses == nil {
		licenses = cdx.Licenses{{License: &cdx.License{Name: "See " + noticesName}}}
	}
	c.Licenses = &licenses
	return c
}

func (m module) packageURL() string {
	return "pkg:golang/" + m.path + "@" + strings.ReplaceAll(strings.TrimPrefix(m.version, "go"), "+", "%2B")
}

// licenseIDs returns the SPDX names of the licences that are recognized in the module's own licence files.
func (m module) licenseIDs() (ids []string) {
	for _, f := range m.files {
		if f.isModuleLicense() {
			for _, match := range licensecheck.Scan([]byte(f.text)).Match {
				ids = append(ids, match.ID)
			}
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}
