#!/usr/bin/env bash
# run-examples.sh AGENT_ADDRESS JAILS: lets each program of docs/api/own-program.md boot and resume a VM.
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

# The memory of this VM lists how it was started.
# shellcheck disable=SC2016 # its own shell expands it
monitor=(sh -c '{ [ "$1" = boot ] || cat memory; echo "$1"; } >memory.new; echo "$1" >state' monitor)
for program in "$work/startvm" "$root/docs/examples/start_vm.py"; do
  name=${program##*/}
  vm=$jails/$name
  "$program" "http://$agent" "$name" example/stable "$vm" "${monitor[@]}"
  save=$("$program" "http://$agent" "$name" example/stable "$vm" "${monitor[@]}")
  am vm prepare "$name" --target "$vm.resumed" -o json | jq -e --arg save "$save" '.saveId == $save'
  printf 'boot\nresume\n' | diff - "$vm.resumed/memory"
  said=$("$program" "http://$agent" "$name" example/stable "$vm" true 2>&1) && exit 1
  grep failed_precondition <<<"$said"
  said=$("$program" "http://$agent" other no/such "$vm" true 2>&1) && exit 1
  grep not_found <<<"$said"
done
