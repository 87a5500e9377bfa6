// Startvm makes an orchestrator's calls for one VM, and prints the id of its snapshot.
//
//	startvm AGENT_URL CHANNEL DIRECTORY COMMAND...
//
// CHANNEL points to a set.
// COMMAND stands for your monitor. It runs in DIRECTORY, and leaves the files memory, state and disk of a paused VM.
package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"time"

	"connectrpc.com/connect"

	assetv1 "example/startvm/gen/asset/v1"
	"example/startvm/gen/asset/v1/assetv1connect"
	leasev1 "example/startvm/gen/assetmanagerd/lease/v1"
	"example/startvm/gen/assetmanagerd/lease/v1/leasev1connect"
	setv1 "example/startvm/gen/assetmanagerd/set/v1"
	"example/startvm/gen/assetmanagerd/set/v1/setv1connect"
)

// call repeats a request with one idempotency key, so the change is made once.
func call[Q, S any](method func(context.Context, *connect.Request[Q]) (*connect.Response[S], error), request *connect.Request[Q]) (*S, error) {
	request.Header().Set("Idempotency-Key", rand.Text())
	for giveUp := time.Now().Add(10 * time.Minute); ; {
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
		response, err := method(ctx, request)
		cancel()
		if err == nil {
			return response.Msg, nil
		}
		var failure *connect.Error
		if !errors.As(err, &failure) || time.Now().After(giveUp) {
			return nil, err
		}
		seconds, _ := strconv.Atoi(failure.Meta().Get("Retry-After"))
		if seconds == 0 && failure.Code() != connect.CodeUnavailable && failure.Code() != connect.CodeDeadlineExceeded {
			return nil, err
		}
		time.Sleep(time.Duration(max(seconds, 1)) * time.Second)
	}
}

func keepAlive(leases leasev1connect.LeaseServiceClient, session string) {
	for ; ; time.Sleep(10 * time.Second) {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		_, err := leases.KeepSession(ctx, connect.NewRequest(&leasev1.KeepSessionRequest{SessionId: session}))
		cancel()
		if err != nil {
			log.Print(err) // after not_found, open a session and take the leases again
		}
	}
}

func run(url, channel, directory string, command []string) (err error) {
	assets := assetv1connect.NewAssetManagerServiceClient(http.DefaultClient, url)
	leases := leasev1connect.NewLeaseServiceClient(http.DefaultClient, url)
	sets := setv1connect.NewSetServiceClient(http.DefaultClient, url)
	vm := "vm-" + rand.Text()

	opened, err := call(leases.OpenSession, connect.NewRequest(&leasev1.OpenSessionRequest{Host: "example", TtlSeconds: 30}))
	if err != nil {
		return err
	}
	go keepAlive(leases, opened.Session.Id)
	defer func() {
		_, failure := call(leases.ReleaseHolder, connect.NewRequest(&leasev1.ReleaseHolderRequest{AcquiredBy: vm}))
		err = errors.Join(err, failure)
	}()

	prepare := connect.NewRequest(&assetv1.PrepareAssetsRequest{AssetIds: []string{channel}, TargetPath: directory, PreparedFor: vm})
	prepare.Header().Set("Assetmanager-Session", opened.Session.Id)
	if _, err := call(assets.PrepareAssets, prepare); err != nil {
		return err
	}

	monitor := exec.Command(command[0], command[1:]...)
	monitor.Dir = directory
	if err := monitor.Run(); err != nil {
		return err
	}

	snapshot, err := call(sets.PublishSnapshot, connect.NewRequest(&setv1.PublishSnapshotRequest{
		Directory: directory,
		Vm:        &setv1.Vm{Name: vm}, // keeps the snapshot until DeleteVm
		Files:     []*setv1.SnapshotFile{{Name: "memory", Shared: true}, {Name: "state"}, {Name: "disk"}},
	}))
	if err != nil {
		return err
	}
	for _, warning := range snapshot.Warnings {
		fmt.Fprintln(os.Stderr, warning)
	}
	if _, err := call(sets.AwaitSnapshot, connect.NewRequest(&setv1.AwaitSnapshotRequest{Id: snapshot.Id})); err != nil {
		return err
	}
	fmt.Println(snapshot.Id)
	return nil
}

func main() {
	if len(os.Args) < 5 {
		log.Fatal("usage: startvm AGENT_URL CHANNEL DIRECTORY COMMAND...")
	}
	if err := run(os.Args[1], os.Args[2], os.Args[3], os.Args[4:]); err != nil {
		log.Fatal(err)
	}
}
