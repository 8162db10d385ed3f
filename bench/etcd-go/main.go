// Command etcd-go holds an etcd server and a load generator that uses etcd's own client.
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
	// Rate, in calls per second, selects an open loop instead of Concurrency callers.
	Rate float64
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
		lock      sync.Mutex
		latencies []float64
	)
	failures := map[string]int{}
	call := func(due time.Time) {
		ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
		err := load.run(ctx, plan.Call)
		elapsed := msSince(due)
		cancel()
		lock.Lock()
		defer lock.Unlock()
		if err == nil {
			latencies = append(latencies, elapsed)
		} else {
			failures[err.Error()]++
		}
	}
	began := time.Now()
	if plan.Rate > 0 {
		openLoop(plan, call)
	} else {
		closedLoop(plan, call)
	}
	seconds := time.Since(began).Seconds()
	return result{len(latencies), seconds, percentiles(latencies), failures}
}

// openLoop starts each call when it is due, whether or not earlier calls have finished.
func openLoop(plan request, call func(due time.Time)) {
	var calls sync.WaitGroup
	began := time.Now()
	for index := range plan.Count {
		due := began.Add(time.Duration(float64(index) / plan.Rate * float64(time.Second)))
		time.Sleep(time.Until(due))
		calls.Go(func() { call(due) })
	}
	calls.Wait()
}

func closedLoop(plan request, call func(due time.Time)) {
	var (
		callers sync.WaitGroup
		started atomic.Int64
	)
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
				call(time.Now())
			}
		})
	}
	callers.Wait()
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
