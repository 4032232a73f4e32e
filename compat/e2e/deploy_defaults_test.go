//go:build soak && long

package e2e

import (
	"fmt"
	"os"
	"strconv"
	"testing"
	"time"
)

// Default clients rely on --kafka-group-drain, which takes real time.
func TestDefaultClientsSurviveADeploy(t *testing.T) {
	groups, _ := strconv.Atoi(os.Getenv("DEPLOY_GROUPS"))
	if groups < 1 {
		t.Fatal("DEPLOY_GROUPS must be a positive number")
	}
	d := newDeployment(t, databaseWithoutBrokers(t), 3)
	d.defaults = true
	for i := range d.brokers {
		d.start(i)
	}
	d.startGroups(groups)
	for i := range d.brokers {
		d.check(d.brokers[i].Load().Stop(time.Minute)) // it stays reachable while it drains
		d.brokers[i].Store(nil)
		d.verify(fmt.Sprint("stopping broker ", i))
		d.start(i)
	}
	d.verify("the last restart")
}
