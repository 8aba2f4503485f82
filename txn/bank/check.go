//go:build unix

package main

import (
	"bytes"
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"paxoscommit/checker"
	"paxoscommit/checker/history"
	"paxoscommit/internal/testdb"
	"paxoscommit/internal/textfile"
)

// steps is the search budget of each linearizability checker.
const steps = 50_000_000

// check shuts the services down, checks the result, and returns the exit code.
func (s *system) check(keep string, prompt bool) (code int) {
	waited, violation, readErr := s.awaitRecovery()
	for _, p := range s.services {
		p.Stdin.Close() // it completes its transactions and exits
		p.read.Wait()
	}
	if violation == "" && readErr == nil {
		violation, readErr = s.checkBalances()
	}
	fmt.Println(s.summary())
	hasAudits := s.printAudits()
	if violation == "" && readErr == nil {
		fmt.Printf("recovery was complete %v after the last fault\n",
			waited.Round(10*time.Millisecond))
	}
	slow := s.checkLatencies(s.setup.Grace)
	text := s.history()
	if keep != "" {
		if _, err := textfile.Write(keep, text); err != nil {
			defer func() { code = fail(cmp.Or(code, 3), err) }() // It must not hide a violation.
		}
	}
	if violation != "" {
		fmt.Println("Violated:", violation)
		return 1
	}
	if s.outputErr != nil { // without some of its writes, a correct history is not linearizable
		return fail(3, fmt.Errorf("unknown: read the history of a service: %w", s.outputErr))
	}
	h, err := history.Read(history.ModelRegister, bytes.NewReader(text))
	if err != nil {
		return fail(3, fmt.Errorf("unknown: %w", err))
	}
	result, err := h.Check(steps)
	if err != nil {
		return fail(3, fmt.Errorf("unknown: %w", err))
	}
	switch {
	case s.committed() == 0:
		return fail(3, errors.New("unknown: nothing was committed"))
	case result.Verdict == checker.Violated:
		fmt.Println("Violated: the history is not linearizable")
		return 1
	case readErr != nil:
		return fail(3, fmt.Errorf("unknown: %w", readErr))
	case result.Verdict != checker.Holds:
		return fail(3, fmt.Errorf("unknown: %s", result.Reason))
	case len(s.setup.Servers) == 0 && !hasAudits:
		return fail(3, errors.New("unknown: no View has succeeded"))
	case prompt && slow != "":
		fmt.Println("Violated:", slow)
		return 1
	}
	fmt.Printf("Holds: the total balance is unchanged, no branch is prepared, and the history is "+
		"linearizable (checkers: %s and %s)\n", result.Checked, result.Confirmed)
	return 0
}

// awaitRecovery waits until all branches that are prepared now are resolved. It returns how long
// that took, and a violation if some remain after a minute, or an error if it then cannot list
// them. It ignores branches that are prepared after the call begins.
func (s *system) awaitRecovery() (took time.Duration, violation string, err error) {
	var old []string
	known := false
	for start := time.Now(); ; time.Sleep(20 * time.Millisecond) {
		names, err := s.prepared()
		if err == nil && !known {
			old, known = names, true
		} else if err == nil {
			old = slices.DeleteFunc(old, func(n string) bool { return !slices.Contains(names, n) })
		}
		took = time.Since(start)
		switch {
		case err == nil && len(old) == 0:
			return took, "", nil
		case took > time.Minute && err != nil:
			return took, "", fmt.Errorf("list the prepared branches: %w", err)
		case took > time.Minute:
			return took, fmt.Sprintf("%d branches are still prepared", len(old)), nil
		}
	}
}

// prepared returns the XIDs of the prepared branches in both databases.
func (s *system) prepared() (names []string, err error) {
	for i, db := range s.direct {
		query := "select 1, 1, 1, gid from pg_prepared_xacts"
		if s.setup.Kinds[i] == testdb.MariaDB {
			query = "XA RECOVER"
		}
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		rows, err := db.QueryContext(ctx, query)
		if err != nil {
			return nil, err
		}
		for rows.Next() {
			var a, b, c int
			var name string
			if err := rows.Scan(&a, &b, &c, &name); err != nil {
				return nil, err
			}
			names = append(names, name)
		}
		if err := rows.Err(); err != nil {
			return nil, err
		}
	}
	return names, nil
}

// checkBalances reads all accounts after the services have exited, and returns a violation or "".
// It adds a final read of each pair to the history, so that the checkers notice a lost transfer.
// An error means that it could not read a database, which proves nothing.
func (s *system) checkBalances() (violation string, err error) {
	if _, violation, err = s.awaitRecovery(); violation != "" || err != nil {
		return violation, err
	}
	sum, versions := 0, [2][pairs + 1]int{}
	for i, db := range s.direct {
		total, err := readAccounts(db, versions[i][:])
		if err != nil {
			return "", fmt.Errorf("read the accounts of database %d: %w", i+1, err)
		}
		sum += total
	}
	for id := 1; id <= pairs; id++ {
		s.events = append(s.events,
			event{0, "invoke", "read", fmt.Sprint(id), nil, now(), 0},
			event{0, "ok", "read", fmt.Sprint(id), versions[0][id], now(), 0})
		if versions[0][id] != versions[1][id] {
			return fmt.Sprintf("atomicity: account %d has %d transfers in one database and %d in the other",
				id, versions[0][id], versions[1][id]), nil
		}
	}
	if want := 2 * pairs * initialBalance; sum != want {
		return fmt.Sprintf("the total balance is %d, want %d", sum, want), nil
	}
	return "", nil
}

// readAccounts returns the total balance of a database, and stores each account's version by ID.
func readAccounts(db *sql.DB, versions []int) (total int, err error) {
	rows, err := db.Query("select id, balance, version from accounts")
	if err != nil {
		return 0, err
	}
	defer rows.Close()
	for rows.Next() {
		var id, balance, version int
		if err := rows.Scan(&id, &balance, &version); err != nil {
			return 0, err
		}
		total += balance
		versions[id] = version
	}
	return total, rows.Err()
}

// history returns the events of all services, in order of time.
func (s *system) history() []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	slices.SortStableFunc(s.events, func(a, b event) int { return cmp.Compare(a.Time, b.Time) })
	var b bytes.Buffer
	b.WriteString(`{"process":0,"type":"ok","f":"open","value":0,"time":0}` + "\n")
	for _, e := range s.events {
		e.Took = 0
		line, err := json.Marshal(e)
		must(err)
		b.Write(append(line, '\n'))
	}
	return b.Bytes()
}
