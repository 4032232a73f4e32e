package admin

import (
	"cmp"
	"context"
	"strings"

	"queenmq/queen/access"
	"queenmq/queen/queentype"
)

// Action is something that a client may be allowed to do.
type Action uint8

// The actions. [Action.String] gives their permissions.
const (
	DescribeQueue Action = iota + 1
	ReadQueue
	WriteQueue
	AddPartitions
	DeleteQueue // or its messages, or its dead letters
	DescribeQueueConfigs
	AlterQueueConfigs
	ReplayDeadLetters

	Consume  // pop and ack
	UseGroup // consume as the group, or handle its dead letters
	DescribeGroup
	DescribeLag
	SeekGroup
	SetSubscription
	DeleteGroup
	DeleteOffsets // in one queue
	DescribeGroupConfigs
	AlterGroupConfigs

	DescribeCluster // including its users and ACLs
	AlterAccess     // users and ACLs
	DescribeQuotas
	AlterQuotas
	AbortTransaction
	Mirror // copy topics and offsets from Kafka
)

// rule holds the operations that an action needs on each resource.
type rule struct {
	cluster, group access.Operation
	queue          []access.Operation
	// everyday marks what a consumer does to its own group. For the default group, an ACL in one
	// queue can allow that. Its lag is the queue's depth, so describing it needs no ACL.
	everyday bool
}

func onQueue(ops ...access.Operation) []access.Operation { return ops }

var rules = [...]rule{
	DescribeQueue:        {queue: onQueue(access.Describe)},
	ReadQueue:            {queue: onQueue(access.Read)},
	WriteQueue:           {queue: onQueue(access.Write)},
	AddPartitions:        {queue: onQueue(access.Alter)},
	DeleteQueue:          {queue: onQueue(access.Delete)},
	DescribeQueueConfigs: {queue: onQueue(access.DescribeConfigs)},
	AlterQueueConfigs:    {queue: onQueue(access.AlterConfigs)},
	ReplayDeadLetters:    {queue: onQueue(access.Read, access.Write)},

	Consume:              {queue: onQueue(access.Read), group: access.Read, everyday: true},
	UseGroup:             {group: access.Read, everyday: true},
	DescribeGroup:        {group: access.Describe, everyday: true},
	DescribeLag:          {queue: onQueue(access.Describe), group: access.Describe, everyday: true},
	SeekGroup:            {queue: onQueue(access.Read), group: access.Read},
	SetSubscription:      {group: access.Read},
	DeleteGroup:          {group: access.Delete},
	DeleteOffsets:        {queue: onQueue(access.Read), group: access.Delete},
	DescribeGroupConfigs: {group: access.DescribeConfigs},
	AlterGroupConfigs:    {group: access.AlterConfigs},

	DescribeCluster:  {cluster: access.Describe},
	AlterAccess:      {cluster: access.Alter},
	DescribeQuotas:   {cluster: access.DescribeConfigs},
	AlterQuotas:      {cluster: access.AlterConfigs},
	AbortTransaction: {cluster: access.Alter},
	Mirror:           {cluster: access.Alter},
}

// String lists the permissions of the action, as in "read queue; delete group".
func (a Action) String() string {
	r := &rules[a]
	var parts, ops []string
	if r.cluster != 0 {
		parts = append(parts, r.cluster.String()+" cluster")
	}
	for _, op := range r.queue {
		ops = append(ops, op.String())
	}
	if ops != nil {
		parts = append(parts, strings.Join(ops, " and ")+" queue")
	}
	if r.group != 0 {
		parts = append(parts, r.group.String()+" group")
	}
	return strings.Join(parts, "; ")
}

// Require returns access.ErrDenied and writes to the audit log unless the caller may perform the
// action. Pass an empty name for a queue that the request does not concern.
func (c Caller) Require(a Action, queue, group string) error {
	for {
		op, resource := c.missing(a, queue, group)
		if op == 0 {
			return nil
		}
		if err := c.check.Require(op, resource); err != nil {
			return err
		}
		// The permission was granted just now. Check the remaining ones.
	}
}

// Can is Require without the audit log. Use it to filter lists and to hide controls.
func (c Caller) Can(a Action, queue, group string) bool {
	op, _ := c.missing(a, queue, group)
	return op == 0
}

// missing returns the first permission for an action that the caller lacks, or a zero operation.
func (c Caller) missing(a Action, queue, group string) (access.Operation, access.Resource) {
	r := &rules[a]
	if r.cluster != 0 && !c.check.Allowed(r.cluster, access.Cluster()) {
		return r.cluster, access.Cluster()
	}
	for _, op := range r.queue {
		if !c.check.Allowed(op, access.Topic(queue)) {
			return op, access.Topic(queue)
		}
	}
	if r.group == 0 || c.Exempt() {
		return 0, access.Resource{}
	}
	named := access.Group(queentype.KafkaGroupID(cmp.Or(group, access.DefaultGroupName)))
	if (group != "" || !r.everyday) && !c.check.Allowed(r.group, named) {
		return r.group, named
	}
	if group != "" {
		return 0, access.Resource{}
	}
	op := c.deniedOn(r, named)
	if op == 0 && queue != "" {
		named = access.DefaultGroupOf(queue)
		op = c.deniedOn(r, named)
		if op == 0 && r.group == access.Read && !c.check.ReadsDefaultGroup(queue) {
			op = access.Read
		}
	}
	return op, named
}

// deniedOn returns the operation of a rule that an ACL denies on the default group, or zero.
func (c Caller) deniedOn(r *rule, group access.Resource) access.Operation {
	switch {
	case c.check.Denied(r.group, group):
		return r.group
	case !r.everyday && c.check.Denied(access.Read, group): // a client that may not consume changes nothing
		return access.Read
	}
	return 0
}

// RequireOrCreate is Require for a call that creates the queue if it is missing.
func (c Caller) RequireOrCreate(ctx context.Context, a Action, queue string) error {
	if err := c.Require(a, queue, ""); err != nil || c.Exempt() {
		return err
	}
	if c.service.cfg.Access.Image().Allowed(c.id, access.Create, access.Topic(queue)) {
		return nil // saves the lookup, which may need a query
	}
	if exists, err := c.engine.QueueExists(ctx, queue); exists || err != nil {
		return err
	}
	return c.check.RequireCreate(queue)
}
