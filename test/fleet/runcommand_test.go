//go:build integration

package fleet

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
)

// runCommand is Systems Manager's Run Command. moto accepts a command, and runs nothing.
type runCommand struct {
	// edit changes a script before it runs. Set it before the first request.
	edit func(script string) string

	mu         sync.Mutex
	denied     []string // actions, also of CloudFormation
	registered map[string]bool
	results    []*invocation
}

// invocation is GetCommandInvocation's answer.
type invocation struct {
	Status, StandardOutputContent, StandardErrorContent string
	seen                                                bool
}

// deny refuses these actions, and no others.
func (c *runCommand) deny(actions ...string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.denied = actions
}

func (c *runCommand) isDenied(action string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Contains(c.denied, action)
}

func deniedMessage(action string) string {
	return "User: arn:aws:iam::" + accountID + ":user/operator is not authorized to perform: " + action
}

// serveRunCommand refuses a machine's first command, and does not know a command at the first look, as AWS may.
func (a *account) serveRunCommand(w http.ResponseWriter, action string, body []byte) {
	var in struct {
		InstanceIds []string
		Parameters  struct{ Commands []string }
		CommandId   int `json:",string"`
	}
	c := &a.commands
	refuse := func(code, message string) {
		w.WriteHeader(http.StatusBadRequest)
		json.NewEncoder(w).Encode(map[string]string{"__type": code, "message": message})
	}
	if c.isDenied(action) {
		refuse("AccessDeniedException", deniedMessage("ssm:"+action))
		return
	}
	if err := json.Unmarshal(body, &in); err != nil {
		refuse("ValidationException", err.Error())
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if action == "GetCommandInvocation" {
		if result := c.results[in.CommandId]; result.seen {
			json.NewEncoder(w).Encode(result)
		} else {
			result.seen = true
			refuse("InvocationDoesNotExist", "")
		}
		return
	}
	if c.registered == nil {
		c.registered = map[string]bool{}
	}
	m := a.machineNamed(in.InstanceIds[0])
	if m == nil || !c.registered[m.id] {
		c.registered[in.InstanceIds[0]] = true
		refuse("InvalidInstanceId", "Instances not in a valid state for account")
		return
	}
	result := &invocation{Status: "InProgress"}
	fmt.Fprintf(w, `{"Command": {"CommandId": "%d"}}`, len(c.results))
	c.results = append(c.results, result)
	a.work.Go(func() {
		done := a.runScript(m, strings.Join(in.Parameters.Commands, "\n"))
		c.mu.Lock()
		defer c.mu.Unlock()
		done.seen = result.seen
		*result = done
	})
}

// runScript runs it with the machine's quorate and configuration file. As on AWS, there is no HOME.
func (a *account) runScript(m *machine, script string) invocation {
	const mostOutput = 24_000
	dir, err := os.MkdirTemp(a.dir, "command")
	if err == nil {
		err = os.Symlink(m.program, filepath.Join(dir, "quorate"))
	}
	config := filepath.Join(dir, "config.yaml")
	if err == nil {
		here := strings.NewReplacer("/etc/quorate", m.etc, "/var/lib/quorate", m.dir, "0.0.0.0", m.addr)
		err = os.WriteFile(config, []byte(here.Replace(a.formation.made.config)), 0o600)
	}
	if err != nil {
		return invocation{Status: "Failed", StandardErrorContent: err.Error()}
	}
	if a.commands.edit != nil {
		script = a.commands.edit(script)
	}
	var out, errOut strings.Builder
	cmd := exec.CommandContext(a.life, "sh", "-c", script)
	cmd.Env = append(slices.Clone(m.env), "HOME=", "PATH="+dir+":/usr/bin:/bin", "QUORATE_CONFIG="+config)
	cmd.Stdout, cmd.Stderr = &out, &errOut
	status := "Success"
	if cmd.Run() != nil {
		status = "Failed"
	}
	return invocation{Status: status, StandardOutputContent: out.String()[:min(out.Len(), mostOutput)], StandardErrorContent: errOut.String()}
}
