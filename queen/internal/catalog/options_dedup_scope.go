package catalog

import (
	"fmt"
	"maps"
	"strings"

	"queenmq/queen/queentype"
)

// RecordScope makes a patch that sets the scope store it as a topic config too, so that no default replaces it later.
func RecordScope(p *queentype.OptionsPatch) {
	if _, named := p.Configs[queentype.DedupScopeConfig]; named || p.DedupQueueWide == nil {
		return
	}
	configs := map[string]*string{queentype.DedupScopeConfig: new(queentype.OptionByKey("dedupScope").ConfigValue(&queentype.QueueOptions{DedupQueueWide: *p.DedupQueueWide}))}
	maps.Copy(configs, p.Configs)
	p.Configs = configs
}

// scopeWarning returns a warning if the request leaves ids from a header unique only within each of several
// partitions. The key chooses the partition, so a resend with another key or none can be stored again.
func (r OptionRequest) scopeWarning(q *queentype.Queue) []string {
	source, scope := queentype.OptionByKey("dedupSource"), queentype.OptionByKey("dedupScope")
	if !r.Named(source) && !r.Named(scope) {
		return nil
	}
	return ScopeWarning(q, r.configs)
}

// ScopeWarning is that warning for a queue that has got more partitions. With configs, it names topic configs.
func ScopeWarning(q *queentype.Queue, configs bool) []string {
	if q.Partitions < 2 || q.Options.DedupQueueWide || !strings.HasPrefix(q.Options.DedupSource, queentype.DedupSourceHeader) {
		return nil
	}
	return []string{fmt.Sprintf("%s deduplicates within each of the %d partitions, so an id that is sent again without a key, or with another key, "+
		"can be stored twice. To deduplicate across partitions, run: %s",
		optionText{&q.Options, configs}.assignment(queentype.OptionByKey("dedupSource")), q.Partitions, queentype.SetOptionsCommand(q.Name, "dedupScope=queue"))}
}
