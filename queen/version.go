package queen

// Version is the number of this release. The Makefile reads it from this line.
const Version = "0.8.0"
