//go:build !unix

package forward

import "time"

func cpuTime() time.Duration { return 0 }
