package main

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// unmountTimeout is how long the server that uses the mount may take to exit.
const unmountTimeout = 10 * time.Second

// slowDisk passes a folder through FUSE, and delays its syncs. The kernel follows each write to a file that was opened
// with O_DSYNC with a sync request, so such writes are delayed like fsync and fdatasync.
type slowDisk struct {
	fuse.RawFileSystem
	delayMs atomic.Int64
	delayed atomic.Int64
}

func (d *slowDisk) wait() {
	if ms := d.delayMs.Load(); ms > 0 {
		d.delayed.Add(1)
		time.Sleep(time.Duration(ms) * time.Millisecond)
	}
}

func (d *slowDisk) Fsync(cancel <-chan struct{}, in *fuse.FsyncIn) fuse.Status {
	d.wait()
	return d.RawFileSystem.Fsync(cancel, in)
}

func (d *slowDisk) FsyncDir(cancel <-chan struct{}, in *fuse.FsyncIn) fuse.Status {
	d.wait()
	return d.RawFileSystem.FsyncDir(cancel, in)
}

// Open and Create drop the sync flags, with which the real file would be synced twice for each write.
func (d *slowDisk) Open(cancel <-chan struct{}, in *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	in.Flags &^= syscall.O_SYNC | syscall.O_DSYNC
	return d.RawFileSystem.Open(cancel, in, out)
}

func (d *slowDisk) Create(cancel <-chan struct{}, in *fuse.CreateIn, name string, out *fuse.CreateOut) fuse.Status {
	in.Flags &^= syscall.O_SYNC | syscall.O_DSYNC
	return d.RawFileSystem.Create(cancel, in, name, out)
}

// serveSlowDisk mounts a slowDisk at the relative path in a new temporary folder, and prints that folder. Each line of
// standard input sets the delay in milliseconds, and is answered with the number of syncs delayed so far. The end of
// the input removes the mount and the folder.
func serveSlowDisk(path string) error {
	// The mount would outlive this process if a signal that is meant for the benchmark ended it.
	signal.Ignore(syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE)
	folder, err := os.MkdirTemp("", "fulcrum-bench-disk-")
	if err != nil {
		return err
	}
	disk := &slowDisk{}
	server, err := disk.mount(filepath.Join(folder, "backing"), filepath.Join(folder, path))
	if err != nil {
		return errors.Join(err, os.RemoveAll(folder))
	}
	fmt.Println(folder)
	for {
		var ms int64
		if _, err := fmt.Scanln(&ms); err != nil {
			break
		}
		disk.delayMs.Store(ms)
		fmt.Println(disk.delayed.Load())
	}
	disk.delayMs.Store(0)
	for began := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		if err := server.Unmount(); err == nil {
			return os.RemoveAll(folder)
		} else if time.Since(began) > unmountTimeout {
			return err
		}
	}
}

func (d *slowDisk) mount(backing, mountPoint string) (*fuse.Server, error) {
	if err := errors.Join(os.Mkdir(backing, 0o700), os.MkdirAll(mountPoint, 0o700)); err != nil {
		return nil, err
	}
	root, err := fs.NewLoopbackRoot(backing)
	if err != nil {
		return nil, err
	}
	cacheTime := time.Second
	// With passthrough, the kernel would write to the real files directly.
	options := fuse.MountOptions{DirectMount: true, DisableXAttrs: true, DisabledCapabilities: fuse.CAP_PASSTHROUGH}
	d.RawFileSystem = fs.NewNodeFS(root, &fs.Options{MountOptions: options, EntryTimeout: &cacheTime, AttrTimeout: &cacheTime})
	server, err := fuse.NewServer(d, mountPoint, &options)
	if err != nil {
		return nil, err
	}
	go server.Serve()
	return server, server.WaitMount()
}
