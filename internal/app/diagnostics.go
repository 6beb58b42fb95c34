package app

import (
	"maps"
	"os"
	"strings"

	"github.com/quorate/quorate/internal/bugreport"
)

// keepCurrent publishes the configuration for configured, which other goroutines call.
func (w *Wiring) keepCurrent() {
	w.current.Store(new(w.Config))
}

// configured returns the settings that the agent now runs with.
func (w *Wiring) configured() bugreport.Settings {
	c := w.current.Load()
	values := c.Values()
	// Values adds the files that a command would use.
	maps.DeleteFunc(values, func(key string, _ any) bool { return strings.HasPrefix(key, "agent-") && key != "agent-port" })
	password, _ := c.Password() // one that cannot be read is in no message
	return bugreport.Settings{Values: values, Environ: os.Environ(), Password: password.Reveal()}
}
