# Steps of ../run: the proxy, and its replacement by an agent.

prepares_again() { [[ $(tail -n 20 "$WORK/keepalive.log" | grep -cx prepared) == 20 ]]; }

# The command connects again by itself, so only its port shows whether its stream was cut.
begin_watch() { # NAME
  on 2 systemd-run --quiet --collect --unit "$1" --setenv ASSETMANAGERD_TLS_CA=/etc/assetmanagerd/tls/ca.crt \
    --setenv ASSETMANAGERD_TLS_CERT=/etc/assetmanagerd/operator/operator.crt --setenv ASSETMANAGERD_TLS_KEY=/etc/assetmanagerd/operator/operator.key \
    assetmanagerd asset watch --endpoint localhost:8093
  await port_of "$1"
}

port_of() { # NAME of a watch
  on 2 "ss --no-header --tcp --numeric --processes state established dport = :8093" |
    awk -v pid="pid=$(property 2 "$1" MainPID)," 'index($0, pid) { print $3 }' | grep .
}

has_logged() { on "$1" "journalctl --unit $2 --since @$3 | grep -q '$4'"; } # HOST UNIT SINCE PATTERN

step_proxy() {
  step "a client that knows only the proxy of its host, while that host's node stops and returns"
  local client said ports since
  on_stdin 2 'cat >/root/keepalive' <"$here/keepalive"
  on 2 python3 /root/keepalive kernel /srv/assetmanagerd/jails >"$WORK/keepalive.log" 2>&1 &
  client=$!
  await prepares_again
  on 2 systemctl stop assetmanagerd
  asset_through_proxy get kernel
  said=$(asset_through_proxy prepare kernel --target /srv/assetmanagerd/jails/vm-2 2>&1) && fail "prepared a directory of another host"
  grep "the caller is on another.*may be down" <<<"$said" || fail "does not say why it cannot prepare: $said"
  begin_watch at-another-node
  ports=$(port_of at-another-node)
  prepares_again && fail "prepares without a node"
  on 2 systemctl start assetmanagerd
  await prepares_again
  on 2 pkill -TERM -f /root/keepalive
  wait "$client" || fail "the client has failed: $WORK/keepalive.log"
  uniq -c "$WORK/keepalive.log"
  grep -vxE 'prepared|elsewhere' "$WORK/keepalive.log" && fail "calls failed"
  [[ $(port_of at-another-node) == "$ports" ]] || fail "a stream was cut when the node returned"
  no_leases

  step "the proxy while no node reaches the store"
  begin_watch at-own-node
  ports=$(port_of at-another-node && port_of at-own-node)
  since=$EPOCHSECONDS
  mv "$WORK/blobs/.staging" "$WORK/staging-away"
  for host in 1 2 3 4; do await has_logged "$host" assetmanagerd "$since" 'staging is missing'; done
  sleep 5 # until the proxy would have seen a change
  for host in 1 2 3 4; do await is_ready "$host"; done
  asset_through_proxy get kernel
  mv "$WORK/staging-away" "$WORK/blobs/.staging"
  cli 1 cluster upgrade-check --wait 2m --timeout 3m
  [[ $(port_of at-another-node && port_of at-own-node) == "$ports" ]] || fail "a stream was cut while the store was away"
  on 2 systemctl stop at-another-node at-own-node

  step "the proxy while it finds no node ready, because it trusts none"
  since=$EPOCHSECONDS
  on 2 'cd /etc/assetmanagerd-proxy && mv ca.crt ca.kept && cp proxy.crt ca.crt && systemctl reload assetmanagerd-proxy'
  await has_logged 2 assetmanagerd-proxy "$since" 'ready.* has no server available'
  asset_through_proxy get kernel
  on 2 'cd /etc/assetmanagerd-proxy && mv ca.kept ca.crt && systemctl reload assetmanagerd-proxy'
}

step_take_port() {
  step "from the proxy to an agent: no new connection fails, also not when the agent cannot start"
  local client inventories=(three moved) options=("${upgrade[@]}" --limit n2 --tags untagged)
  (cat "$WORK/more.yml" && echo 'assetmanagerd_agent: {hosts: {n2: }}') >"$WORK/moved.yml"
  refused site "take the host out of" "${options[@]}"
  sed -i '/^    n2:$/d' "$WORK/moved.yml"
  on_stdin 2 'cat >/root/keepalive' <"$here/keepalive"
  on 2 python3 /root/keepalive kernel /srv/assetmanagerd/jails anew >"$WORK/keepalive.log" 2>&1 &
  client=$!
  refused site "cannot listen on" "${options[@]}" -e assetmanagerd_agent_peer_port=22
  on 2 systemctl is-active assetmanagerd-proxy || fail "the proxy has stopped for an agent that does not work"
  play site "${options[@]}" --tags trial
  on 2 pkill -TERM -f /root/keepalive
  wait "$client"
  uniq -c "$WORK/keepalive.log"
  [[ $(sort -u "$WORK/keepalive.log") == prepared ]] || fail "calls failed"
  [[ $(on 2 'systemctl is-active assetmanagerd-proxy; systemctl is-enabled assetmanagerd-proxy' | xargs) == "inactive disabled" ]] || fail "the proxy is left"
  on 2 systemctl disable --now assetmanagerd-agent.socket assetmanagerd-agent.service
}
