package doctor

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"

	"queenmq/store/objects"
)

// probeReserveBytes is the space that a broker reserves for each file.
const probeReserveBytes = 64 << 20

// probeWrites writes an object and deletes it. A failure is only a warning, because no record is lost,
// and this command may have fewer permissions than the brokers.
func probeWrites(ctx context.Context, to objects.Store, hasAuthority bool, r *report) {
	ctx, cancel := context.WithTimeout(ctx, objectStoreTimeout)
	defer cancel()
	name := fmt.Sprintf("queen-doctor-%016x", rand.Uint64())
	writeErr := writeProbe(ctx, to, name)
	deleteErr := to.Delete(ctx, name) // a failed write can leave the object too
	effect := "new records stay in PostgreSQL"
	if !hasAuthority { // gaining it takes a write
		effect += ", and objects from before the database's last restart are not deleted"
	}
	switch {
	case errors.Is(writeErr, context.DeadlineExceeded):
		r.warn(fmt.Sprintf("writes to the store time out, so %s: %v", effect, writeErr), "check the store's load, and the network or mount that leads to it")
	case writeErr != nil:
		r.warn(fmt.Sprintf("the store refuses writes, so %s: %v", effect, writeErr),
			"check the store's free space and permissions, and run queen doctor with the brokers' user and credentials")
	case deleteErr != nil:
		r.warn("the store refuses deletes, so unused objects are kept: "+deleteErr.Error(), "let brokers delete objects, and delete "+name)
	}
}

// writeProbe writes an object in the way that a broker does.
func writeProbe(ctx context.Context, to objects.Store, name string) error {
	directory, local := to.(objects.Appender)
	if !local {
		return to.Put(ctx, name, []byte(name))
	}
	file, err := directory.Create(ctx, name, probeReserveBytes)
	if err != nil {
		return err
	}
	// Put writes the data, because it can be canceled and Append cannot.
	return errors.Join(file.Close(), to.Put(ctx, name, []byte(name)))
}
