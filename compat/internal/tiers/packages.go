package tiers

import "hash/crc32"

// racedPackages run with the race detector in make check. Package store itself does not: the detector
// cannot see a race in SQL, and the engine's tests use its Go code concurrently.
var racedPackages = []string{"dedup/...", "kafkawire/...", "queen/...", "store/..."}

// sharingPackages have goroutines that share state, and quick tests of it. Every gate runs those with the race detector.
var sharingPackages = []string{
	"dedup", "kafkawire", "kafkawire/internal/coordinator", "kafkawire/internal/fairshare",
	"kafkawire/internal/fetchsession", "kafkawire/internal/peerwatch", "kafkawire/internal/sharesession", "queen", "queen/client",
	"queen/budget", "queen/internal/catalog", "queen/internal/delivery", "queen/internal/groupcommit",
	"queen/internal/objectstore", "queen/internal/peerlink", "queen/internal/reader", "queen/internal/writer", "store/internal/connpool",
}

// gatePackages have no quick tests, so make test neither compiles nor links them.
var gatePackages = []string{
	// Most of their tests are slow.
	"queen/internal/blackbox/consume", "queen/internal/blackbox/storage", "cmd/queen/internal/sink",
	// Benchmarks, packaging and the tools of other tests.
	"cmd/queen/bench", "cmd/queen/internal/benchcmd", "cmd/queen/packaging", "compat/chaos/...", "compat/clientfaults", "compat/clients",
	"compat/internal/...", "compat/mutants", "compat/soak", "compat/testkit/...", "store/storetest",
}

// The gate runs the tests of upgradePackage with newestReleaseOnly, so its share runs them again.
const upgradePackage, newestReleaseOnly = "compat/upgrade", "UPGRADE_FROM=newest"

// slowPackages start first, and the last of them before the others.
var slowPackages = []string{
	"queen/internal/httpapi", "queen/internal/blackbox/storage", "queen/internal/blackbox/write", "queen/internal/blackbox/consume",
	"compat", "compat/limits", "store", "queen/internal/deliverymodel", upgradePackage, "cmd/queen",
}

// share is a part of what make check runs beyond the gate.
type share struct {
	packages []string // a package belongs to the first share that matches it
	make     []string // arguments of make
}

// shares take about the same time each. Each has few packages, so that it compiles little.
var shares = [...]share{
	{packages: []string{"cmd/..."}},
	{packages: []string{upgradePackage}},
	{packages: []string{"compat/e2e", "compat/franzgo", "compat/limits"}},
	{packages: []string{"compat/..."}, make: []string{"build-macos"}},
	{packages: []string{"queen/internal/blackbox/consume", "queen/internal/deliverymodel"}},
	{packages: []string{"queen/internal/blackbox/write", "queen/internal/blackbox/storage"}},
	{packages: []string{"queen/internal/httpapi", "queen/internal/console", "queen/broker/..."}},
	{packages: []string{"dedup/...", "kafkawire/...", "queen/...", "store/..."}},
	{make: []string{"faults-race"}},
	{make: []string{"fuzz", "client-faults-short", "FUZZTIME=500x"}},
}

// Shares is the number of shares.
const Shares = len(shares)

// ShareOf returns the share that the gate runs at a commit, from 1 to Shares.
func ShareOf(commit string) int { return 1 + int(crc32.ChecksumIEEE([]byte(commit))%uint32(Shares)) }

// MakeArgs returns the arguments of the make command that follows a share's steps, or nil.
func MakeArgs(number int) []string { return shares[number-1].make }
