package model

import "queenmq/store"

// The orders that a group can keep.
const (
	OrderPartition = "partition"
	OrderKey       = "key"
	OrderNone      = "none"
)

// GroupByKey is the kind by which store.DB.Subscribe names an unordered group that keeps order by key.
const GroupByKey store.GroupKind = "key"

// Orders returns the names of the orders.
func Orders() []string { return []string{OrderPartition, OrderKey, OrderNone} }

// OrderOf names the order of a group, or the one that a queue's options give to new groups.
func OrderOf(unordered, byKey bool) string {
	switch {
	case byKey:
		return OrderKey
	case unordered:
		return OrderNone
	}
	return OrderPartition
}

// DescribeKind returns a group's kind and order in words.
func DescribeKind(kind store.GroupKind, byKey bool) string {
	switch {
	case byKey && kind == store.GroupShare:
		return "share, ordered by key"
	case byKey:
		return "ordered by key"
	}
	return string(kind)
}
