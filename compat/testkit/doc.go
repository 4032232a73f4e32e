// Package testkit is the parent of the small packages that Queen's own tests share. They are outside
// internal only so that every component can import them. They may change in any release.
//
//	certs      certificate authorities and certificates
//	inprocess  an engine in the test's process; the only package here that links the product
//	logs       a buffer that may be read while it is written
//	poll       waiting for a condition
//	process    a broker or another server as a child process
//	proxy      the accept and relay loops of the fault-injecting proxies
package testkit
