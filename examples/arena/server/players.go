package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
)

func acceptPlayers(listener net.Listener, game *Game) error {
	for {
		connection, err := listener.Accept()
		if err != nil {
			return err
		}
		go game.servePlayer(connection)
	}
}

// servePlayer answers each line with one line. Every open connection counts as a player.
func (game *Game) servePlayer(connection net.Conn) {
	defer connection.Close()
	if !game.join() {
		return
	}
	defer game.leave()
	for lines := bufio.NewScanner(connection); lines.Scan(); {
		fmt.Fprintln(connection, game.answer(lines.Text()))
	}
}

func (game *Game) drain() error {
	game.Lock()
	defer game.Unlock()
	game.drained = true
	return nil
}

func (game *Game) join() bool {
	game.Lock()
	defer game.Unlock()
	if game.drained {
		return false
	}
	game.players++
	return true
}

func (game *Game) leave() {
	game.Lock()
	defer game.Unlock()
	game.players--
	if game.players == 0 {
		select {
		case game.emptied <- struct{}{}:
		default:
		}
	}
}

// The allocator stores a request's metadata as JSON, and `holdfast claim --data` stores plain text.
func matchData(stored []byte) string {
	var metadata struct{ Annotations map[string]string }
	if json.Unmarshal(stored, &metadata) == nil && metadata.Annotations["data"] != "" {
		return metadata.Annotations["data"]
	}
	return string(stored)
}

func (game *Game) answer(line string) string {
	game.Lock()
	defer game.Unlock()
	switch command, weapon, _ := strings.Cut(line, " "); command {
	case "version":
		return strconv.Itoa(game.rules.Version)
	case "match":
		// The kubelet rewrites the file after each claim. It is missing if the pod has no such volume.
		data, err := os.ReadFile("/match/data")
		if err != nil {
			return "error: " + err.Error()
		}
		return fmt.Sprintf("match %q", matchData(data))
	case "hit":
		damage, known := game.rules.Damage[weapon]
		if !known {
			return fmt.Sprintf("error: unknown weapon %q", weapon)
		}
		game.match.Score += damage
		return fmt.Sprintf("damage %d, score %d", damage, game.match.Score)
	default:
		return `error: expected "version", "match" or "hit WEAPON"`
	}
}
