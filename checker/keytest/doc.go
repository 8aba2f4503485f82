// Package keytest tests that a state's key covers all its fields. It changes one field at a time
// and reports the fields that leave the key unchanged. A model checker merges states with equal
// keys, so it would miss states that differ only in such a field.
package keytest
