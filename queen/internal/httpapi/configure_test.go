package httpapi

import (
	"net/http"
	"strings"
	"testing"
)

const (
	tunedQueue = `{"queue":"q","mode":"replace","preset":"jobs","task":"t","options":{"dedupWindowSeconds":"2d","retentionSeconds":"7d",` +
		`"leaseTime":60,"delayedProcessing":5,"retentionGroups":["audit"],"workerGroups":["w"],"order":"key","dedupScope":"queue","maxLeased":9}}`
	// sdkCreate is the body of queue("q").create() in queen-mq 2.6.0.
	sdkCreate = `{"queue":"q","namespace":null,"task":null,"options":{"leaseTime":300,"retryLimit":3,"priority":0,"delayedProcessing":0,` +
		`"windowBuffer":0,"maxSize":0,"retentionSeconds":0,"completedRetentionSeconds":0,"encryptionEnabled":false}}`
)

func TestConfigureChangesOnlyWhatItNames(t *testing.T) {
	t.Parallel()
	s := serverOn(openEngine(t), Config{})
	const kept = `"task":"t" "order":"key" "deleteCompleted":true "dedupWindowSeconds":172800 "retentionGroups":["audit"] "workerGroups":["w"] "reset":[] `
	for body, want := range map[string]string{
		`{"queue":"q","options":{"leaseTime":20}}`: kept + `"leaseTime":20, "retryLimit":24, "retentionSeconds":604800,`,
		`{"queue":"q","mode":null}`:                kept + `"leaseTime":60,`,
		sdkCreate:                                  kept + `"leaseTime":300, "retryLimit":3, "retentionSeconds":0,`,
		`{"queue":"q","mode":"replace"}`: `"task":null "ordered":true "dedupWindowSeconds":3600, "retentionGroups":[] "workerGroups":[] ` +
			`"dedupScope":"partition" "maxLeased":0 "reset":["dedupWindowSeconds","dedupScope",`,
		`{"queue":"q","mode":"replace","preset":"jobs"}`:           `"ordered":false,"onLastFailure"`,
		`{"queue":"q","mode":"replace","options":{"order":"key"}}`: `"order":"key" "deleteCompleted":false`,
	} {
		if w := do(s, http.MethodPost, "/api/v1/configure", tunedQueue); w.Code != http.StatusOK {
			t.Fatal(w.Body)
		}
		response := do(s, http.MethodPost, "/api/v1/configure", body).Body.String()
		for field := range strings.FieldsSeq(want) {
			if !strings.Contains(response, field) {
				t.Errorf("%s: the response lacks %s: %s", body, field, response)
			}
		}
	}
}
