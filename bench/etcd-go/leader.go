package main

import (
	"context"
	"sync"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

const (
	// checkInterval is the time between the leader checks of a waiting call, and before a failed call is repeated.
	checkInterval = 20 * time.Millisecond
	statusTimeout = time.Second
)

// leaderKV sends gets and puts only to the leader, so that no call waits for a follower. It repeats a call that fails,
// or that is still waiting when another member becomes the leader. A repeated put can take effect twice.
type leaderKV struct {
	etcd.KV
	members []*member
	lock    sync.Mutex
	current *leadership
}

type member struct {
	client *etcd.Client
	// check asks the member whether it is the leader. A send does not wait if a check is already running.
	check chan struct{}
}

type leadership struct {
	leader *member
	term   uint64
	// ctx is cancelled when a leader of a later term is known.
	ctx context.Context
	end context.CancelFunc
}

// followLeader makes the client's gets and puts use a leaderKV, whose connections close with the client.
func followLeader(client *etcd.Client) error {
	kv := &leaderKV{KV: client.KV}
	for _, endpoint := range client.Endpoints() {
		single, err := etcd.New(etcd.Config{Endpoints: []string{endpoint}, Logger: zap.NewNop()})
		if err != nil {
			return err
		}
		context.AfterFunc(client.Ctx(), func() { single.Close() })
		kv.members = append(kv.members, &member{single, make(chan struct{})})
	}
	kv.elected(kv.members[0], 0)
	for _, one := range kv.members {
		go kv.serveChecks(client.Ctx(), one)
	}
	client.KV = kv
	return nil
}

func (kv *leaderKV) Get(ctx context.Context, key string, options ...etcd.OpOption) (reply *etcd.GetResponse, err error) {
	err = kv.repeat(ctx, func(ctx context.Context, leader *etcd.Client) (uint64, error) {
		if reply, err = leader.Get(ctx, key, options...); err != nil {
			return 0, err
		}
		return reply.Header.RaftTerm, nil
	})
	return reply, err
}

func (kv *leaderKV) Put(ctx context.Context, key, value string, options ...etcd.OpOption) (reply *etcd.PutResponse, err error) {
	err = kv.repeat(ctx, func(ctx context.Context, leader *etcd.Client) (uint64, error) {
		if reply, err = leader.Put(ctx, key, value, options...); err != nil {
			return 0, err
		}
		return reply.Header.RaftTerm, nil
	})
	return reply, err
}

// repeat runs attempt, which returns the Raft term of its reply, until it succeeds or ctx ends.
func (kv *leaderKV) repeat(ctx context.Context, attempt func(context.Context, *etcd.Client) (uint64, error)) error {
	ctx, cancel := context.WithCancel(etcd.WithRequireLeader(ctx))
	defer cancel()
	go kv.checkUntil(ctx)
	for {
		known := kv.leadership()
		attemptCtx, abandon := context.WithCancel(ctx)
		release := context.AfterFunc(known.ctx, abandon)
		term, err := attempt(attemptCtx, known.leader.client)
		release()
		abandon()
		if err == nil {
			if term > known.term {
				kv.checkAll()
			}
			return nil
		}
		select {
		case <-ctx.Done():
			return err
		case <-known.ctx.Done():
		case <-time.After(checkInterval):
		}
	}
}

func (kv *leaderKV) checkUntil(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(checkInterval):
			kv.checkAll()
		}
	}
}

func (kv *leaderKV) checkAll() {
	for _, one := range kv.members {
		select {
		case one.check <- struct{}{}:
		default:
		}
	}
}

// serveChecks runs at most one check of the member in each checkInterval.
func (kv *leaderKV) serveChecks(ctx context.Context, one *member) {
	// Client.Status would open a new connection for each call.
	maintenance := etcd.RetryMaintenanceClient(one.client, one.client.ActiveConnection())
	statuses := etcd.NewMaintenanceFromMaintenanceClient(maintenance, one.client)
	for {
		select {
		case <-ctx.Done():
			return
		case <-one.check:
		}
		statusCtx, cancel := context.WithTimeout(ctx, statusTimeout)
		status, err := statuses.Status(statusCtx, one.client.Endpoints()[0])
		cancel()
		if err == nil && status.Leader == status.Header.MemberId {
			kv.elected(one, status.RaftTerm)
		}
		time.Sleep(checkInterval)
	}
}

func (kv *leaderKV) leadership() *leadership {
	kv.lock.Lock()
	defer kv.lock.Unlock()
	return kv.current
}

func (kv *leaderKV) elected(leader *member, term uint64) {
	kv.lock.Lock()
	defer kv.lock.Unlock()
	if kv.current != nil {
		if term <= kv.current.term {
			return
		}
		kv.current.end()
	}
	ctx, end := context.WithCancel(context.Background())
	kv.current = &leadership{leader, term, ctx, end}
}
