// Package models defines the built-in models. It pairs events into operations, and translates each
// into a program on cells, which package search checks. It also infers the model and the initial
// state, and prunes long register histories while they are read.
//
// # Adding a model
//
// Add a constant and a row to [Table], with a function that translates an operation into a program,
// and a public constant in package history. Add histories to checker/history/testdata whose names
// start with the model's name. The tests then require a generator in lab_generate_test.go, a
// reference in lab_brute_test.go, and an example in the command's help. Add the model to
// docs/testing/histories.md.
//
// Other tools' names for operations go in reader/role.go, and other encodings of their values in
// normalize.go. If the model has a checker that needs no search, set it as the row's Monitor:
// [Judge] runs it first, and a general checker must confirm it.
package models
