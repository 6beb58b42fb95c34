package stack

const controlPath = "/usr/local/bin/quoratectl"

// controlScript runs a quorate command with this machine's agent, store, keys and certificate,
// also for a release whose commands do not find them. explain does not read QUORATE_AGENT, so it gets the flag.
const controlScript = `#!/bin/sh
if [ "$1" = explain ]; then shift; set -- explain --agent 127.0.0.1 "$@"; fi
exec env AWS_REGION=@{AWS::Region} QUORATE_AGENT=127.0.0.1 QUORATE_CONFIG=` + configPath + " " + binPath + ` "$@"
`

// wrapper is the command quorate on a machine that has only the image.
func (b *builder) wrapper() string {
	return "#!/bin/sh\nexec docker run -i --env QUORATE_AGENT --env QUORATE_CONFIG " + b.containerArgs() + ` "$@"` + "\n"
}
