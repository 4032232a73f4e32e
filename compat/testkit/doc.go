// Package testkit is the parent of the small packages that Queen's own tests share. They are outside
// internal only so that every component can import them. They may change in any release.
package testkit
