// Package soak runs every feature that stores something at a fixed rate for an hour, and checks that
// PostgreSQL, the bucket and the brokers stop growing. PostgreSQL's transaction ids, multixact ids
// and multixact member offsets wrap around during the run. `make soak` runs it (build tag soak).
//
//	SOAK_TIME     the length of the run; default 1h. Growth is not judged in a shorter run
//	SOAK_SAMPLES  a file that receives every sample during the run, as CSV
package soak
