package main

func init() {
	add := func(name, test, file, old, replacement string) {
		register(mutant{name: "kafka: " + name, pkg: "./kafkawire", test: test, changes: []change{{"kafkawire/" + file, old, replacement}}})
	}
	add("Produce before login", "TestSASLLogin", "conn_login.go", "&& !a.beforeLogin:", "&& !a.beforeLogin && a.key != 0:")
	add("the PLAIN authzid is ignored", "TestSASLLogin", "internal/sasl/sasl.go", "authzID != user {", "false {")
	add("a session outlives its token", "TestReauthentication", "conn_login.go", "id.Expired(time.Now())", "false")
	add("any peer key is trusted", "TestForwardingKeepsTheUser", "peer.go", "return peerKey(b) == fingerprint", "return true")
	add("a hidden topic is revealed by error 3", "TestDeniedTopicsAreHidden", "metadata.go",
		"found[i].Err = r.require(access.Describe, access.Topic(*t.Topic))",
		"if found[i].Err = r.require(access.Describe, access.Topic(*t.Topic)); found[i].Err != nil { if _, err := c.srv.lookupTopic(ctx, *t.Topic); err != nil { found[i].Err = err } }")
	add("a waiting Fetch is not authorized again", "TestRevocationEndsWaitingRequests", "fetch.go", "return errReadRevoked", "return nil")
	add("a handler checks the wrong operation", "TestRequestsNeedTheirDeclaredPermissions", "../queen/admin/topic_deletion.go", "c.Require(DeleteQueue, ref.Name", "c.Require(DescribeQueue, ref.Name")
	add("the throttle time is only advice", "TestQuotas", "conn_read.go", "c.awaitThrottle()", "")
}
