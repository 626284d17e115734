package main

import (
	"fmt"
	"os"
	"os/signal"
	goruntime "runtime"
	"strconv"
	"strings"
	"syscall"
	"time"
)

func burnCPU(total time.Duration) {
	read := func() time.Duration {
		var u syscall.Rusage
		check(syscall.Getrusage(syscall.RUSAGE_SELF, &u))
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	for end := read() + total; read() < end; {
	}
}

// runSteps runs commands such as "append FILE TEXT" and exits if one fails.
func runSteps(steps []string) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGUSR1)
	for _, step := range steps {
		switch w := strings.Fields(step); w[0] {
		case "append":
			f, err := os.OpenFile(w[1], os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
			check(err)
			_, err = f.WriteString(w[2])
			check(err)
			check(f.Close())
		case "cat":
			data, err := os.ReadFile(w[1])
			check(err)
			fmt.Printf("%s=%s\n", w[1], data)
		case "stat":
			info, err := os.Stat(w[1])
			check(err)
			fmt.Println(w[1], info.Mode(), info.Sys().(*syscall.Stat_t).Gid)
		case "link":
			check(os.Symlink(w[1], w[2]))
		case "env":
			fmt.Println(strings.Join(os.Environ(), "\n"))
		case "wait":
			fmt.Println("waiting")
			fmt.Println("got", <-signals)
		case "await":
			for _, err := os.Stat(w[1]); err != nil; _, err = os.Stat(w[1]) {
				time.Sleep(20 * time.Millisecond)
			}
		case "allocate":
			mebibytes, err := strconv.Atoi(w[1])
			check(err)
			defer goruntime.KeepAlive(strings.Repeat("x", mebibytes<<20))
		case "burn": // for this much CPU time
			total, err := time.ParseDuration(w[1])
			check(err)
			burnCPU(total)
		case "load": // this many millicores, without end
			millicores, err := strconv.Atoi(w[1])
			check(err)
			for range time.Tick(100 * time.Millisecond) {
				burnCPU(time.Duration(millicores) * 100 * time.Microsecond)
			}
		case "exit":
			code, err := strconv.Atoi(w[1])
			check(err)
			os.Exit(code)
		default:
			check(fmt.Errorf("unknown step %q", step))
		}
	}
}
