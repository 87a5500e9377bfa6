#!/usr/bin/env python3
"""Makes an orchestrator's calls for one VM, and prints the id of its snapshot.

usage: start_vm.py AGENT_URL CHANNEL DIRECTORY COMMAND...

CHANNEL points to a set.
COMMAND stands for your monitor. It runs in DIRECTORY, and leaves the files memory, state and disk of a paused VM.
"""

import http.client
import json
import subprocess
import sys
import threading
import time
import urllib.error
import urllib.request
import uuid

ASSETS = "/asset.v1.AssetManagerService/"
LEASES = "/assetmanagerd.lease.v1.LeaseService/"
SETS = "/assetmanagerd.set.v1.SetService/"


class CallError(Exception):
    def __init__(self, code, message, retry_after=0):
        super().__init__(f"{code}: {message}")
        self.retry_after = retry_after
        self.temporary = retry_after > 0 or code in ("unavailable", "deadline_exceeded")


def post(url, message, headers, seconds):
    headers = {"Content-Type": "application/json", "Connect-Timeout-Ms": str(seconds * 1000), **headers}
    request = urllib.request.Request(url, json.dumps(message).encode(), headers)
    try:
        with urllib.request.urlopen(request, timeout=seconds + 1) as response:
            return json.load(response)
    except urllib.error.HTTPError as error:
        body = json.load(error)
        raise CallError(body["code"], body.get("message"), int(error.headers.get("Retry-After", 0))) from None
    except (OSError, http.client.HTTPException) as error:
        raise CallError("unavailable", error) from None


def call(url, message, headers=None):
    """Repeats a request with one idempotency key, so the change is made once."""
    headers = {"Idempotency-Key": str(uuid.uuid4()), **(headers or {})}
    give_up = time.monotonic() + 600
    while True:
        try:
            return post(url, message, headers, 120)
        except CallError as error:
            if not error.temporary or time.monotonic() > give_up:
                raise
            time.sleep(max(error.retry_after, 1))


def keep_alive(agent, session):
    while True:
        try:
            post(agent + LEASES + "KeepSession", {"sessionId": session}, {}, 10)
        except CallError as error:
            print(error, file=sys.stderr)  # after not_found, open a session and take the leases again
        time.sleep(10)


def run(agent, channel, directory, *command):
    vm = f"vm-{uuid.uuid4()}"
    session = call(agent + LEASES + "OpenSession", {"host": "example", "ttlSeconds": 30})["session"]["id"]
    threading.Thread(target=keep_alive, args=(agent, session), daemon=True).start()
    try:
        call(
            agent + ASSETS + "PrepareAssets",
            {"assetIds": [channel], "targetPath": directory, "preparedFor": vm},
            {"Assetmanager-Session": session},
        )
        subprocess.run(command, cwd=directory, check=True)
        snapshot = call(
            agent + SETS + "PublishSnapshot",
            {
                "directory": directory,
                "vm": {"name": vm},  # keeps the snapshot until DeleteVm
                "files": [{"name": "memory", "shared": True}, {"name": "state"}, {"name": "disk"}],
            },
        )
        for warning in snapshot.get("warnings", []):
            print(warning, file=sys.stderr)
        call(agent + SETS + "AwaitSnapshot", {"id": snapshot["id"]})
        print(snapshot["id"])
    finally:
        call(agent + LEASES + "ReleaseHolder", {"acquiredBy": vm})


if __name__ == "__main__":
    if len(sys.argv) < 5:
        sys.exit(__doc__)
    try:
        run(*sys.argv[1:])
    except CallError as failure:
        sys.exit(str(failure))
