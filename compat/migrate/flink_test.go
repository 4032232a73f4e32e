//go:build clients

package migrate

import (
	"fmt"
	"testing"
)

// The job commits no offsets to a group, so only its checkpoint says where it continues.
//
// A checkpoint of a busy job also names a transaction, which the restored sink commits again.
func TestAFlinkJobContinuesFromItsCheckpoint(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"idle", "busy"} {
		t.Run(kind, func(t *testing.T) {
			id := "flink-" + kind
			input, output := id+"-in", id+"-out"
			m, counter, checkpoints := sharedMigration(t, id), compile(t, "flink", "FlinkCounter"), t.TempDir()
			m.kafka.create(input, wordPartitions)
			m.kafka.create(output, 1)
			mirror := m.follow()

			job := counter(m.kafka.addr, input, output, checkpoints)
			m.kafka.writeWords(input, 50)
			job.await(fmt.Sprint("counted ", 50*words))
			path := checkpoint(job, "first")
			m.kafka.awaitCounts(job, output, 50)
			if kind == "idle" {
				path = checkpoint(job, "second")
			}
			m.kafka.writeWords(input, 30) // the job counts these, but never commits the results
			job.await(fmt.Sprint("counted ", 80*words))
			job.finish()
			m.kafka.writeWords(input, 20)
			m.kafka.settle(input)
			m.kafka.settle(output)
			m.cutOver(mirror)
			m.wantSame(input, output)

			job = counter(m.queen.addr, input, output, checkpoints, path)
			m.queen.writeWords(input, 10)
			job.await(fmt.Sprint("counted ", 60*words))
			checkpoint(job, "last")
			m.queen.awaitCounts(job, output, 110)
			job.finish()
		})
	}
}

// checkpoint makes the job take a checkpoint, and returns its path.
func checkpoint(job *process, name string) string {
	job.t.Helper()
	_, err := fmt.Fprintln(job.stdin, name)
	check(job.t, err)
	return job.await("checkpoint " + name + ` (\S+)`)
}
