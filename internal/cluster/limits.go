package cluster

// Limits are one agent's settings by which members are removed, data is deleted or an epoch ends. The
// keys are the flags' names. A greater value always keeps more. Durations are in nanoseconds.
type Limits map[string]int64

// NoLimit is the value of a setting that removes nothing, such as --size 0 or --no-auto-recover.
const NoLimit = 1 << 62
