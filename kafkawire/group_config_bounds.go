package kafkawire

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/topicconfig"
	"queenmq/queen/admin"
	"queenmq/queen/queentype"
)

// describeGroupBounds returns the broker configs that bound group configs.
func (s *Server) describeGroupBounds(ctx context.Context) (entries []topicconfig.Entry, _ error) {
	set, err := s.engine.GroupConfigBounds(ctx)
	if err != nil {
		return nil, err
	}
	defaults := s.cfg.Groups.sessionBoundDefaults()
	for _, k := range admin.GroupConfigBoundKeys() {
		c := topicconfig.Config{Type: kmsg.ConfigTypeInt, Default: cmp.Or(defaults[k.Name], k.Default), Doc: k.Doc}
		value, isSet := set[k.Name]
		entries = append(entries, c.DescribeClusterWide(k.Name, value, isSet))
	}
	return entries, nil
}

// alterBrokerConfigs changes topic defaults and the bounds of group configs. They are stored in
// two calls, so it validates the second before it makes the first.
func (c *conn) alterBrokerConfigs(ctx context.Context, u configUpdate) error {
	keys := admin.GroupConfigBoundKeys()
	bounds, defaults := u, u
	bounds.changes, defaults.changes = nil, nil
	for _, change := range u.changes {
		if slices.ContainsFunc(keys, func(k queentype.GroupConfigKey) bool { return k.Name == change.Name }) {
			bounds.changes = append(bounds.changes, change)
		} else {
			defaults.changes = append(defaults.changes, change)
		}
	}
	change, err := groupConfigChange(bounds)
	if err != nil {
		return err
	}
	change.ValidateOnly = true
	if err := c.srv.engine.AlterGroupConfigBounds(ctx, change); err != nil {
		return err
	}
	if err := c.alterTopicDefaults(ctx, defaults); err != nil {
		return err
	}
	change.ValidateOnly = u.validateOnly
	return c.srv.engine.AlterGroupConfigBounds(ctx, change)
}
