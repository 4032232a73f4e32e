// Package manual tests the README and the pages in docs. It runs their examples against the queen
// binary, and checks their links, paths, Make targets and the table of metrics. It also runs the examples
// of the newest release against the current code.
package manual
