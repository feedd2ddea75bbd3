package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
)

func adminHandler(game *Game) http.Handler {
	status := func(response http.ResponseWriter, _ *http.Request) {
		response.Header().Set("Content-Type", "application/json")
		json.NewEncoder(response).Encode(game.status())
	}
	statusAfter := func(action func() error) http.HandlerFunc {
		return func(response http.ResponseWriter, request *http.Request) {
			if err := action(); err != nil {
				http.Error(response, err.Error(), http.StatusInternalServerError)
				return
			}
			status(response, request)
		}
	}
	routes := http.NewServeMux()
	routes.HandleFunc("GET /ready", status)
	routes.HandleFunc("GET /status", status)
	routes.HandleFunc("GET /players", func(response http.ResponseWriter, _ *http.Request) {
		json.NewEncoder(response).Encode(map[string]any{"count": game.status()["players"]})
	})
	routes.HandleFunc("POST /drain", statusAfter(game.drain))
	routes.HandleFunc("POST /reload", statusAfter(game.loadRules))
	routes.HandleFunc("POST /save", statusAfter(game.saveMatch))
	return routes
}

func (game *Game) status() map[string]any {
	game.Lock()
	defer game.Unlock()
	return map[string]any{
		"build":   os.Getenv("ARENA_BUILD"),
		"version": game.rules.Version,
		"loads":   game.loads,
		"players": game.players,
		"score":   game.match.Score,
		"saves":   game.match.Saves,
	}
}

// printStatusField queries the running server. It is for kubectl exec and exec hooks, because the image has no curl.
func printStatusField(name string) error {
	response, err := http.Get("http://127.0.0.1" + adminAddress + "/status")
	if err != nil {
		return err
	}
	defer response.Body.Close()
	decoder := json.NewDecoder(response.Body)
	decoder.UseNumber()
	var status map[string]any
	if err := decoder.Decode(&status); err != nil {
		return err
	}
	value, known := status[name]
	if !known {
		return fmt.Errorf("the status has no field %q", name)
	}
	fmt.Println(value)
	return nil
}
