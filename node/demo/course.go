package demo

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"paxoscommit/internal/wire"
	"paxoscommit/internal/wire/work"
	"paxoscommit/node/demo/internal/course"
	"paxoscommit/node/internal/process"
	"paxoscommit/node/internal/wal"
)

// newCourse returns a course node. If blanks is true, its JSON has a space after each colon and
// comma, as some of the course's samples expect.
func (s *server) newCourse(name string, body *initBody, blanks bool) (*course.Session, error) {
	participants := body.Participants
	if len(participants) == 0 {
		for _, id := range body.NodeIDs {
			if id != name {
				participants = append(participants, id)
			}
		}
	}
	if err := checkNamesLog(s.options.Data); err != nil {
		return nil, err
	}
	return course.New(course.Config{
		Host: s.host, Self: name, Participants: participants, Acceptors: body.Acceptors,
		Protocol: body.Protocol, Apart: s.options.Apart, Find: s.options.Find, Report: s.report,
		Open: func(where string) func(each func(entry []byte) error) (process.Log, error) {
			identity := strings.TrimSpace(name + " of the course, format 2 " + where)
			open := s.open(filepath.Join(s.options.Data, where), identity)
			return func(each func(entry []byte) error) (process.Log, error) {
				log, err := open(each)
				if errors.Is(err, wal.ErrOlder) { // format 1 did not keep the names of accounts
					err = fmt.Errorf("%w. Only the version that wrote it can read it", err)
				}
				return log, err
			}
		},
		Reply: func(l *wire.Line, h *wire.Head, body func(r wire.ReplyHead) any) {
			s.reply(name, l, h, blanks, body)
		},
		Refuse: s.replyError,
		NextID: s.nextID,
		Send:   func(dest string, m *work.Message) { s.write(work.Encode(name, dest, m)) },
		Write: func(src, dest string, body any) {
			line, err := wire.Encode(src, dest, body, blanks)
			if err != nil {
				s.report(err)
				return
			}
			s.write(line)
		},
	})
}

// checkNamesLog returns an error if a data directory has process logs but lacks its top-level log,
// which maps names to the numbers in them. One account's money would otherwise go to the next
// account that a client names.
func checkNamesLog(dir string) error {
	if _, err := os.Stat(filepath.Join(dir, "log")); dir == "" || !errors.Is(err, os.ErrNotExist) {
		return nil // Open reports any other problem
	}
	for _, logs := range []string{"acceptor/log", "*-????????????????/*/log"} {
		if found, _ := fs.Glob(os.DirFS(dir), logs); len(found) > 0 {
			return fmt.Errorf("%w: %s", course.ErrLost, filepath.Join(dir, "log"))
		}
	}
	return nil
}
