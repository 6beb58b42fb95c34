//go:build integration && long

package hosts

import (
	"os"
	"testing"

	"github.com/quorate/quorate/internal/testutil/debian"
)

// TestCompose runs the example under Docker: it starts, reports each node's own health, and keeps its data.
func TestCompose(t *testing.T) {
	docker, err := debian.Docker(t.Context(), base) // a scene has no way out to download it
	must(t, err)
	scene(t, func(s *site) {
		h := s.newHost("a", docker)
		must(t, os.Mkdir(s.dir+"/docker", 0o700))
		h.flags = []string{"--system-call-filter=bpf @keyring", "--bind=" + s.dir + "/docker:/var/lib/docker"}
		h.write("/home/op/examples/compose/compose.yaml", s.run("cat", "../../examples/compose/compose.yaml"))
		s.run("chroot", h.root, "usermod", "-aG", "docker", "op")
		boot(h)
		h.until("docker info")
		start := documented(t, "start/install.md", "docker compose", "=TAG", "="+version)
		contains(t, h.sh("ln -s /dist dist\n"+start), "voters 3/3 healthy")

		const compose = "QUORATE_TAG=" + version + " docker compose -f examples/compose/compose.yaml "
		h.until(`curl -fsS 127.0.0.1:2379/v3/kv/put -d '{"key": "aw==", "value": "a2VwdA=="}'`)
		health := "docker inspect -f '{{.State.Health.Status}}' quorate-a-1 | grep -x "
		h.sh(compose + "stop b c")
		h.until(health + "unhealthy")
		h.sh(compose + "start b c")
		h.until(health + "healthy")

		h.sh(compose + "down")
		h.sh(compose + "up --wait")
		for _, port := range []string{"2379", "22379", "32379"} {
			h.until("curl -fsS 127.0.0.1:" + port + `/v3/kv/range -d '{"key": "aw=="}' | grep a2VwdA==`)
		}
		h.until(compose + "exec a quorate backup create")
	})
}
