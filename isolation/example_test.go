package isolation_test

import (
	"context"
	"database/sql"
	"fmt"
	"io"
	"log"
	"os"

	"paxoscommit/checker/history"
	"paxoscommit/isolation"
)

// The program must import a driver, here github.com/jackc/pgx/v5/stdlib.
func ExampleMeasure() {
	db, err := sql.Open("pgx", os.Getenv("DATABASE_URL"))
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close()
	level := sql.LevelRepeatableRead
	report, err := isolation.Measure(context.Background(), db, level, isolation.Options{})
	if err != nil {
		log.Print(err)
		return
	}
	fmt.Println(report.Gives(), report.Verdict(isolation.Promised(level)))
	// Output: snapshot isolation holds
}

// Only a definite abort is a failure. After any other error the transaction may have committed.
func ExampleOutcome() {
	fmt.Println(isolation.Outcome(nil))
	fmt.Println(isolation.Outcome(fmt.Errorf("write conflict: %w", isolation.ErrRefused)))
	fmt.Println(isolation.Outcome(io.ErrUnexpectedEOF))
	// Output:
	// ok
	// fail
	// info
}

// Write skew satisfies REPEATABLE READ, which this package takes to mean snapshot isolation.
func ExamplePromised() {
	var rec history.TxnRecorder
	t1, t2 := rec.Begin(), rec.Begin()
	t1.Read("x", nil)
	t2.Read("y", nil)
	t1.Write("y", 1)
	t2.Write("x", 1)
	t1.End(history.OK)
	t2.End(history.OK)

	for _, level := range []sql.IsolationLevel{sql.LevelRepeatableRead, sql.LevelSerializable} {
		fmt.Println(level, rec.Check(isolation.Promised(level)) == nil)
	}
	// Output:
	// Repeatable Read true
	// Serializable false
}
