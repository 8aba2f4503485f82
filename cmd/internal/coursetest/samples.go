package coursetest

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"time"
)

// sample is a sample case of the course: its whole input, and the first line of the expected
// output.
type sample struct{ name, input, want string }

const sampleInit = `{"src":"c0","dest":"paxos_coord","body":{"type":"init","msg_id":1,` +
	`"participants":%s,"acceptors":["a1","a2","a3"]}}` + "\n" +
	`{"src":"c1","dest":"paxos_coord","body":{"type":"paxos_commit_begin","msg_id":2,` +
	`"participants":%[1]s,"acceptors":["a1","a2","a3"],` +
	`"operations":[{"transfer":100,"from":"a","to":"b"}]%s}}`

const initOK = `{"src":"paxos_coord","dest":"c0",` +
	`"body":{"type":"init_ok","in_reply_to":1,"msg_id":0}}`

// samples are those of the task "Paxos Commit" at https://builddistributedsystem.com.
var samples = []sample{
	{"no faults", fmt.Sprintf(sampleInit, `["p1","p2","p3"]`, ""), initOK},
	{
		"a second ballot", fmt.Sprintf(sampleInit, `["p1","p2"]`,
			`,"crash_proposer_after":"prepare"`) +
			"\n" + `{"src":"c2","dest":"paxos_coord","body":{"type":"recover_proposer","msg_id":3}}`, initOK,
	},
}

// samples gives the program the course's samples. The samples specify only the first line of
// output.
func (t *test) samples() error {
	for i, s := range samples {
		dir := filepath.Join(t.config.Dir, fmt.Sprint("sample", i))
		if err := os.MkdirAll(dir, 0o777); err != nil {
			return fmt.Errorf("coursetest: %w", err)
		}
		p, err := start(t.config.Command, dir, t.config.Stderr)
		if err != nil {
			return err
		}
		p.send([]byte(s.input))
		var first []byte
		select {
		case first = <-p.lines:
		case <-t.ctx.Done():
		case <-time.After(t.config.start):
		}
		p.stop()
		if t.ctx.Err() != nil {
			return errStopped
		}
		if first == nil {
			return nil // the first trial reports the problem
		}
		var got, want any
		if err := json.Unmarshal([]byte(s.want), &want); err != nil {
			return err
		}
		if err := json.Unmarshal(first, &got); err != nil || !reflect.DeepEqual(got, want) {
			t.report.Samples = append(t.report.Samples, fmt.Sprintf("%s: the first line must be %s, and is "+
				"%.200s", s.name, s.want, first))
		}
		if err := os.RemoveAll(dir); err != nil {
			return fmt.Errorf("coursetest: %w", err)
		}
	}
	return nil
}
