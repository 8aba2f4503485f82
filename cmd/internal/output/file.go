package output

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"

	"paxoscommit/internal/textfile"
)

// OpenInput opens a file to read; "-" is standard input.
func OpenInput(file string, stdin io.Reader) (io.ReadCloser, error) {
	if file == "-" {
		return io.NopCloser(stdin), nil
	}
	if info, err := os.Stat(file); err == nil && info.IsDir() {
		return nil, fmt.Errorf("%s is a folder", file)
	}
	return os.Open(file)
}

// RejectDash refuses "-" as the name of a file or folder to write. Elsewhere it means standard output.
func RejectDash(file string) error {
	if file == "-" {
		return errors.New(`"-" stands for standard input only: give a name to write to`)
	}
	return nil
}

// MakeDir makes a folder. Without a name there is none to make.
func MakeDir(name string) error {
	if err := RejectDash(name); err != nil || name == "" {
		return err
	}
	return os.MkdirAll(name, 0o755)
}

// WriteFile writes a file. One that is there with another text gets a new name, and notes say which.
func WriteFile(notes io.Writer, file string, text []byte) error {
	renamed, err := textfile.Write(file, text)
	NoteRenamed(notes, file, renamed)
	return err
}

func NoteRenamed(notes io.Writer, file, renamed string) {
	if renamed != "" {
		fmt.Fprintf(notes, "the earlier %s is called %s now\n", file, renamed)
	}
}

// WriteFileFunc is writeOut for a function that writes the text.
func WriteFileFunc(notes io.Writer, file string, write func(io.Writer) error) error {
	var text bytes.Buffer
	if err := write(&text); err != nil {
		return err
	}
	return WriteFile(notes, file, text.Bytes())
}

// CheckWritable returns an error if a file cannot be written, and changes nothing. So a command can
// refuse before a long run. It also refuses a file that the command reads.
func CheckWritable(file string, reads ...string) error {
	if err := RejectDash(file); err != nil {
		return err
	}
	existing, err := os.Stat(file)
	for _, input := range reads {
		if in, errIn := os.Stat(input); err == nil && errIn == nil && os.SameFile(in, existing) {
			return fmt.Errorf("%s is what the command reads, and would be overwritten", file)
		}
	}
	if err == nil && !existing.Mode().IsRegular() { // such as /dev/null
		f, err := os.OpenFile(file, os.O_WRONLY, 0)
		return errors.Join(err, f.Close())
	}
	f, err := os.OpenFile(textfile.FreeName(file), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o666)
	if err != nil {
		return err
	}
	return errors.Join(f.Close(), os.Remove(f.Name()))
}
