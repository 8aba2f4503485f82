package history_test

import (
	"fmt"
	"log"
	"strings"

	"paxoscommit/checker/history"
)

func ExampleReadWith() {
	table := strings.NewReader(`who,op,value,sent,answered
a,put,1,10,15
a,put,2,20,25
b,get,1,30,35
`)
	h, err := history.ReadWith(table, history.ReadOptions{
		Fields: "process=who,start=sent,end=answered",
	})
	if err != nil {
		log.Fatal(err)
	}
	result, err := h.Check(history.DefaultBudget)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(result.Verdict, "-", h.Report(result).Stuck)
	// Output: violated - line 4: process b: read -> 1
}
