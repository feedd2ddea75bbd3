// Runs a client-go informer on GameServers, and prints each call of its handler as one line of JSON.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"log"
	"os"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/clientcmd"
)

// If true, the informer lists and then watches, as older versions of client-go do.
type listsFirst bool

func (lists listsFirst) IsWatchListSemanticsUnSupported() bool { return bool(lists) }

func report(call string, object any) {
	if missed, ok := object.(cache.DeletedFinalStateUnknown); ok {
		object = missed.Obj
	}
	if err := json.NewEncoder(os.Stdout).Encode(map[string]any{"call": call, "object": object}); err != nil {
		log.Fatal(err)
	}
}

func main() {
	namespace := flag.String("namespace", "", "empty for all namespaces")
	selector := flag.String("selector", "", "a label selector")
	lists := flag.Bool("list", false, "use no watch-list")
	flag.Parse()
	config, err := clientcmd.BuildConfigFromFlags("", os.Getenv("KUBECONFIG"))
	if err != nil {
		log.Fatal(err)
	}
	resource := schema.GroupVersionResource{Group: "agones.dev", Version: "v1", Resource: "gameservers"}
	servers := dynamic.NewForConfigOrDie(config).Resource(resource).Namespace(*namespace)
	source := &cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
			options.LabelSelector = *selector
			report("list", options)
			return servers.List(ctx, options)
		},
		WatchFuncWithContext: func(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
			options.LabelSelector = *selector
			report("watch", options)
			return servers.Watch(ctx, options)
		},
	}
	informer := cache.NewSharedInformer(cache.ToListWatcherWithWatchListSemantics(source, listsFirst(*lists)), &unstructured.Unstructured{}, 0)
	if _, err := informer.AddEventHandler(cache.ResourceEventHandlerFuncs{
		AddFunc:    func(object any) { report("add", object) },
		UpdateFunc: func(_, object any) { report("update", object) },
		DeleteFunc: func(object any) { report("delete", object) },
	}); err != nil {
		log.Fatal(err)
	}
	informer.RunWithContext(context.Background())
}
