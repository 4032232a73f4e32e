package access

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// Check is [ACL.Validate], but also refuses an ACL that no client can match. Kafka stores such
// ACLs, so only Kafka's CreateAcls skips this check.
func (a ACL) Check() error {
	if problem := a.clientProblem(); problem != "" {
		return invalid("%s", problem)
	}
	return a.Validate()
}

// Warning explains why the ACL matches nothing, or less than it appears to. It is empty for an
// ordinary ACL.
func (a ACL) Warning() string {
	return cmp.Or(a.clientProblem(), a.operationProblem(), a.nameProblem())
}

func (a ACL) clientProblem() string {
	kind, name, _ := strings.Cut(a.Principal, ":")
	if name == "" || kind != "User" && (kind != "Role" || name == Wildcard) {
		return fmt.Sprintf("principal %.80q must be User:NAME, Role:NAME or User:*", a.Principal)
	}
	if _, err := netip.ParseAddr(a.Host); err != nil && a.Host != Wildcard {
		return fmt.Sprintf("host %.80q must be one IP address or *", a.Host)
	}
	return ""
}

// operationsOf lists the operations that Kafka or this broker checks on each type of resource.
var operationsOf = map[Kind][]Operation{
	KindTopic:           {Read, Write, Create, Delete, Alter, Describe, DescribeConfigs, AlterConfigs},
	KindGroup:           {Read, Delete, Describe, DescribeConfigs, AlterConfigs},
	KindCluster:         {Create, Alter, Describe, ClusterAction, DescribeConfigs, AlterConfigs, IdempotentWrite},
	KindTransactionalID: {Write, Describe, TwoPhaseCommit},
}

// Has reports whether any request can need the operation on this type of resource.
func (k Kind) Has(op Operation) bool {
	return slices.Contains(operationsOf[k], op) || op == All && operationsOf[k] != nil
}

func (a ACL) operationProblem() string {
	if a.Kind.Has(a.Operation) {
		return ""
	}
	return fmt.Sprintf("no request needs the %s permission on a resource of type %s", a.Operation, a.Kind)
}

func (a ACL) nameProblem() string {
	switch {
	case a.Pattern == Literal && a.Name == Wildcard:
	case strings.Contains(a.Name, Wildcard):
		return fmt.Sprintf("the * in %.80q matches only a *; for a prefix, use the pattern type prefixed without the *, and for everything, the literal name *", a.Name)
	case a.Name != strings.TrimSpace(a.Name):
		return fmt.Sprintf("the name %.80q begins or ends with a space", a.Name)
	}
	if _, name, _ := strings.Cut(a.Principal, ":"); name != Wildcard && strings.Contains(name, Wildcard) {
		return fmt.Sprintf("the * in %.80q matches only a *; to cover several users, use a role or User:*", a.Principal)
	}
	return ""
}
