// Package queueopt reads, sets and describes queue options by the rows of model.OptionSpecs. It
// also has their defaults and presets, and the warnings about options that conflict.
package queueopt
