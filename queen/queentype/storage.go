package queentype

// ObjectStoreUsage counts the objects that segments refer to, as of the garbage collector's last
// sweep. queen.ObjectStoreStatus embeds it under the field name Usage.
type ObjectStoreUsage struct{ Objects, LiveBytes int64 }
