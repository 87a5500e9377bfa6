// Probe is the only file of an image from scratch. It prints what it finds in its VM, and exits with 42.
package main

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// awaitReaping returns when the init has reaped a grandchild whose parent is gone.
func awaitReaping() {
	orphan := "/proc/" + string(must(exec.Command("/proc/self/exe", "parent").Output()))
	for _, err := os.Stat(orphan); err == nil; _, err = os.Stat(orphan) {
		time.Sleep(10 * time.Millisecond)
	}
}

func main() {
	switch os.Args[1] {
	case "parent":
		fmt.Print(must(os.StartProcess("/proc/self/exe", []string{"probe", "orphan"}, &os.ProcAttr{})).Pid)
		return
	case "orphan":
		return
	}
	awaitReaping()
	must(net.Dial("tcp", must(net.Listen("tcp", "localhost:80")).Addr().String()))
	must(os.Create("/dev/shm/file"))
	must(os.Open("/dev/ptmx"))
	found := must(json.Marshal(map[string]any{
		"arguments":     os.Args,
		"variables":     os.Environ(),
		"directory":     must(os.Getwd()),
		"ids":           append([]int{os.Getuid(), os.Getgid()}, must(os.Getgroups())...),
		"resolv.conf":   string(must(os.ReadFile("/etc/resolv.conf"))),
		"ignoresSIGINT": signal.Ignored(syscall.SIGINT),
	}))
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGUSR1)
	fmt.Fprintf(must(os.OpenFile("/dev/stdout", os.O_WRONLY, 0)), "probe: %s\n", found)
	if os.Args[1] == "wait" {
		<-stop
	}
	os.Exit(42)
}
