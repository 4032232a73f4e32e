//go:build !linux

package main

// reapOrphans never returns. Only on Linux does this process adopt orphans.
func reapOrphans() { select {} }
