package main

import "syscall"

// lockFile keeps the file open, and shared with no other process, until this one exits.
func lockFile(path string) error {
	name, err := syscall.UTF16PtrFromString(path)
	if err == nil {
		_, err = syscall.CreateFile(name, syscall.GENERIC_WRITE, 0, nil, syscall.OPEN_ALWAYS, 0, 0)
	}
	return err
}
