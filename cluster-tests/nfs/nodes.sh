# shellcheck shell=bash
# Part of client.sh: runs three nodes as the service's user, each on a mount with its own cache.

run_node() { # NUMBER
  local home=/tmp/n$1 option
  rm -rf "$home/cache" # a restarted node has to read from the export
  install -d -o 893 -g 893 "$home"
  for option in CLUSTER_ID=nfs "NODE_ID=n$1" "CLUSTER_PEERS=$peers" "PORT=8${1}83" "OTEL_PROMETHEUS_PORT=9${1}67" \
    "DATA_DIR=$home/data" "CACHE_DIR=$home/cache" "PREPARE_ROOTS=$home/jails" MAX_CACHE_SIZE=64MiB STORAGE_BACKEND=nfs "NFS_PATH=/tmp/mount$1" \
    TLS_MODE=disabled ALLOW_PLAIN_TEXT=true OTEL_ENABLED=false BUILDERD_ENABLED=false STORAGE_TIMEOUT=10s UNDELETE_WINDOW=0s \
    ELECTION_TIMEOUT_MIN=5s ELECTION_TIMEOUT_MAX=10s; do
    export "UNKEY_ASSETMANAGERD_${option?}"
  done
  # Not the launcher: three nodes share one slow CPU here, so these options favour a cheap start.
  exec setpriv --reuid 893 --regid 893 --clear-groups java -Xmx192m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:-UsePerfData \
    -XX:MetaspaceSize=128m -XX:+UnlockDiagnosticVMOptions -XX:-BytecodeVerificationRemote \
    -cp '/tmp/lib/*' dev.assetmanagerd.server.Main serve >>"$CONTROL/n$1.log" 2>&1
}

# Starts and kills nodes when cluster.py asks for it. Returns if a node exits by itself.
run_nodes() {
  local n peers pids=()
  mount -o remount,size=20G /tmp # nodes refuse writes on a small disk
  install -D -m 644 -t /tmp/lib "$PROGRAM"/assetmanagerd-app-*.jar "$PROGRAM"/lib/*.jar
  for n in 1 2 3; do
    mkdir /tmp/mount$n
    mount_export /tmp/mount$n /squashed vers=4.2 || return
    peers+=${peers:+,}n$n=$CLIENT:8${n}84/$CLIENT:8${n}83
  done
  ! touch /tmp/mount1/root 2>/dev/null || { echo "the export does not squash root"; return; }
  grep ' nfs' /proc/mounts
  touch "$CONTROL"/start-n{1,2,3}
  mkfifo /tmp/never
  while true; do
    for n in 1 2 3; do
      if [[ -e $CONTROL/start-n$n ]]; then
        run_node $n &
        pids[n]=$!
        rm "$CONTROL/start-n$n"
      elif [[ -e $CONTROL/kill-n$n ]]; then
        kill -KILL "${pids[n]}"
        unset 'pids[n]'
        rm "$CONTROL/kill-n$n"
      fi
      [[ -z ${pids[n]} ]] || kill -0 "${pids[n]}" || { echo "n$n has exited"; return; }
    done
    read -rt 1 <>/tmp/never # starting "sleep" is expensive in this kernel
  done
}
