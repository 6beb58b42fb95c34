package metrics

import (
	"errors"
	"io"
	"maps"
	"strings"
	"testing"
	"testing/iotest"
)

const text = `# HELP calls Calls.
# TYPE calls counter
calls{grpc_method="Put",method="two words"} 3
calls_total 4

large 1.2345678e+07
other NaN
`

func TestRead(t *testing.T) {
	got, err := Read(strings.NewReader(text), "calls")
	if err != nil || len(got) != 1 {
		t.Fatalf("got %v, %v", got, err)
	}
	if s := got[0]; s.Value != 3 || s.Label("grpc_method") != "Put" || s.Label("method") != "two words" || s.Label("absent") != "" {
		t.Errorf("got %+v", s)
	}
}

func TestValues(t *testing.T) {
	got, err := Values(strings.NewReader(text), "large", "calls_total", "absent")
	if want := map[string]int64{"large": 12345678, "calls_total": 4}; err != nil || !maps.Equal(got, want) {
		t.Errorf("got %v, %v", got, err)
	}
}

// A response that breaks off gives no value, wherever it ends.
func TestBrokenResponse(t *testing.T) {
	broken := errors.New("connection reset")
	for n := range len(text) {
		got, err := Read(io.MultiReader(strings.NewReader(text[:n]), iotest.ErrReader(broken)), "calls", "large")
		if got != nil || !errors.Is(err, broken) {
			t.Errorf("after %d bytes: got %v, %v", n, got, err)
		}
	}
}
