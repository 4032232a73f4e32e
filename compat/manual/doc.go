// Package manual tests the README and the pages in docs. It runs their examples against the queen
// binary, and checks their links, paths, Make targets and the table of metrics.
package manual
