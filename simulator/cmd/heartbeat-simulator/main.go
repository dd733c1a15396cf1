// Command heartbeat-simulator runs single seeds for "heartbeat simulate" on a runtime that replays them exactly. It is
// built with the overlay of simulator/cmd/overlay, and is separate because no agent may run on that runtime.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strings"

	"heartbeat/simulator"
	"heartbeat/simulator/internal/replay"
)

// version is set by the linker. heartbeat uses only a simulator of its own version.
var version string

func main() {
	log.SetFlags(0)
	log.SetPrefix(simulator.ReplayerName + ": ")
	if !replay.Built() {
		log.Fatal("built without the runtime overlay: build it with make build")
	}
	switch strings.Join(os.Args[1:], " ") {
	case "version":
		fmt.Println(version)
	case "child":
		signal.Ignore(os.Interrupt) // the parent gets Ctrl-C too, and stops this process
		if err := simulator.Child(context.Background(), os.Stdin, os.Stdout); err != nil {
			log.Fatal(err)
		}
	default:
		log.Print("this program is started by `heartbeat simulate`: run that instead")
		os.Exit(2)
	}
}
