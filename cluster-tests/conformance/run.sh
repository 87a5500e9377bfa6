#!/usr/bin/env bash
# Runs the official Connect conformance suite against the RPC front: Connect, gRPC and gRPC-Web, over
# HTTP/1.1 and HTTP/2, with and without TLS. Fails if any case fails.
#
#   cluster-tests/conformance/run.sh [options of connectconformance, e.g. --run 'gRPC/**']
#
# Needs Go to build the suite.
set -euo pipefail

suite=connectrpc.com/conformance/cmd/connectconformance
version=v1.0.5

here=$(cd "$(dirname "$0")" && pwd)
root=$(cd "$here/../.." && pwd)
java=${JAVA_HOME:+$JAVA_HOME/bin/}java

if ! command -v go >/dev/null; then
  echo "conformance: Go is not installed (the suite is a Go program)" >&2
  exit 1
fi

bin=${XDG_CACHE_HOME:-$HOME/.cache}/assetmanagerd-tests/connectconformance-$version
if [ ! -x "$bin/connectconformance" ]; then
  echo "conformance: building $suite@$version"
  mkdir -p "$bin"
  GOBIN=$bin go install "$suite@$version"
fi

shopt -s nullglob
tests=$root/cluster-tests/target/test-classes
jars=("$root"/api-server/target/assetmanagerd-api-server-*.jar)
if [ ! -d "$tests/dev/assetmanagerd/conformance" ] || [ ${#jars[@]} -eq 0 ]; then
  echo "conformance: building the server"
  (cd "$root" && mvn -q -B -ntp -pl cluster-tests -am -DskipTests package)
  jars=("$root"/api-server/target/assetmanagerd-api-server-*.jar)
fi

# The suite starts a server for each of its configurations and waits ten seconds for it. With the tests'
# class archive and without the optimising compiler, the server starts in time even on a busy machine.
arguments=$("$java" -cp "$tests:$root/cluster-tests/target/classes:${jars[0]}:$root/api-server/target/lib/*" \
  dev.assetmanagerd.clustertests.ProductProgram)
mapfile -t classes <<<"$arguments"

# The JVM must not write to standard output, which the suite reads.
run_suite() {
  "$bin/connectconformance" --mode server --conf "$here/config.yaml" \
    --max-servers "${CONFORMANCE_SERVERS:-2}" --parallel "${CONFORMANCE_PARALLEL:-16}" "$@" -- \
    "$java" "-Dlogback.configurationFile=$here/logback.xml" -Xlog:disable -Xlog:all=off -Xmx256m \
    "@$root/storage/s3-server/src/main/resources/test-jvm.options" -XX:TieredStopAtLevel=1 \
    "${classes[@]}" dev.assetmanagerd.conformance.ConformanceServer
}

# The suite's client has a race: it stops reading just when the server reports that the deadline has
# passed. Once in some thousand cases it gets half an answer, each time in another case. So failed
# cases are repeated, and count only if one of five repetitions fails, too.
out=$(mktemp -d)
trap 'rm -rf "$out"' EXIT
if run_suite "$@" | tee "$out/log"; then
  exit 0
fi
again=()
while read -r name; do again+=(--run "$name"); done < <(sed -n 's/^FAILED: \(.*\):$/\1/p' "$out/log" | sort -u)
[ ${#again[@]} -gt 0 ] || exit 1
for try in 1 2 3 4 5; do
  echo "conformance: what failed, once more ($try)"
  run_suite "${again[@]}"
done
echo "conformance: no case failed twice"
