// Shop is a small web server that answers with its version. Version "bad" passes its probe, and fails every other request.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"sync/atomic"
	"syscall"
	"time"
)

func main() {
	drain := flag.Duration("drain", 5*time.Second, "how long to accept requests after SIGTERM")
	flag.Parse()
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM, syscall.SIGINT)

	server := &http.Server{Addr: ":8080", Handler: newHandler(os.Getenv("SHOP_VERSION")), Protocols: new(http.Protocols)}
	server.Protocols.SetHTTP1(true)
	// A gateway calls the backends of a GRPCRoute over HTTP/2.
	server.Protocols.SetUnencryptedHTTP2(true)
	go func() {
		if err := server.ListenAndServe(); err != http.ErrServerClosed {
			log.Fatal(err)
		}
	}()

	<-stop
	// A gateway learns of a pod's deletion later than the pod does.
	time.Sleep(*drain)
	if err := server.Shutdown(context.Background()); err != nil {
		log.Fatal(err)
	}
}

func newHandler(version string) http.Handler {
	var requests, failures atomic.Int64
	mux := http.NewServeMux()
	mux.HandleFunc("/ready", func(http.ResponseWriter, *http.Request) {})
	mux.HandleFunc("/errors", func(w http.ResponseWriter, _ *http.Request) {
		total := requests.Load()
		fmt.Fprintf(w, `{"requests": %d, "percent": %d}`, total, 100*failures.Load()/max(1, total))
	})
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		w.Header().Set("Shop-Version", version)
		if version == "bad" {
			failures.Add(1)
			w.WriteHeader(http.StatusInternalServerError)
		}
		fmt.Fprintln(w, "shop", version)
	})
	return mux
}
