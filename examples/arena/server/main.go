// Arena is a small game server. Players connect over TCP, and probes and hooks use HTTP.
package main

import (
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"
)

const adminAddress = ":8080"

// Holdfast sets the variable if the port has passthrough in spec.hostPorts.
func playerAddress() string {
	if port := os.Getenv("CONTAINER_PORT_PLAYERS"); port != "" {
		return ":" + port
	}
	return ":7000"
}

// startDelay imitates a game that loads its maps before it listens.
func startDelay() (time.Duration, error) {
	seconds := os.Getenv("ARENA_START_SECONDS")
	if seconds == "" {
		return 0, nil
	}
	delay, err := time.ParseDuration(seconds + "s")
	if err != nil {
		return 0, fmt.Errorf("ARENA_START_SECONDS must be a number, not %q", seconds)
	}
	return delay, nil
}

func main() {
	var err error
	if len(os.Args) > 1 {
		err = printStatusField(os.Args[1])
	} else {
		err = serve()
	}
	if err != nil {
		log.Fatal(err)
	}
}

func serve() error {
	// Subscribe before the first load, so that a hot patch during startup is not missed.
	reload, stop := make(chan os.Signal, 1), make(chan os.Signal, 1)
	signal.Notify(reload, syscall.SIGHUP)
	signal.Notify(stop, syscall.SIGTERM, syscall.SIGINT)

	delay, err := startDelay()
	if err != nil {
		return err
	}
	select {
	case <-time.After(delay):
	case <-stop:
		return nil
	}
	game, err := newGame()
	if err != nil {
		return err
	}
	// The players' port opens first, so that /ready implies that players can connect.
	listener, err := net.Listen("tcp", playerAddress())
	if err != nil {
		return err
	}
	failed := make(chan error)
	go func() { failed <- acceptPlayers(listener, game) }()
	go func() { failed <- http.ListenAndServe(adminAddress, adminHandler(game)) }()

	for {
		select {
		case <-reload:
			if err := game.loadRules(); err != nil {
				log.Printf("keeping the old rules: %v", err)
			}
		case <-game.emptied:
			// In a fleet, the exit ends the claim.
			if os.Getenv("ARENA_SINGLE_MATCH") == "true" {
				log.Print("the match is over")
				return nil
			}
		case <-stop:
			return nil
		case err := <-failed:
			return err
		}
	}
}
