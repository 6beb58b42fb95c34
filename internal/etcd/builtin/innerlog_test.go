package builtin

import (
	"errors"
	"testing"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
)

func TestOnlyTheInnerSocketIsNotCalledInsecure(t *testing.T) {
	const inner = "/data/sockets/client.sock"
	for address, want := range map[string]int{inner: 0, "127.0.0.1:2379": 2} {
		core, logged := observer.New(zap.InfoLevel)
		log := zap.New(withoutInner{core, &tlsPorts{inner: inner}})
		log.Info("serving client traffic insecurely; this is strongly discouraged!", zap.String("address", address))
		log.Warn("stopping insecure grpc server due to error", zap.Error(errors.New("accept "+address+": use of closed network connection")))
		if logged.Len() != want {
			t.Errorf("%s: logged %v, want %d lines", address, logged.All(), want)
		}
	}
}
