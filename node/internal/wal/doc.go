// Package wal is the write-ahead log of one process. A sync makes all previously appended entries
// durable (group commit). Opening the log replays them in order. Entries are opaque.
//
// # File format
//
// A directory holds the file "log". A process locks the directory while the log is open. The log is
// a sequence of frames. Each sync writes one frame, and only after the previous one is durable.
//
//	bytes  content
//	4      "PXL2": the format and its version
//	4      length of the payload
//	8      frame number, from 0
//	4      CRC-32C of the payload
//	4      CRC-32C of the preceding 20 bytes
//	...    payload: entries, each preceded by its length as a uvarint; then the byte 0xff
//
// Numbers are little-endian. The payload of frame 0 is the identity of the process, so no process
// reads the log of another. It is written to a temporary file, synced and renamed, so every log has
// an identity. Frames of version 1, "PXL1", lack the 0xff, and are still read. A log with "PXL3" or
// higher was written by a newer version; it is rejected and left unchanged.
//
// # Compaction
//
// Compact writes a new file, and renames it to "log" when it is durable:
//
//	before  0 identity   1 entries   2 entries   ...   814 entries
//	after   0 identity   814 summary                               815 entries   ...
//
// The summary is a snapshot frame, with the magic "PXLS". Its entries are equivalent to those of
// all frames up to its number, and numbering continues after it. So a Tail can tell from the
// numbers whether it has read everything that the summary covers.
//
// # Crash recovery
//
// Only the last frame can be torn: the file ends within it, or, after a power failure, some of its
// sectors were never written and read as zeros. That frame was never acknowledged as durable, so
// Open truncates it. For any other tail, and for damage before it, Open returns ErrCorrupt with the
// position. A summary is never torn, because it is durable before the rename.
//
// A disk that loses synced data can leave what a crash leaves, which Open cannot detect: a shorter
// file, zeroed sectors in the last frame alone, or zeros from a frame's length to the end of the
// file. The function pad keeps zeroed sectors from causing the last, but dropped writes still do.
package wal
