// Package models says what the operations of a file mean: it translates events into instructions on
// cells, which package search judges.
//
//	the models, a row each                | model.go
//	what a value means in a model         | register.go, writeonce.go, bank.go, txn.go,
//	                                      | set.go, setread.go, queue.go, mutex.go
//	what other tools write for the same   | shape.go
//	how the events make pairs             | load.go
//	how the system began                  | opening.go, firstreads.go, bankopening.go
//	long files in little memory           | prune.go
//	transactions, by isolation level      | levels.go, retries.go, anomalies.go
//	other readings of the same file       | ambiguity.go
//	a verdict, and what it is about       | judge.go, describe.go
//
// # A new model
//
// Add a constant and a row to the table in model.go, with a function that translates an operation
// into instructions, and examples in checker/history/testdata whose names begin with that of the
// model. The tests of checker/history then ask for its operations in generate_test.go and
// brute_test.go, and for an example in the help of the command; docs/testing/histories.md has a table of
// all models. If other tools call its operations by other names, these are in reader/role.go, and
// other forms of their values in shape.go. If the model has a checker of its own that needs no
// search, the row names it as Quick: [Judge] runs it first, and then the exact checkers must agree
// with it.
package models
