//go:build long

package workers

import (
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"
	"testing"
)

var scenarios = []func(*rig){
	logsThatItsGroupIsNotNamed,
	reportsEachOutcome, runsUpToItsConcurrency, carriesAcksInPops, keepsOrderAfterAFailure, keepsOrderWithCumulativeAcks,
	explainsASerialQueue, runsAwkwardJobs, failsAJobAtItsTimeout, givesUpOnStuckHandlers, interruptsACanceledJob, stopsWhenIdle,
	returnsJobsThatWouldStartTooLateForTheRate, storesAResultOnItsLastAttempt,

	takesTheFirstListedQueue, runsAnUrgentJobBesideABacklog, sharesItsHandlersAndOneRequest, isolatesAJobOfALaterQueue,
	runsASuspectApartFromOtherQueues, stopsWhenAllQueuesAreIdle, saysOnceThatAQueueIsMissing, namesTheMissingOneOfItsQueues,

	failsAJobWhoseTransactionDoesNotCommit, keepsOrderAfterAnUncommittedJob, requiresTheReceiptAfterARefusal,

	keepsASlowJob, interruptsAJobWhoseLeaseIsLost, survivesAKilledBroker, leavesAFrozenBroker, repeatsAnAckUntilItIsStored,
	repeatsTheAckOfARepeatedID, isolatesAJobThatCrashesIt, survivesItsLogReader,

	finishesItsJobAtEachSignal, returnsUnstartedJobs, returnsAJobAtTheShutdownTimeout, returnsAStuckJobSoonAfterIt, exitsDespiteAnOpenHandle,
	exitsAtARepeatedSignal, stopsWhileNoBrokerResponds,

	logsInOverTLS, exitsAfterARefusal, refusesARedirectToAnotherServer, followsARedirectThatKeepsTheBody,
}

// The workers of all languages behave alike.
func TestWorkersConform(t *testing.T) {
	t.Parallel()
	dir := installed(t)
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	python := filepath.Join(dir, "venv/bin/python")
	for language, command := range map[string][]string{
		"go":           {self},
		"python":       {python, filepath.Join(dir, "worker.py"), "plain"},
		"python-async": {python, filepath.Join(dir, "worker.py"), "async"},
		"node":         {"node", filepath.Join(dir, "worker.mjs")},
	} {
		for _, scenario := range scenarios {
			name := runtime.FuncForPC(reflect.ValueOf(scenario).Pointer()).Name()
			t.Run(name[strings.LastIndex(name, ".")+1:]+"/"+language, func(t *testing.T) {
				t.Parallel()
				scenario(newRig(t, command))
			})
		}
	}
}
