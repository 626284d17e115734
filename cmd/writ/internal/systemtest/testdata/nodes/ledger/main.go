// Command ledger appends a byte to /a/log and then to /b/log, without end. With "show"
// it prints whether the two agree, and how long they are. With "fill" it writes the
// number of MiB that follows to /a/fill. With "rewrite" it keeps changing every
// hundredth file in /a/files.
package main

import (
	"crypto/rand"
	"fmt"
	"io"
	"log"
	"os"
	"path/filepath"
	"strconv"
	"time"
)

func main() {
	a, b := open("/a/log"), open("/b/log")
	switch os.Args[1] {
	case "show":
		x, y := size(a), size(b)
		fmt.Printf("consistent=%t length=%d fill=%d\n", x == y || x == y+1, y, size(open("/a/fill"))>>20)
	case "fill":
		n, _ := strconv.ParseInt(os.Args[2], 10, 64)
		if _, err := io.CopyN(open("/a/fill"), rand.Reader, n<<20); err != nil {
			log.Fatal(err)
		}
	case "rewrite":
		rewriteFiles()
	case "run":
		if err := a.Truncate(size(b)); err != nil {
			log.Fatal(err)
		}
		for ; ; time.Sleep(time.Millisecond) {
			for _, f := range []*os.File{a, b} {
				if _, err := f.WriteString("x"); err != nil {
					log.Fatal(err)
				}
			}
		}
	}
}

func rewriteFiles() {
	names, err := filepath.Glob("/a/files/*")
	if err != nil {
		log.Fatal(err)
	}

	for ; ; time.Sleep(500 * time.Millisecond) {
		for i := 0; i < len(names); i += 100 {
			f, err := os.OpenFile(names[i], os.O_WRONLY, 0)
			if err != nil {
				log.Fatal(err)
			}
			if _, err := f.WriteString(rand.Text()); err != nil {
				log.Fatal(err)
			}
			f.Close()
		}
	}
}

func open(name string) *os.File {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		log.Fatal(err)
	}
	return f
}

func size(f *os.File) int64 {
	info, err := f.Stat()
	if err != nil {
		log.Fatal(err)
	}
	return info.Size()
}
