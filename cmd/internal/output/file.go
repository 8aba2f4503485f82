package output

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"

	"paxoscommit/internal/textfile"
)

// OpenInput opens a file for reading; "-" is standard input.
func OpenInput(file string, stdin io.Reader) (io.ReadCloser, error) {
	if file == "-" {
		return io.NopCloser(stdin), nil
	}
	if info, err := os.Stat(file); err == nil && info.IsDir() {
		return nil, fmt.Errorf("%s is a directory", file)
	}
	return os.Open(file)
}

// RejectDash rejects "-" as an output path, because in other programs it means standard output.
func RejectDash(file string) error {
	if file == "-" {
		return errors.New(`"-" is not a valid output path: give a file name`)
	}
	return nil
}

// MakeDir creates a directory and its parents. It does nothing if name is empty.
func MakeDir(name string) error {
	if err := RejectDash(name); err != nil || name == "" {
		return err
	}
	return os.MkdirAll(name, 0o755)
}

// WriteFile writes a file. An existing file with other contents is renamed first, and its new name
// is printed to notes.
func WriteFile(notes io.Writer, file string, text []byte) error {
	renamed, err := textfile.Write(file, text)
	NoteRenamed(notes, file, renamed)
	return err
}

// NoteRenamed reports the new name of an existing file, if it was renamed.
func NoteRenamed(notes io.Writer, file, renamed string) {
	if renamed != "" {
		fmt.Fprintf(notes, "renamed existing %s to %s\n", file, renamed)
	}
}

// WriteFileFunc is like WriteFile, but a function produces the contents.
func WriteFileFunc(notes io.Writer, file string, write func(io.Writer) error) error {
	var text bytes.Buffer
	if err := write(&text); err != nil {
		return err
	}
	return WriteFile(notes, file, text.Bytes())
}

// CheckWritable returns an error if a file cannot be written, or is one of the inputs in reads. It
// leaves no file behind. Commands call it so that they fail before a long run, not after it.
func CheckWritable(file string, reads ...string) error {
	if err := RejectDash(file); err != nil {
		return err
	}
	existing, err := os.Stat(file)
	for _, input := range reads {
		if in, errIn := os.Stat(input); err == nil && errIn == nil && os.SameFile(in, existing) {
			return fmt.Errorf("%s is also the input: choose another output file", file)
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
