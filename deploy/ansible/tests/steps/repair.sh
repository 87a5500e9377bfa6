# Steps of ../run: failures, and the removal.

step_watchdog() {
  step "a node that hangs is restarted by its watchdog, and the others go on"
  on 2 systemctl kill --signal=STOP assetmanagerd
  cli 1 asset get kernel
  restarted=
  for _ in $(seq 180); do
    restarted=$(on 2 systemctl show --property NRestarts,ActiveState assetmanagerd | sort | tr '\n' ' ')
    [[ $restarted == "ActiveState=active NRestarts=1 " ]] && break
    sleep 1
  done
  [[ $restarted == "ActiveState=active NRestarts=1 " ]] || fail "n2 hangs still: $restarted"
  as_in_the_inventory
}

step_replace_host() {
  step "replace_host: a host is lost, and a bare one takes its place"
  "$here/hosts" crash 3
  "$here/hosts" new 3
  await_ssh 3
  begin=$SECONDS
  play replace_host -e assetmanagerd_new_host=n3 "${upgrade[@]}"
  echo "replaced in $((SECONDS - begin)) s"
  as_in_the_inventory
  on 3 systemctl is-active assetmanagerd-proxy
}

step_restore() {
  step "restore: a majority is lost"
  play backup
  play backup -e assetmanagerd_backup_to="$WORK/backup.tar.gz"
  [[ $(stat --format %a "$WORK/backup.tar.gz") == 600 ]] || fail "others can read the backup"
  for host in 2 3; do "$here/hosts" crash "$host"; done
  for host in 2 3; do "$here/hosts" new "$host"; done
  for host in 2 3; do await_ssh "$host"; done
  begin=$SECONDS
  play restore -e assetmanagerd_restore_from="$WORK/backup.tar.gz" "${upgrade[@]}"
  echo "restored in $((SECONDS - begin)) s"
  as_in_the_inventory
  cli 2 asset get kernel
  on 1 grep GC_ENABLED=.false /etc/assetmanagerd/assetmanagerd.env || fail "the restored cluster collects garbage"
}

step_same_version() {
  step "upgrade: garbage collection is on again, and another package of the same version is installed"
  repack "$WORK/files/next.deb" repacked sh -c 'echo other >usr/share/assetmanagerd/other && md5sum usr/share/assetmanagerd/other >>DEBIAN/md5sums'
  play upgrade "${upgrade[@]}" -e assetmanagerd_package_file=files/repacked.deb
  for host in 1 2 3 4; do on "$host" test -e /usr/share/assetmanagerd/other || fail "n$host has skipped the package"; done
  [[ $(on 1 grep -c GC_ENABLED /etc/assetmanagerd/assetmanagerd.env || true) == 0 ]] || fail "garbage collection is still off"
  as_in_the_inventory
}

step_purge() {
  step "purge: program and settings go, what was stored stays"
  said=$(on 3 apt-get purge --yes assetmanagerd 2>&1) || fail "not purged: $said"
  grep "/var/lib/assetmanagerd is left" <<<"$said" || fail "does not say what is left: $said"
  on 3 'test -n "$(ls -A /var/lib/assetmanagerd)" -a ! -e /etc/assetmanagerd/assetmanagerd.env -a ! -e /usr/lib/assetmanagerd' || fail "purged too much, or too little"
  [[ $(on 3 systemctl is-active assetmanagerd || true) == inactive ]] || fail "n3 runs on"
  cli 1 asset get kernel
  on 5 apt-get purge --yes assetmanagerd >/dev/null
  [[ -z $(on 5 'ss --no-header --listening --tcp sport = :8093; pgrep java; ls -d /var/lib/assetmanagerd-agent 2>/dev/null') ]] || fail "the agent is left"
}
