// Package consume tests the services of consumer groups, through a whole engine: delivery, record
// locks, dead letters, offsets, lag and monitoring. Each file is named after its service.
package consume
