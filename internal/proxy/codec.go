package proxy

import "google.golang.org/grpc/mem"

// frame is a message as it is on the wire.
type frame []byte

// raw passes messages on as they are. It goes by the name of the codec that clients
// and etcd use, so neither notices.
type raw struct{}

func (raw) Name() string { return "proto" }

func (raw) Marshal(v any) (mem.BufferSlice, error) {
	return mem.BufferSlice{mem.SliceBuffer(*v.(*frame))}, nil
}

func (raw) Unmarshal(data mem.BufferSlice, v any) error {
	*v.(*frame) = data.Materialize()
	return nil
}
