package gate

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"
)

// questionPrefix starts a request for facts that only etcd's process has.
const questionPrefix = "tell "

// Tell has the gate's socket answer a question with the JSON of what answer returns. Call it before Serve.
func (g *Gate) Tell(question string, answer func() any) {
	g.Handle(question, func(string) any { return answer() })
}

// Handle is Tell for a question that is followed by a space and an argument.
func (g *Gate) Handle(question string, answer func(argument string) any) {
	if g.answers == nil {
		g.answers = map[string]func(string) any{}
	}
	g.answers[question] = answer
}

// told answers the request if it is a question.
func (g *Gate) told(conn net.Conn, request string) bool {
	question, ok := strings.CutPrefix(strings.TrimSpace(request), questionPrefix)
	question, argument, _ := strings.Cut(question, " ")
	if answer := g.answers[question]; ok && answer != nil {
		reply := answer(argument)
		_ = conn.SetWriteDeadline(time.Now().Add(2 * HoldLimit))
		_ = json.NewEncoder(conn).Encode(reply) // the agent has gone
	}
	return ok
}

// Ask puts a question to the etcd on quorate's data directory dir, and decodes its answer.
func Ask(ctx context.Context, dir, question string, answer any) error {
	conn, err := dial(ctx, dir)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if _, err = fmt.Fprintln(conn, questionPrefix+question); err == nil {
		err = json.NewDecoder(conn).Decode(answer)
	}
	switch {
	case err != nil && ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, io.EOF):
		return errors.New("etcd has closed the connection, perhaps because it has exited")
	}
	return err
}
