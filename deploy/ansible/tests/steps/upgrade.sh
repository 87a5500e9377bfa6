# Steps of ../run: upgrades under load.

loads=()
begin_load() { # on every host, as its own VMs are
  for host in 1 2 3; do
    local nodes=("$NET.$((10 + host)):8083" "$NET.$((11 + host % 3)):8083" "$NET.$((11 + (host + 1) % 3)):8083")
    on_stdin "$host" 'cat >/root/load' <"$here/load"
    on "$host" python3 /root/load kernel /srv/assetmanagerd/jails "${nodes[@]}" >"$WORK/load$host.log" 2>&1 &
    loads+=($!)
  done
}

end_load() {
  for host in 1 2 3; do on "$host" pkill -TERM -f /root/load; done
  for host in 1 5; do on "$host" pkill -TERM -f /root/metald; done
  for load in "${loads[@]}"; do wait "$load" || failed=1; done
  tail -n 12 "$WORK"/load?.log
  grep -v '^started' "$WORK"/metald?.log
  [[ -z ${failed:-} ]] || fail "calls failed"
  # A lease that was taken twice is left over, because the client releases one.
  for asset in kernel rootfs; do no_leases "$asset"; done
}

vms_of() { grep -c '^started' "$WORK/metald$1.log" || true; }
has_vms() { (($(vms_of "$1") >= $2)); }

more_vms() {
  local host
  for host in 1 5; do await has_vms "$host" $(($(vms_of "$host") + 10)); done
}

begin_vms() {
  on 1 'head -c 3000000 /dev/urandom >/tmp/rootfs'
  cli 1 asset get rootfs >/dev/null 2>&1 || cli 1 asset upload /tmp/rootfs --type rootfs --id rootfs --label docker_image=example
  for host in 1 5; do
    on_stdin "$host" 'cat >/root/metald' <"$here/metald"
    on "$host" python3 /root/metald 8093 /srv/assetmanagerd/jails >"$WORK/metald$host.log" 2>&1 &
    loads+=($!)
  done
  for host in 1 5; do await has_vms "$host" 2; done
}

begin_metald() { # on host 5
  on_stdin 5 'cat >/root/metald' <"$here/metald"
  on 5 python3 /root/metald 8093 /srv/assetmanagerd/jails >"$WORK/metald5.log" 2>&1 &
  metald_client=$!
  await has_vms 5 2
}

hurry_metald() { on "$1" pkill -USR1 -f /root/metald; } # HOST

upgrade_under_metald() { # HOSTS OPTION...: metald hurries on these hosts once their agents are about to be replaced
  local playbook host
  : >"$WORK/upgrade.log"
  play upgrade "${upgrade[@]}" "${@:2}" &
  playbook=$!
  until grep -q "newer than the agent's process" "$WORK/upgrade.log"; do
    kill -0 "$playbook" || fail "upgrade has not reached the agents"
    sleep 1
  done
  for host in $1; do hurry_metald "$host"; done
  wait "$playbook" || fail "upgrade has failed"
}

end_metald() {
  await has_vms 5 $(($(vms_of 5) + 4))
  on 5 pkill -TERM -f /root/metald
  wait "$metald_client" || fail "calls failed: $(grep -v '^started' "$WORK/metald5.log")"
  tail -n 1 "$WORK/metald5.log"
}

runs_next_package() { # HOST UNIT
  on "$1" "ls -l /proc/$(property "$1" "$2" MainPID)/fd" | grep -e -next.jar >/dev/null || fail "$2 on host $1 runs the former program"
  ! on "$1" journalctl --unit "$2" | grep -E 'NoClassDefFound|ClassNotFound|ZipException|NoSuchFile.*jar' || fail "$2 on host $1 missed its jars"
}

step_dependents() {
  step "upgrade and restore stop nothing while a unit would stop with a node"
  for host in 1 2 4; do metald "$host" Wants; done
  metald 3 Requires
  local before
  before=$(processes assetmanagerd && processes metald)
  refused upgrade "On n3, a stop of the node also stops metald.service" "${upgrade[@]}"
  grep -qF Wants=assetmanagerd.service "$WORK/upgrade.log" || fail "upgrade names no remedy"
  metald 3 PartOf
  refused restore "On n3, a stop of the node also stops metald.service" -e assetmanagerd_restore_from=/nowhere "${upgrade[@]}"
  metald 3 Wants
  [[ $(processes assetmanagerd && processes metald) == "$before" ]] || fail "something was stopped"
}

before_the_stop() { # HOST FILE: whether it was written before the node last stopped
  (($(on "$1" stat --format %Z "$2" || echo 99999999999) <= $(date --date "$(property "$1" assetmanagerd ActiveExitTimestamp)" +%s)))
}

step_upgrade() {
  step "upgrade: nodes, then agents, while VMs start at nodes, and through agents by clients that never retry"
  local before version
  before=$(processes metald)
  version=$(dpkg-deb --field "${newer:-$package}" Version)
  # A restarted agent needs seconds of CPU within metald's timeout. Its unit's CPUWeight= does not count against other test hosts.
  for host in 1 5; do "$here/hosts" weigh "$host" 10; done
  begin_vms
  begin_load
  upgrade_under_metald "1 5"
  ! grep 'a call may fail' "$WORK/upgrade.log" || fail "an agent has accepted connections while it stopped"
  grep -q 'Waiting for assetmanagerd-classes' "$WORK/upgrade.log" || fail "upgrade does not say what it waits for"
  for host in 1 5; do
    runs_next_package "$host" assetmanagerd-agent
    on "$host" "grep -q '/agent-.*[.]jsa' /proc/$(property "$host" assetmanagerd-agent MainPID)/maps" || fail "the agent of host $host has no class archive"
    more_vms
    on "$host" systemctl restart assetmanagerd-agent
  done
  more_vms
  end_load
  for host in 1 5; do "$here/hosts" weigh "$host" 1; done
  [[ $(processes metald) == "$before" ]] || fail "metald was stopped"
  for host in 1 2 3 4; do
    [[ $(on "$host" assetmanagerd version) == "assetmanagerd $version" ]] || [[ -z $newer ]] || fail "n$host does not have $version"
    before_the_stop "$host" /var/lib/dpkg/info/assetmanagerd.list || fail "n$host was stopped before it had its package"
    runs_next_package "$host" assetmanagerd
  done
  before_the_stop 1 '/var/cache/assetmanagerd/classes-*.jsa' || fail "n1 was stopped before it had its class archive"
  on 1 "grep -qa '[.]jsa' /proc/$(property 1 assetmanagerd MainPID)/cmdline" || fail "n1 has started without the archive"
  [[ -z $newer || $(cli 1 cluster status -o json | grep -oF "\"$version\"" | wc -l) == 4 ]] || fail "not all nodes run $version"
  as_in_the_inventory
  play upgrade "${upgrade[@]}"
  unchanged upgrade
}

step_format_level() {
  step "format_level: the cluster uses what its program knows"
  if cli 1 cluster upgrade-check | grep 'all nodes know'; then
    echo "assetmanagerd_agent: {hosts: {dead: }}" >"$WORK/dead.yml"
    refused format_level "The agent of dead is not connected" -i "$WORK/dead.yml"
  fi
  play format_level
  cli 1 cluster upgrade | grep already || fail "the level was not raised"
  play format_level
  grep -q '^n1 .*changed=0 ' "$WORK/format_level.log" || fail "format_level changed something that was as it should be"
}

step_doctor() {
  step "doctor checks the services of each kind of host, and finds a unit that would stop with the node"
  for host in 1 2 5; do on "$host" assetmanagerd doctor || fail "doctor finds a problem on host $host"; done
  metald 3 Requires
  doctor 3 dependent-units | grep "'problem'.*metald.service.*Wants=" || fail "doctor does not find metald"
  metald 3 Wants
  doctor 3 dependent-units | grep "'ok'" || fail "doctor does not accept Wants="
}

step_agent_handover() {
  step "a client like metald, while its agent's new process needs 20 s, cannot start, and cannot reach the cluster"
  local playbook before paused=/srv/assetmanagerd/paused options=("${upgrade[@]}" --limit vm1)
  begin_metald

  # The JVM creates this file, and waits until it is gone.
  before=$(property 5 assetmanagerd-agent MainPID)
  play upgrade "${options[@]}" \
    -e "assetmanagerd_agent_java_options='-XX:TieredStopAtLevel=1 -XX:+UnlockDiagnosticVMOptions -XX:+PauseAtStartup -XX:PauseAtStartupFile=$paused'" &
  playbook=$!
  until on 5 test -e $paused; do
    kill -0 "$playbook" || fail "upgrade has started no new process"
    sleep 1
  done
  hurry_metald 5
  await has_vms 5 $(($(vms_of 5) + 44)) # at most two a second
  on 5 rm $paused
  wait "$playbook" || fail "upgrade has failed"
  await on 5 test ! -e "/proc/$before"

  before=$(property 5 assetmanagerd-agent MainPID)
  refused upgrade "cannot listen on" "${options[@]}" -e assetmanagerd_agent_peer_port=22
  refused upgrade "this node belongs to the cluster" "${options[@]}" -e assetmanagerd_cluster_id=another -e "assetmanagerd_authority_dir=$WORK/authority/prod"
  [[ $(on 5 pgrep --uid assetmanagerd-agent) == "$before" ]] || fail "the old process does not go on alone"
  play upgrade "${options[@]}"
  await on 5 test ! -e "/proc/$before"
  await has_vms 5 $(($(vms_of 5) + 50)) # longer than the watchdog waits
  end_metald
  [[ $(property 5 assetmanagerd-agent NRestarts) == 0 ]] || fail "systemd has restarted the agent"
  play upgrade "${options[@]}"
  grep -q '^vm1 .*changed=0 ' "$WORK/upgrade.log" || fail "upgrade changed something that was as it should be"
}
