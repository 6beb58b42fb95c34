package config

import (
	"errors"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/alecthomas/kong"
)

// Size is the wanted number of voters, 0 for no upper limit, or Auto.
type Size int

// Auto is the size that the peers source says.
const Auto Size = math.MinInt

// Voters is the number; 0 when it is the source's to say.
func (s Size) Voters() int {
	if s == Auto {
		return 0
	}
	return int(s)
}

func (s Size) String() string {
	if s == Auto {
		return "auto"
	}
	return strconv.Itoa(int(s))
}

// Decode is how kong reads it.
func (s *Size) Decode(ctx *kong.DecodeContext) error {
	token, err := ctx.Scan.PopValue("number or auto")
	if err != nil {
		return err
	}
	text := token.String()
	if text == "auto" {
		*s = Auto
		return nil
	}
	n, err := strconv.Atoi(text)
	if err != nil {
		return errors.New(wanted(Size(0)))
	}
	*s = Size(n)
	return nil
}

// SizeGiven reports that a flag, a variable or the file sets the size, even to the default.
// Otherwise an adopted cluster keeps its number of voters.
func (c Config) SizeGiven() bool { return c.isGiven("size") }

// isGiven reports that a flag, a variable or the file sets a key.
func (c Config) isGiven(key string) bool {
	_, inFile := c.inFile[key]
	_, inEnv := os.LookupEnv("QUORATE_" + strings.ToUpper(strings.ReplaceAll(key, "-", "_")))
	return inFile || inEnv || c.byFlag[key]
}

// sizeAfter completes a reload of the configuration before. A file that now sets the default size
// has changed it. One that has lost the key may be half written, so the size stays given.
func (c *Config) sizeAfter(before Config, changed []string) []string {
	if value, was := before.inFile["size"]; was && !c.SizeGiven() {
		c.inFile["size"] = value
	}
	if c.SizeGiven() && !before.SizeGiven() && !slices.Contains(changed, "size") {
		return append(changed, "size")
	}
	return changed
}
