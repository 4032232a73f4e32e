// Package model defines the errors, limits and name rules that the services share, and the table
// of queue options. Match errors with errors.Is.
//
// Package queentype imports it for the methods of the public types, so it cannot mention those types.
package model
