package cli

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/quorate/quorate/internal/kube"
	"github.com/quorate/quorate/internal/sys/input"
)

// secretsCommand is the hidden command of the init container that the chart has under `helm template`.
const secretsCommand = "__secrets"

// fillSecrets takes the names of the chart's two Secrets, the directory for the CAs, and optionally the client's common name.
func fillSecrets(ctx context.Context, args []string, out io.Writer) error {
	if len(args) != 3 && len(args) != 4 {
		return input.Bad(errors.New("usage: quorate " + secretsCommand + " CA-SECRET CLIENT-SECRET DIR [COMMON-NAME]"))
	}
	namespace, err := kube.OwnNamespace()
	if err != nil {
		return err
	}
	secrets := kube.TLSSecrets{Client: kube.InCluster(), Namespace: namespace, CAs: args[0], ForClients: args[1]}
	if len(args) == 4 {
		secrets.CommonName = args[3]
	}
	if err := secrets.Fill(ctx, args[2]); err != nil {
		return err
	}
	_, err = fmt.Fprintf(out, "the CAs are in the Secret %s, and a client certificate is in %s\n", secrets.CAs, secrets.ForClients)
	return err
}
