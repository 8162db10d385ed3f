package main

import (
	"context"
	cryptorand "crypto/rand"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"

	etcd "go.etcd.io/etcd/client/v3"
)

// These workloads and constants mirror ../compare/store-load.ts.
const (
	pageItems       = 50
	scannedItemsMax = 100
	scanPageItems   = 1000
	largeKeys       = 2000
	lightKeys       = 50
	checkedKey      = "settings"
)

var errWrongAnswer = errors.New("WRONG_ANSWER")

type dataSet struct {
	// Keys is the number of preloaded keys.
	Keys int
	// Zipfian is a sample of key indexes from YCSB's distribution.
	Zipfian []int
	// BatchKeys is the number of keys in one transaction of "put-batch".
	BatchKeys int
}

type workloads struct {
	dataSet
	clients    []*etcd.Client
	turn       atomic.Int64
	valueBytes int
	appended   atomic.Int64
	commits    atomic.Int64
	// checkedRevision is the revision that wrote checkedKey.
	checkedRevision int64
}

// client returns the clients in turn.
func (w *workloads) client() *etcd.Client { return w.clients[int(w.turn.Add(1))%len(w.clients)] }

func key(index int) string { return fmt.Sprintf("user-100-%08d", index) }

func newKey() string { return fmt.Sprintf("new-%016x%016x", rand.Uint64(), rand.Uint64()) }

func (w *workloads) run(ctx context.Context, call string) error {
	switch call {
	case "append":
		return w.put(ctx, key(int(w.appended.Add(1))-1))
	case "put-quorum":
		return w.put(ctx, key(rand.IntN(w.Keys)))
	case "put-new":
		return w.put(ctx, newKey())
	case "put-batch":
		return w.putBatch(ctx)
	case "put-16k":
		return w.put(ctx, fmt.Sprint("large-", rand.IntN(largeKeys)))
	case "put-op-id":
		return w.putOnce(ctx)
	case "commit-two":
		return w.putBoth(ctx)
	case "create-checked":
		return w.createChecked(ctx)
	case "commit-checked":
		return w.putIfUnchanged(ctx)
	case "get-quorum":
		return w.read(ctx, rand.IntN(w.Keys), 1)
	case "get-one":
		return w.read(ctx, rand.IntN(w.Keys), 1, etcd.WithSerializable())
	case "page":
		return w.page(ctx, rand.IntN(max(1, w.Keys-pageItems)), pageItems)
	case "full-scan":
		return w.scan(ctx)
	case "open-loop":
		switch draw := rand.Float64(); {
		case draw < 0.7:
			return w.run(ctx, "get-quorum")
		case draw < 0.9:
			return w.run(ctx, "put-quorum")
		}
		return w.run(ctx, "put-new")
	case "light":
		name := fmt.Sprint("light-", rand.IntN(lightKeys))
		if rand.IntN(2) == 0 {
			return w.put(ctx, name)
		}
		_, err := w.client().Get(ctx, name)
		return err
	case "ycsb-a":
		return w.readOrUpdate(ctx, 0.5)
	case "ycsb-b":
		return w.readOrUpdate(ctx, 0.95)
	case "ycsb-e":
		if rand.Float64() < 0.95 {
			return w.page(ctx, w.popular(), 1+rand.IntN(scannedItemsMax))
		}
		return w.run(ctx, "append")
	}
	return fmt.Errorf("unknown workload %q", call)
}

func (w *workloads) popular() int { return w.Zipfian[rand.IntN(len(w.Zipfian))] }

func (w *workloads) value() string {
	bytes := make([]byte, w.valueBytes)
	cryptorand.Read(bytes)
	return string(bytes)
}

func (w *workloads) put(ctx context.Context, name string) error {
	_, err := w.client().Put(ctx, name, w.value())
	return err
}

func (w *workloads) putBatch(ctx context.Context) error {
	puts := make([]etcd.Op, w.BatchKeys)
	for i := range puts {
		puts[i] = etcd.OpPut(newKey(), w.value())
	}
	_, err := w.client().Txn(ctx).Then(puts...).Commit()
	return err
}

func (w *workloads) putOnce(ctx context.Context) error {
	marker := newKey()
	_, err := w.client().Txn(ctx).If(etcd.Compare(etcd.CreateRevision(marker), "=", 0)).
		Then(etcd.OpPut(marker, "1"), etcd.OpPut(key(rand.IntN(w.Keys)), w.value())).Commit()
	return err
}

func (w *workloads) putBoth(ctx context.Context) error {
	half, value := w.Keys/2, w.value()
	first := int(w.commits.Add(1)) % half
	_, err := w.client().Txn(ctx).Then(etcd.OpPut(key(first), value), etcd.OpPut(key(half+first), value)).Commit()
	return err
}

func (w *workloads) createChecked(ctx context.Context) error {
	reply, err := w.client().Put(ctx, checkedKey, "1")
	if err == nil {
		w.checkedRevision = reply.Header.Revision
	}
	return err
}

func (w *workloads) putIfUnchanged(ctx context.Context) error {
	reply, err := w.client().Txn(ctx).If(etcd.Compare(etcd.ModRevision(checkedKey), "=", w.checkedRevision)).
		Then(etcd.OpPut(key(int(w.commits.Add(1))%w.Keys), w.value())).Commit()
	if err == nil && !reply.Succeeded {
		return errWrongAnswer
	}
	return err
}

func (w *workloads) readOrUpdate(ctx context.Context, readShare float64) error {
	if rand.Float64() < readShare {
		return w.read(ctx, w.popular(), 1)
	}
	return w.put(ctx, key(w.popular()))
}

func (w *workloads) page(ctx context.Context, first, limit int) error {
	return w.read(ctx, first, limit, etcd.WithRange(key(first+scannedItemsMax)), etcd.WithLimit(int64(limit)))
}

func (w *workloads) scan(ctx context.Context) error {
	for first := 0; first < w.Keys; first += scanPageItems {
		end := key(min(w.Keys, first+scanPageItems))
		if err := w.read(ctx, first, scanPageItems, etcd.WithRange(end)); err != nil {
			return err
		}
	}
	return nil
}

// read gets a key or a range, and checks the number and size of the values.
func (w *workloads) read(ctx context.Context, first, limit int, options ...etcd.OpOption) error {
	reply, err := w.client().Get(ctx, key(first), options...)
	if err != nil {
		return err
	}
	if len(reply.Kvs) < min(limit, w.Keys-first) || len(reply.Kvs) > limit {
		return errWrongAnswer
	}
	for _, item := range reply.Kvs {
		if len(item.Value) != w.valueBytes {
			return errWrongAnswer
		}
	}
	return nil
}
