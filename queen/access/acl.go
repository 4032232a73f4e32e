package access

import (
	"fmt"
	"strconv"
	"strings"
)

const (
	// Wildcard matches every resource as a literal name, every host, and in "User:*" every client.
	Wildcard = "*"
	// ClusterName is the name of the only resource of KindCluster.
	ClusterName = "kafka-cluster"

	hostBytesMax = 255
)

// Resource is the object of an operation.
type Resource struct {
	Kind Kind
	Name string
}

// Topic is a topic, a queue or a key-value namespace.
func Topic(name string) Resource { return Resource{KindTopic, name} }

// Group is a consumer group or share group.
func Group(name string) Resource { return Resource{KindGroup, name} }

// TransactionalID is the id of a transactional producer.
func TransactionalID(name string) Resource { return Resource{KindTransactionalID, name} }

// Cluster is the cluster as a whole.
func Cluster() Resource { return Resource{KindCluster, ClusterName} }

func (r Resource) String() string {
	if r.Kind == KindCluster {
		return "the cluster"
	}
	return fmt.Sprintf("%s %.255q", r.Kind, r.Name)
}

// ACL allows or denies a principal one operation on the resources that match a name.
type ACL struct {
	Kind       Kind       `json:"resourceType"`
	Pattern    Pattern    `json:"patternType"`
	Name       string     `json:"resourceName"`
	Principal  string     `json:"principal"` // User:NAME, Role:NAME or User:*
	Host       string     `json:"host"`      // an IP address or *
	Operation  Operation  `json:"operation"`
	Permission Permission `json:"permission"`
}

// Validate reports why the ACL cannot be stored.
func (a ACL) Validate() error {
	switch {
	case kindNames[a.Kind] == "":
		return invalid("the resource type must be one of %s", kindNames.choices())
	case patternNames[a.Pattern] == "":
		return invalid("the pattern type must be literal or prefixed")
	case operationNames[a.Operation] == "":
		return invalid("the operation must be one of %s", operationNames.choices())
	case permissionNames[a.Permission] == "":
		return invalid("the permission must be allow or deny")
	case !validName(a.Name):
		return invalid("the resource name must be %s", nameRule)
	case a.Kind == KindCluster && a.Name != ClusterName:
		return invalid("the name of the cluster resource must be %s, not %.80q", ClusterName, a.Name)
	case !validName(a.Principal) || !strings.Contains(a.Principal, ":"):
		return invalid("principal %.80q must be User:NAME or Role:NAME, in %s", a.Principal, nameRule)
	case !validName(a.Host) || len(a.Host) > hostBytesMax:
		return invalid("host %.80q must be an IP address or *", a.Host)
	}
	return nil
}

func (a ACL) String() string {
	return fmt.Sprintf("%s %s to %s %s %q (%s) from host %s", a.Permission, word(a.Principal), a.Operation, a.Kind, a.Name, a.Pattern, word(a.Host))
}

// word quotes text that would not read as one word.
func word(text string) string {
	if quoted := strconv.Quote(text); quoted != `"`+text+`"` || strings.Contains(text, " ") {
		return quoted
	}
	return text
}

// coversName reports whether the ACL applies to a resource of that name.
func (a ACL) coversName(name string) bool {
	if a.Pattern == Prefixed {
		return strings.HasPrefix(name, a.Name)
	}
	return a.Name == name || a.Name == Wildcard
}

// coversOperation reports whether the ACL applies to op. Only an allow implies other operations.
func (a ACL) coversOperation(op Operation) bool {
	switch {
	case a.Operation == op || a.Operation == All:
		return true
	case a.Permission == Deny:
		return false
	case op == Describe:
		return a.Operation == Read || a.Operation == Write || a.Operation == Delete || a.Operation == Alter
	default:
		return op == DescribeConfigs && a.Operation == AlterConfigs
	}
}

// Filter selects ACLs, as in Kafka's DescribeAcls and DeleteAcls. A nil field matches
// everything. A zero number is Kafka's UNKNOWN and is invalid; start from [AnyACL].
type Filter struct {
	Kind       Kind
	Pattern    Pattern
	Name       *string
	Principal  *string
	Host       *string
	Operation  Operation
	Permission Permission
}

// AnyACL returns the filter that matches every ACL.
func AnyACL() Filter {
	return Filter{Kind: KindAny, Pattern: PatternAny, Operation: OperationAny, Permission: PermissionAny}
}

// Filter returns the filter that matches only this ACL.
func (a ACL) Filter() Filter {
	return Filter{a.Kind, a.Pattern, &a.Name, &a.Principal, &a.Host, a.Operation, a.Permission}
}

// Validate refuses numbers that Kafka does not define.
func (f Filter) Validate() error {
	switch {
	case f.Kind < KindAny || f.Kind > KindUser:
		return invalid("unknown resource type %d in the filter", f.Kind)
	case f.Pattern < PatternAny || f.Pattern > Prefixed:
		return invalid("unknown pattern type %d in the filter", f.Pattern)
	case f.Operation < OperationAny || f.Operation > TwoPhaseCommit:
		return invalid("unknown operation %d in the filter", f.Operation)
	case f.Permission < PermissionAny || f.Permission > Allow:
		return invalid("unknown permission %d in the filter", f.Permission)
	}
	return nil
}

// Matches reports whether the filter selects a.
func (f Filter) Matches(a ACL) bool {
	switch {
	case f.Kind != KindAny && f.Kind != a.Kind,
		f.Operation != OperationAny && f.Operation != a.Operation,
		f.Permission != PermissionAny && f.Permission != a.Permission,
		f.Principal != nil && *f.Principal != a.Principal,
		f.Host != nil && *f.Host != a.Host:
		return false
	case f.Pattern == PatternMatch:
		return f.Name == nil || a.coversName(*f.Name)
	default:
		return (f.Pattern == PatternAny || f.Pattern == a.Pattern) && (f.Name == nil || *f.Name == a.Name)
	}
}
