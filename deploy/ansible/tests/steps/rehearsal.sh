# Steps of ../run: a restore beside a live cluster. Needs only hosts 1 and 2, and leaves them bare.

lone_node() { # HOST INVENTORY: a cluster of one node, on the shared store
  cat >"$WORK/$2.yml" <<END
assetmanagerd:
  hosts:
    n$1: {ansible_host: $NET.1$1}
all:
  vars:
    assetmanagerd_cluster_id: rehearsed
    assetmanagerd_package_file: files/next.deb
    assetmanagerd_tls_mode: managed
END
}

step_rehearsal() {
  step "restore: it leaves the store to a live cluster on other hosts, and takes it when that cluster is gone"
  local inventories=(production) from=(-e assetmanagerd_restore_from="$WORK/files/production.tar.gz") host
  lone_node 1 production
  lone_node 2 rehearsal
  play site
  on 1 'mkdir /root/app && echo kernel >/root/app/vmlinux && assetmanagerd set upload /root/app --shared vmlinux --empty disk=16MiB --id app'
  play backup -e assetmanagerd_backup_to="$WORK/files/production.tar.gz"
  rejected 1 restore "whether the cluster still lives" "${from[@]}"

  inventories=(rehearsal)
  refused restore "Another cluster still uses this store" "${from[@]}"
  [[ $(property 2 assetmanagerd ActiveState) == inactive ]] || fail "the restored node still runs"
  on 1 assetmanagerd vm create later --from app || fail "the live cluster has lost its store"

  "$here/hosts" crash 1
  play restore "${from[@]}"
  grep -q "the cluster owns the store" "$WORK/restore.log" || fail "restore has not recovered the VMs"
  on 2 assetmanagerd vm get later

  "$here/hosts" crash 2
  find "$WORK"/{blobs,backups} -mindepth 1 -delete
  for host in 1 2; do "$here/hosts" new "$host"; done
  for host in 1 2; do await_ssh "$host"; done
}
