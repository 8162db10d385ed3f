// Command etcd-go holds an etcd server and a closed-loop load generator that uses etcd's own client.
//
//	etcd-go --version
//	etcd-go server FLAGS...     runs etcd
//	etcd-go load ENDPOINTS...   answers each JSON request on standard input with one line of JSON
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/version"
	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdmain"
)

const callTimeout = 30 * time.Second

// A request runs a workload Count times or, if Count is 0, for MeasureMs.
type request struct {
	Call        string
	Concurrency int
	Count       int64
	MeasureMs   float64
	ValueBytes  int
	// Data replaces the data set for this and all later requests.
	Data *dataSet
}

type result struct {
	Operations int                `json:"operations"`
	Seconds    float64            `json:"seconds"`
	LatencyMs  map[string]float64 `json:"latencyMs"`
	Errors     map[string]int     `json:"errors"`
}

func main() {
	switch {
	case len(os.Args) == 2 && os.Args[1] == "--version":
		fmt.Println(version.Version)
	case len(os.Args) > 2 && os.Args[1] == "server":
		os.Args = os.Args[1:]
		etcdmain.Main(os.Args)
	case len(os.Args) > 2 && os.Args[1] == "load":
		if err := serve(os.Args[2:]); err != io.EOF {
			log.Fatal(err)
		}
	default:
		log.Fatal("usage: etcd-go --version | server FLAGS... | load ENDPOINTS...")
	}
}

func serve(endpoints []string) error {
	client, err := etcd.New(etcd.Config{Endpoints: endpoints})
	if err != nil {
		return err
	}
	defer client.Close()
	load := workloads{client: client}
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		var next request
		if err := input.Decode(&next); err != nil {
			return err
		}
		if next.Data != nil {
			load.dataSet = *next.Data
		}
		load.valueBytes = next.ValueBytes
		if err := output.Encode(measure(&load, next)); err != nil {
			return err
		}
	}
}

func measure(load *workloads, plan request) result {
	var (
		callers   sync.WaitGroup
		lock      sync.Mutex
		started   atomic.Int64
		latencies []float64
	)
	failures := map[string]int{}
	began := time.Now()
	more := func() bool {
		count := started.Add(1)
		if plan.Count > 0 {
			return count <= plan.Count
		}
		return count == 1 || msSince(began) < plan.MeasureMs
	}
	for range plan.Concurrency {
		callers.Go(func() {
			for more() {
				ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
				start := time.Now()
				err := load.run(ctx, plan.Call)
				elapsed := msSince(start)
				cancel()
				lock.Lock()
				if err == nil {
					latencies = append(latencies, elapsed)
				} else {
					failures[err.Error()]++
				}
				lock.Unlock()
			}
		})
	}
	callers.Wait()
	seconds := time.Since(began).Seconds()
	return result{len(latencies), seconds, percentiles(latencies), failures}
}

func percentiles(values []float64) map[string]float64 {
	slices.Sort(values)
	at := func(share float64) float64 {
		if len(values) == 0 {
			return 0
		}
		return values[int(share*float64(len(values)-1))]
	}
	return map[string]float64{"p50": at(0.5), "p99": at(0.99), "p999": at(0.999), "max": at(1)}
}

func msSince(start time.Time) float64 { return time.Since(start).Seconds() * 1000 }
