package storage

import (
	"fmt"
	"strconv"
	"strings"

	"queenmq/cmd/queen/internal/terminal"
	"queenmq/store"
)

// DescribeUse summarizes the use of the storage limit.
func DescribeUse(use *store.StorageUse) string {
	text := fmt.Sprintf("%s of %s used, %s free", terminal.ByteSize(use.UsedBytes), terminal.ByteSize(use.MaxBytes), terminal.ByteSize(use.FreeBytes))
	if use.Full {
		text += "; all new data is refused"
	}
	return text
}

// DescribeLargest lists the five largest queues.
func DescribeLargest(use *store.StorageUse) string {
	var items []string
	for _, q := range use.Largest[:min(len(use.Largest), 5)] {
		item := strconv.Quote(q.Queue)
		if q.Queue == "" {
			item = "the key-value store"
		}
		item += " " + terminal.ByteSize(q.Bytes)
		if q.Refused {
			item += " (refused)"
		}
		items = append(items, item)
	}
	return strings.Join(items, ", ")
}
