package main

import (
	"context"
	"sync"
	"time"

	"google.golang.org/grpc/status"
)

const (
	// spikeCallTimeout is the default timeout of Fulcrum's SDK.
	spikeCallTimeout = 5 * time.Second
	recoveryMs       = 1000
)

// These types mirror ../../chaos/measure/spike.ts, which describes their fields.
// No call is skipped, because starting a goroutine is too cheap for the generator to stay behind.
type spikePlan struct {
	BaseRate, SpikeRate, BeforeMs, SpikeMs, AfterMs float64
}

type spikeCounts struct {
	Offered     int            `json:"offered"`
	Served      int            `json:"served"`
	FailedAfter int            `json:"failedAfter"`
	LatenciesMs []float64      `json:"latenciesMs"`
	Errors      map[string]int `json:"errors"`
}

func runSpike(load *workloads, name string, plan spikePlan) spikeCounts {
	var (
		lock  sync.Mutex
		calls sync.WaitGroup
	)
	counts := spikeCounts{LatenciesMs: []float64{}, Errors: map[string]int{}}
	spikeEndMs := plan.BeforeMs + plan.SpikeMs
	isInSpike := func(atMs float64) bool { return atMs >= plan.BeforeMs && atMs < spikeEndMs }
	began := time.Now()
	call := func(due time.Time) {
		ctx, cancel := context.WithTimeout(context.Background(), spikeCallTimeout)
		err := load.run(ctx, name)
		dueMs, endMs := due.Sub(began).Seconds()*1000, msSince(began)
		cancel()
		lock.Lock()
		defer lock.Unlock()
		if isInSpike(dueMs) {
			counts.Offered++
		}
		if err != nil {
			counts.Errors[errorCode(err)]++
			if dueMs > spikeEndMs+recoveryMs {
				counts.FailedAfter++
			}
			return
		}
		if isInSpike(dueMs) {
			counts.LatenciesMs = append(counts.LatenciesMs, endMs-dueMs)
		}
		if isInSpike(endMs) && endMs >= plan.BeforeMs+plan.SpikeMs/2 {
			counts.Served++
		}
	}
	step := func(rate, startMs, lengthMs float64) {
		start := began.Add(time.Duration(startMs * float64(time.Millisecond)))
		openLoop(&calls, start, rate, max(1, int64(rate*lengthMs/1000)), call)
	}
	step(plan.BaseRate, 0, plan.BeforeMs)
	step(plan.SpikeRate, plan.BeforeMs, plan.SpikeMs)
	step(plan.BaseRate, spikeEndMs, plan.AfterMs)
	calls.Wait()
	return counts
}

// errorCode returns the gRPC code of an error that has one, because its message can name a connection.
func errorCode(err error) string {
	if known, ok := status.FromError(err); ok {
		return known.Code().String()
	}
	return err.Error()
}
