package bank_test

import (
	"fmt"

	"paxoscommit/core/bank"
)

// A transfer writes its two accounts. A plain read writes none.
func ExampleWork() {
	transfer := bank.Work{From: 1, To: 2, Amount: 30}
	read := bank.Work{Read: bank.SetOf(2, 3)}
	for _, w := range []bank.Work{transfer, read} {
		for a := range w.Accounts {
			fmt.Println("account", a, "written:", w.Writes(a))
		}
	}
	// Output:
	// account 1 written: true
	// account 2 written: true
	// account 2 written: false
	// account 3 written: false
}
