#!/usr/bin/env bash
# run-examples.sh AGENT_ADDRESS JAILS: runs the programs of docs/api/own-program.md, and resumes their snapshots.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
agent=$1 jails=$2
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
am() { "$root/assetmanagerd" "$@" --endpoint "$agent"; }

cp -r "$root/docs/examples/go" "$work/go"
(cd "$work/go" && "$root/proto/generate-go" && go vet . && go build -o ../startvm .)
mkdir "$work/set"
echo base >"$work/set/base"
am set upload "$work/set" --packed --id example --shared base --empty disk=16MiB --channel example/stable

for program in "$work/startvm" "$root/docs/examples/start_vm.py"; do
  vm=$jails/${program##*/}
  snapshot=$("$program" "http://$agent" example/stable "$vm" sh -c 'pwd >memory; date >state')
  am asset prepare "$snapshot" --target "$vm.resumed"
  diff -r --exclude set.json "$vm" "$vm.resumed"
  am gc explain "$snapshot" | grep 'keeps it'
  am asset get example -o json | jq -e '.asset.referenceCount == 0'
  said=$("$program" "http://$agent" no/such "$vm" true 2>&1) && exit 1
  grep not_found <<<"$said"
done
