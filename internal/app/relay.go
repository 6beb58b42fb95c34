package app

import "github.com/quorate/quorate/internal/page"

// PageRelay serves an agent's status page for `quorate status --web`.
type PageRelay = page.Relay
