package process

import "testing"

func TestLogEnd(t *testing.T) {
	for log, want := range map[string]string{
		"started\nserving\n":           "\nserving\n",
		"started\npanic: x\n":          "panic: x\n",
		"panic: x\nstarted\nserving\n": "panic: x\n[...]\n\nserving\n",
	} {
		if got := LogEnd([]byte(log), 9); got != want {
			t.Errorf("%q ends in %q, want %q", log, got, want)
		}
	}
}
