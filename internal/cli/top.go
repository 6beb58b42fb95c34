package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/mattn/go-runewidth"
	"golang.org/x/sys/unix"
	"golang.org/x/term"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/top"
)

// topCmd shows who loads etcd.
type topCmd struct {
	config.Target
	nodeFile
	Output string `short:"o" enum:"table,json" default:"table" help:"Output format: table or json. JSON is printed once, and has up to 50 clients and prefixes."`
}

const (
	topRefresh = 2 * time.Second
	topRows    = 10 // in each table, if there is room
)

func (c *topCmd) Run(ctx context.Context, out io.Writer) error {
	if f, ok := out.(*os.File); ok && c.Output == "table" && term.IsTerminal(int(f.Fd())) {
		return c.refresh(ctx, f)
	}
	v, err := fetch(ctx, c.Target, (*control.Client).Top)
	switch {
	case err != nil:
		return err
	case c.Output == "json":
		err = writeJSON(out, v)
	default:
		printTop(out, v, topRows)
	}
	if err == nil && !hasLoad(v) {
		return errors.New("top is unavailable: no member reports its requests")
	}
	return err
}

func hasLoad(v top.View) bool {
	return slices.ContainsFunc(v.Members, func(m top.Member) bool { return m.Unavailable == "" })
}

// refresh redraws the terminal until it is interrupted, or q is pressed. Only the first request's failure ends it.
func (c *topCmd) refresh(ctx context.Context, terminal *os.File) error {
	ctx, restore := untilQuit(ctx, os.Stdin)
	defer restore()
	for first := true; ; first = false {
		v, err := fetch(ctx, c.Target, (*control.Client).Top)
		var screen string
		switch wrong := (input.Error{}); {
		case ctx.Err() != nil:
			return nil
		case err != nil && (first || errors.As(err, &wrong)):
			return err
		case err != nil:
			screen = fmt.Sprintf("%v\nTrying again every %s.\n", err, topRefresh)
		default:
			width, height, _ := term.GetSize(int(terminal.Fd()))
			screen = fitTop(v, width, height)
		}
		if _, err := fmt.Fprint(terminal, "\x1b[H\x1b[2J", strings.ReplaceAll(screen, "\n", "\r\n")); err != nil {
			return err
		}
		if clock.Sleep(ctx, topRefresh) != nil {
			return nil
		}
	}
}

// untilQuit also ends ctx when q, Ctrl-C or Ctrl-D is pressed. restore gives the terminal its mode back.
func untilQuit(ctx context.Context, keyboard *os.File) (_ context.Context, restore func()) {
	ctx, quit := context.WithCancel(ctx)
	fd := int(keyboard.Fd())
	// A background job, as under timeout(1), would be stopped for changing the mode.
	if foreground, err := unix.IoctlGetInt(fd, unix.TIOCGPGRP); err == nil && foreground != syscall.Getpgrp() {
		return ctx, quit
	}
	mode, err := term.MakeRaw(fd)
	if err != nil { // it is no terminal
		return ctx, quit
	}
	go func() { // ends with the process
		defer quit()
		for key := []byte{0}; !bytes.ContainsAny(key, "qQ\x03\x04\x1c"); {
			if _, err := keyboard.Read(key); err != nil {
				return
			}
		}
	}()
	return ctx, func() { quit(); _ = term.Restore(fd, mode) }
}

// fitTop shortens the tables until the heaviest rows stay on the screen, and cuts long lines. A size of 0 is unknown.
func fitTop(v top.View, width, height int) string {
	for rows := topRows; ; rows-- {
		var screen bytes.Buffer
		if printTop(&screen, v, rows); width <= 0 || height <= 0 {
			return screen.String()
		}
		var lines []string
		for line := range strings.Lines(screen.String()) {
			lines = append(lines, runewidth.Truncate(strings.TrimSuffix(line, "\n"), width, "…")+"\n")
		}
		if len(lines) < height || rows == 1 { // the cursor takes a line
			return strings.Join(lines[:min(len(lines), max(height-1, 1))], "")
		}
	}
}
