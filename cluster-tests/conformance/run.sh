#!/usr/bin/env bash
# Runs the official Connect conformance suite against the RPC front: Connect, gRPC and gRPC-Web, over
# HTTP/1.1 and HTTP/2, with and without TLS. Fails if any case fails.
#
#   cluster-tests/conformance/run.sh [options of connectconformance, e.g. --run 'gRPC/**']
#
# Needs Go to build the suite. With --build-only, does nothing else.
set -euo pipefail

suite=connectrpc.com/conformance
version=v1.0.7

here=$(cd "$(dirname "$0")" && pwd)
root=$(cd "$here/../.." && pwd)
java=${JAVA_HOME:+$JAVA_HOME/bin/}java

if ! command -v go >/dev/null; then
  echo "conformance: Go is not installed (the suite is a Go program)" >&2
  exit 1
fi

bin=${XDG_CACHE_HOME:-$HOME/.cache}/assetmanagerd-tests/conformance-$version
if [ ! -x "$bin/connectconformance" ]; then
  echo "conformance: building $suite@$version"
  mkdir -p "$bin"
  go mod download "$suite@$version"
  cp -rT --no-preserve=mode "$(go env GOMODCACHE)/$suite@$version" "$bin/source"
  # The suite would spend most of its time looking for differences between large messages that are equal.
  sed -i '/diff := cmp.Diff(expectedMsg, actualMsg,/i if proto.Equal(expectedMsg, actualMsg) { continue }' \
    "$bin/source/internal/app/connectconformance/results.go"
  go build -C "$bin/source" -buildvcs=false -o "$bin/" ./cmd/connectconformance
fi
[ "${1:-}" != --build-only ] || exit 0

shopt -s nullglob
tests=$root/cluster-tests/target/test-classes
jars=("$root"/app/target/program/assetmanagerd-app-*.jar)
if [ ! -d "$tests/dev/assetmanagerd/conformance" ] || [ ${#jars[@]} -eq 0 ]; then
  echo "conformance: building the server"
  (cd "$root" && mvn -q -B -ntp -pl cluster-tests -am -DskipTests package)
  jars=("$root"/app/target/program/assetmanagerd-app-*.jar)
fi

# The suite starts a program for each of its configurations, and waits only ten seconds for it. So one JVM runs all the
# servers, and that program relays the suite's messages.
exec 3< <(exec "$java" "-Dlogback.configurationFile=$here/logback.xml" -Xlog:disable -Xmx1g --enable-native-access=ALL-UNNAMED \
  "@$root/test-support/src/main/resources/test-jvm.options" \
  -cp "$tests:$root/cluster-tests/target/classes:${jars[0]}:$root/app/target/program/lib/*" dev.assetmanagerd.conformance.ConformanceServer)
servers=$!
out=$(mktemp -d)
trap 'rm -rf "$out"; kill $servers' EXIT
read -r -u 3 port

run_suite() {
  "$bin/connectconformance" --mode server --conf "$here/config.yaml" \
    --max-servers "${CONFORMANCE_SERVERS:-2}" --parallel "${CONFORMANCE_PARALLEL:-16}" "$@" -- \
    bash -ec "exec 3<>/dev/tcp/127.0.0.1/$port; cat >&3; exec cat <&3" | tee "$out/log" &&
    ! grep -q 'could not be run' "$out/log"
}

# The suite's client has a race: it stops reading just when the server reports that the deadline has
# passed. Once in some thousand cases it gets half an answer, each time in another case. A busy
# machine can also miss a deadline. So failed cases are repeated, and count only if one of five
# repetitions fails, too.
if run_suite "$@"; then
  exit 0
fi
again=()
while read -r name; do again+=(--run "$name"); done < <(sed -n 's/^FAILED: \(.*\):$/\1/p' "$out/log" | sort -u)
# That race explains neither cases without a deadline, nor cases that did not run, nor more than five, which take two words each.
! grep -qP '^FAILED: (?!Timeouts/|Deadline)|could not be run' "$out/log" || exit 1
((${#again[@]} > 0 && ${#again[@]} <= 10)) || exit 1
for try in 1 2 3 4 5; do
  echo "conformance: what failed, once more ($try)"
  run_suite "${again[@]}"
done
echo "conformance: no case failed twice"
