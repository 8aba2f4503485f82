//go:build !unix

package sqlconn

func peek(uintptr) SocketState { return Hidden }
