// Package deaf keeps a running etcd from hearing its clients for a moment, from
// outside: a stock etcd has no gate of its own (package gate).
//
// The kernel wakes no reader of a TCP socket whose SO_RCVLOWAT is greater than
// what has arrived. What clients send waits there, in order, and is read as soon
// as the mark is 1 again; nothing is lost, and the client sees a slow answer. An
// etcd's sockets are reached by pidfd_getfd, which takes the rights of a debugger.
//
// The mark does not stop a reader that is already awake, such as the first read of a new
// connection. The caller must therefore wait until etcd has no request in flight.
//
// A deaf socket stays deaf if nobody undoes it. So a process of its own does both
// (Work). It lets go when it is told, at the end of its input, which is its
// starter's death, and after the limit, whichever is first. Its starter (Holder)
// has another one let go of everything when this one dies or hangs; and who finds
// an etcd running has that done first.
package deaf
