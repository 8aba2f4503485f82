package simcmd

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"

	"paxoscommit/cmd/internal/output"
	"paxoscommit/internal/textfile"
)

// maxMergeBytes limits each input of merge. A part has a few kilobytes.
const maxMergeBytes = 256 << 20

// partStart matches the start of the JSON object of fuzz --part. A prefix may precede it, as with
// kubectl logs --prefix --timestamps. Some tools indent the object, or sort its fields.
var partStart = regexp.MustCompile(`\{\s*"(part|ended)":`)

// readParts returns the reports in the files. unread has an error for each corrupt report, and for
// each file without a report.
func readParts(files []string, stdin io.Reader) (parts []*partReport, unread []error, err error) {
	for _, file := range files {
		in, err := output.OpenInput(file, stdin)
		if err != nil {
			return nil, nil, err
		}
		text, err := readAtMost(in, maxMergeBytes)
		if err = errors.Join(err, in.Close()); err != nil {
			return nil, nil, fmt.Errorf("%s: %w", file, err)
		}
		found := partsIn(text, file)
		if len(found) == 0 {
			unread = append(unread, fmt.Errorf("%s: no output of fuzz --part found", file))
		}
		for _, p := range found {
			switch {
			case p.Version > partVersion:
				return nil, nil, fmt.Errorf("%s: the part was written by a newer version of this program: %s",
					p.position, p.Program)
			case p.Part == "":
				unread = append(unread, p.damaged())
			default:
				parts = append(parts, p)
			}
		}
	}
	if parts == nil {
		return nil, nil, unread[0]
	}
	return parts, unread, nil
}

// partsIn returns the reports in a text. A corrupt one has an empty Part.
func partsIn(text []byte, file string) []*partReport {
	var parts []*partReport
	line := 1
	for {
		at := partStart.FindIndex(text)
		if at == nil {
			return parts
		}
		line += bytes.Count(text[:at[0]], []byte("\n"))
		text = text[at[0]:]
		p := &partReport{position: fmt.Sprintf("%s:%d", file, line)}
		object := json.NewDecoder(bytes.NewReader(text))
		// The next report may follow a corrupt one on the same line.
		end := int64(1)
		if object.Decode(p) != nil && p.Version <= partVersion { // a newer one may have other fields
			p.Part = ""
		} else {
			end = object.InputOffset()
		}
		parts = append(parts, p)
		line += bytes.Count(text[:end], []byte("\n"))
		text = text[end:]
	}
}

// readAtMost returns the decoded text of r, or an error if it has more than limit bytes.
func readAtMost(r io.Reader, limit int64) ([]byte, error) {
	tooLarge := fmt.Errorf("larger than %d MB: pass only the lines that fuzz --part has printed",
		limit>>20)
	if file, ok := r.(*os.File); ok {
		if info, err := file.Stat(); err == nil && info.Size() > limit {
			return nil, tooLarge
		}
	}
	decoded, err := textfile.Decoded(r)
	if err != nil {
		return nil, err
	}
	text, err := io.ReadAll(io.LimitReader(decoded, limit+1)) // a pipe or gzip hides its size
	if int64(len(text)) > limit {
		return nil, tooLarge
	}
	return text, err
}
