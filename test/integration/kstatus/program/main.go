// kstatus reads a stream of Kubernetes objects as JSON from standard input. For each object, it prints one line of
// JSON with the status and message that the kstatus library of Helm and Flux computes.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/fluxcd/cli-utils/pkg/kstatus/status"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

type statusResult struct {
	Status  string `json:"status"`
	Message string `json:"message"`
}

func main() {
	if err := computeAll(os.Stdin, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "kstatus:", err)
		os.Exit(1)
	}
}

func computeAll(in io.Reader, out io.Writer) error {
	decoder, encoder := json.NewDecoder(in), json.NewEncoder(out)
	for {
		var text json.RawMessage
		if err := decoder.Decode(&text); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		result, err := compute(text)
		if err != nil {
			return err
		}
		if err := encoder.Encode(result); err != nil {
			return err
		}
	}
}

func compute(text []byte) (statusResult, error) {
	var object unstructured.Unstructured
	if err := object.UnmarshalJSON(text); err != nil {
		return statusResult{}, err
	}
	result, err := status.Compute(&object)
	if err != nil {
		return statusResult{}, err
	}
	return statusResult{Status: result.Status.String(), Message: result.Message}, nil
}
