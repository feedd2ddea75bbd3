package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"sync"
)

const (
	rulesFile = "/game/rules/rules.json"
	// Shared memory belongs to the pod, so a saved match survives an in-place update.
	matchFile = "/dev/shm/match.json"
)

type Rules struct {
	Version int            `json:"version"`
	Damage  map[string]int `json:"damage"`
}

type Match struct {
	Score int `json:"score"`
	Saves int `json:"saves"`
}

type Game struct {
	sync.Mutex
	rules   Rules
	loads   int
	match   Match
	players int
	// A drained server admits no new player.
	drained bool
	// Receives a value when the last player leaves.
	emptied chan struct{}
}

func newGame() (*Game, error) {
	game := &Game{emptied: make(chan struct{}, 1)}
	if err := readJSON(matchFile, &game.match); err != nil && !errors.Is(err, os.ErrNotExist) {
		log.Printf("starting a new match: %v", err)
	}
	return game, game.loadRules()
}

// loadRules replaces the rules in memory, unless the new ones are invalid.
func (game *Game) loadRules() error {
	game.Lock()
	defer game.Unlock()
	var rules Rules
	if err := readJSON(rulesFile, &rules); err != nil {
		return err
	}
	if len(rules.Damage) == 0 {
		return fmt.Errorf("%s: damage must name at least one weapon", rulesFile)
	}
	game.rules = rules
	game.loads++
	log.Printf("loaded version %d of the rules", rules.Version)
	return nil
}

func (game *Game) saveMatch() error {
	game.Lock()
	defer game.Unlock()
	game.match.Saves++
	data, err := json.Marshal(game.match)
	if err != nil {
		return err
	}
	return os.WriteFile(matchFile, data, 0o600)
}

func readJSON(path string, value any) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(data, value); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}
