// Package diskspace reads how full a file system is.
package diskspace

// Space is the capacity of a file system. A total is zero if the file system reports none.
type Space struct {
	// FreeBytes leaves out what is reserved for root.
	FreeBytes, TotalBytes   int64
	FreeInodes, TotalInodes uint64
}
