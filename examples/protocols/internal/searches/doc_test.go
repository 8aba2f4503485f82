// Package searches tests that the default searches find bugs that only one of their choices
// exposes: a size of the fuzzer, or a model of the series.
package searches
