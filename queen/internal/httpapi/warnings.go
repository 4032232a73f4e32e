package httpapi

import (
	"context"
	"errors"
	"slices"
	"strings"

	"queenmq/queen/admin"
	"queenmq/queen/internal/catalog"
	"queenmq/queen/queentype"
)

// warningOf returns the field "warning" of a response, which has one warning on each line.
func warningOf(warnings ...string) string {
	return strings.Join(slices.DeleteFunc(warnings, func(w string) bool { return w == "" }), "\n")
}

// appendWorkerWarning tells a named group if its queue keeps the jobs that it finishes.
func (s *Server) appendWorkerWarning(b []byte, x *exchange, got []queentype.Popped) []byte {
	if len(got) == 0 || got[0].Group == "" {
		return b
	}
	warning := s.engine.PopWarning(x.req.Context(), &got[0], func(queue, group string) bool {
		return group == got[0].Group || x.caller.Can(admin.DescribeLag, queue, group)
	})
	if warning == "" {
		return b
	}
	return appendString(append(b, `,"warning":`...), warning)
}

// withDifferences adds a warning to an ErrQueueExists, if the caller may see the existing queue and
// compare finds that it differs from the request. It returns any other error unchanged.
func (x *exchange) withDifferences(ctx context.Context, err error, name string, compare func(*queentype.Queue) []string) error {
	if !errors.Is(err, queentype.ErrQueueExists) || !x.caller.Can(admin.DescribeQueue, name, "") {
		return err
	}
	existing, lookupErr := x.caller.Queue(ctx, name)
	if lookupErr != nil {
		return err
	}
	p := problemOf(err)
	p.warning = warningOf(compare(&existing)...)
	return p
}

// topicDifferences compares an existing queue with a request to create a topic, which failed with err.
func (s *Server) topicDifferences(x *exchange, t *topicBody, err error, existing *queentype.Queue) []string {
	warnings := catalog.PartitionDifference(existing, t.partitions)
	refused, known := errors.AsType[*catalog.TopicExistsError](err)
	if !known || !x.caller.Can(admin.DescribeQueueConfigs, existing.Name, "") {
		return warnings
	}
	configs, _ := s.cfg.Topics.Configs(existing)
	all, _ := s.cfg.Topics.Configs(&queentype.Queue{Fixed: true, Options: refused.Wanted})
	wanted := map[string]string{}
	for name, value := range t.configs {
		if value != nil {
			wanted[name] = all[name]
		}
	}
	return append(warnings, catalog.ConfigDifferences(existing, configs, wanted)...)
}
