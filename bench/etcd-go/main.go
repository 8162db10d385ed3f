// Command etcd-go holds an etcd server and a load generator that uses etcd's own client.
//
//	etcd-go --version
//	etcd-go server FLAGS...     runs etcd
//	etcd-go load ENDPOINTS...   answers each JSON request on standard input with one line of JSON
//	etcd-go slow-disk PATH      mounts a folder whose syncs can be delayed, for a server of any store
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
	"go.uber.org/zap"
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
	// Clients replaces the clients with this many new ones, and runs no workload.
	Clients int
	// FollowLeader makes the new clients send gets and puts only to the leader.
	FollowLeader bool
	// Spike selects an open loop with a spike, which is answered with spikeCounts.
	Spike *spikePlan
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
	case len(os.Args) == 3 && os.Args[1] == "slow-disk":
		if err := serveSlowDisk(os.Args[2]); err != nil {
			log.Fatal(err)
		}
	default:
		log.Fatal("usage: etcd-go --version | server FLAGS... | load ENDPOINTS... | slow-disk PATH")
	}
}

func serve(endpoints []string) error {
	var load workloads
	if err := load.connect(endpoints, 1, false); err != nil {
		return err
	}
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
		var reply any
		switch {
		case next.Clients > 0:
			if err := load.connect(endpoints, next.Clients, next.FollowLeader); err != nil {
				return err
			}
		case next.Spike != nil:
			reply = runSpike(&load, next.Call, *next.Spike)
		default:
			reply = measure(&load, next)
		}
		if err := output.Encode(reply); err != nil {
			return err
		}
	}
}

func (w *workloads) connect(endpoints []string, count int, followsLeader bool) error {
	for _, client := range w.clients {
		client.Close()
	}
	w.clients = nil
	for range count {
		// The default logger writes a line for each failed call, which would slow an overloaded client.
		client, err := etcd.New(etcd.Config{Endpoints: endpoints, Logger: zap.NewNop()})
		if err != nil {
			return err
		}
		if followsLeader {
			if err := followLeader(client); err != nil {
				return err
			}
		}
		w.clients = append(w.clients, client)
	}
	return nil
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
		var calls sync.WaitGroup
		openLoop(&calls, began, plan.Rate, plan.Count, call)
		calls.Wait()
	} else {
		closedLoop(plan, call)
	}
	seconds := time.Since(began).Seconds()
	return result{len(latencies), seconds, percentiles(latencies), failures}
}

// openLoop starts each call when it is due, whether or not earlier calls have finished.
func openLoop(calls *sync.WaitGroup, began time.Time, rate float64, count int64, call func(due time.Time)) {
	for index := range count {
		due := began.Add(time.Duration(float64(index) / rate * float64(time.Second)))
		time.Sleep(time.Until(due))
		calls.Go(func() { call(due) })
	}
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
