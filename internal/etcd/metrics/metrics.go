// Package metrics reads a few values from etcd's metrics.
//
// It does not use Prometheus's parser, which builds every series: etcd has over a thousand,
// and a leadership transfer reads them repeatedly while it holds requests.
package metrics

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
)

// Sample is one series of a metric.
type Sample struct {
	Name   string
	Value  int64
	Exact  float64 // Value before it was truncated
	labels string
}

// Label returns a label's value, or "". The value must not contain a quotation mark.
func (s Sample) Label(name string) string {
	_, rest, _ := strings.Cut(","+s.labels, ","+name+`="`)
	value, _, _ := strings.Cut(rest, `"`)
	return value
}

// Read returns every series of the named metrics, from Prometheus's text format as etcd
// writes it, without timestamps. Values are truncated to whole numbers.
func Read(r io.Reader, names ...string) ([]Sample, error) {
	var samples []Sample
	lines := bufio.NewScanner(r)
	for lines.Scan() {
		end := bytes.IndexAny(lines.Bytes(), "{ ")
		if end < 0 || !slices.ContainsFunc(names, func(name string) bool { return name == string(lines.Bytes()[:end]) }) {
			continue
		}
		line := lines.Text()
		space := max(end, strings.LastIndexByte(line, ' '))
		value, err := strconv.ParseFloat(line[space+1:], 64) // large values have an exponent
		if err != nil {
			return nil, fmt.Errorf("reading etcd's metrics: %w", cmp.Or(lines.Err(), err)) // the last line may be cut off
		}
		samples = append(samples, Sample{Name: line[:end], Value: int64(value), Exact: value, labels: strings.Trim(line[end:space], "{}")})
	}
	if err := lines.Err(); err != nil {
		return nil, fmt.Errorf("reading etcd's metrics: %w", err)
	}
	return samples, nil
}

// Values is Read for metrics without labels. A metric that etcd does not report is absent.
func Values(r io.Reader, names ...string) (map[string]int64, error) {
	samples, err := Read(r, names...)
	values := map[string]int64{}
	for _, s := range samples {
		values[s.Name] = s.Value
	}
	return values, err
}
