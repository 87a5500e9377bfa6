# Steps of ../run: host 6, which needs no other.

xfs() { # VARIABLE=VALUE...
  on_stdin 6 DIRECTORY=/mnt/fast DEVICE= FILE=/root/disk SIZE= DRY=False "$@" bash <"$here/../roles/assetmanagerd/files/xfs" 2>&1
}

no_xfs() { # WORDS VARIABLE=VALUE...
  local said
  said=$(xfs "${@:2}") && fail "XFS was made with ${*:2}"
  grep -F "$1" <<<"$said" || fail "does not say \"$1\": $said"
}

step_xfs() {
  step "XFS on an empty device, and on nothing that has data"
  local device
  device=$(on 6 'truncate --size 320M /root/disk && losetup --find --show /root/disk')
  # The device is the machine's, and would outlive the host. Now it goes with its last user.
  exec 8<"$device"
  losetup --detach "$device"
  on 6 "printf x | dd of=$device bs=1M seek=200 conv=fsync status=none"
  no_xfs "has data" "DEVICE=$device"
  no_xfs "exists, and is no XFS" SIZE=1G
  no_xfs "must be like 200G" SIZE=200
  no_xfs "is no block device" DEVICE=/root/disk
  on 6 "dd if=/dev/zero of=$device bs=1M seek=200 count=1 conv=fsync status=none"
  no_xfs "would hide /root/" "DEVICE=$device" DIRECTORY=/root
  no_xfs "would hide /mnt/" "DEVICE=$device" DIRECTORY=/mnt
  xfs "DEVICE=$device"
  [[ -z $(xfs "DEVICE=$device") ]] || fail "a second run changes something"
  on 6 'echo kept >/mnt/fast/a && cp --reflink=always /mnt/fast/{a,b} && umount /mnt/fast'
  xfs "DEVICE=$device"
  on 6 'grep kept /mnt/fast/b && umount /mnt/fast && sed -i /fast/d /etc/fstab && rm /root/disk' || fail "it was formatted again"
  exec 8<&-
}

alone=(-e assetmanagerd_package_file=files/next.deb -e assetmanagerd_xfs_size=4G)

step_one_machine() {
  step "one machine with node and agent, on XFS in a file, that lets snapshots be published"
  local inventories=(one)
  inventory ../inventories/one.yml one
  play site "${alone[@]}" -e assetmanagerd_allow_snapshots=true -e '{"assetmanagerd_access_policy": ["anonymous=producer"]}'
  grep -q 'An asset was prepared through this agent' "$WORK/site.log" || fail "the agent was not tried"
  on 6 'findmnt --types xfs /srv/assetmanagerd && findmnt --fstab /srv/assetmanagerd' || fail "there is no XFS"
  ! agent_sees 6 /var/lib/assetmanagerd-files.xfs || fail "the agent can read the node's blobs"
  on 6 'cd /etc/assetmanagerd && grep =host+snapshotter assetmanagerd.env && grep "anonymous=consumer,.*clients.*=consumer+snapshotter" agent.env' || fail "a role is wrong"
  on 6 assetmanagerd doctor || fail "doctor finds a problem"
}

with_token() { on 6 assetmanagerd "$@" --endpoint localhost:8083 --tls-ca /etc/assetmanagerd/tls/ca.crt --token-file /tmp/web-ci.token; }

token_is_revoked() { grep -q 'the token is unknown' <<<"$(with_token asset list 2>&1)"; }

step_tokens() {
  step "a scoped token is issued, stays the same, and is revoked"
  local inventories=(one) file
  local tokens=(-e '{"assetmanagerd_tokens": {"web-ci": {"roles": ["producer"], "labels": {"team": "web"}, "channels": ["web/*"]}}}')
  play upgrade "${alone[@]}" -e assetmanagerd_allow_snapshots=true "${tokens[@]}" --limit assetmanagerd
  file=$(echo "$WORK"/authority/*/tokens/web-ci.token)
  on 6 "echo $(<"$file") >/tmp/web-ci.token && head -c 9999 /dev/urandom >/tmp/web"
  with_token asset upload /tmp/web --type rootfs --id web --channel web/stable || fail "the token does not work"
  ! with_token channel move api/stable web || fail "the token has no scope"
  play tokens "${tokens[@]}"
  grep -q 'changed=0' "$WORK/tokens.log" || fail "the token has changed"
  refused tokens "may have labels" -e '{"assetmanagerd_tokens": {"web-ci": {"roles": ["producer"], "label": {"team": "web"}}}}'
  play tokens
  await token_is_revoked
  [[ ! -e $file ]] || fail "the revoked token is kept"
}

confined=(-e assetmanagerd_allow_snapshots=true -e assetmanagerd_agent_orchestrator_group=orchestrator
  -e '{"assetmanagerd_config": {"LOCAL_STORAGE_PATH": "/srv/assetmanagerd/blobs", "CONFINE_VMS": true}, "assetmanagerd_extra_packages": ["busybox-static"]}')

step_shutdown() {
  step "that machine pauses a VM as it powers off, loses all but its store, and gets the VM back"
  local inventories=(one) jail=/srv/assetmanagerd/jails/web keys=/etc/unkey/assetmanagerd sum
  local agent="--endpoint 127.0.0.1:8093 --tls-ca $keys/ca.crt"
  local orchestrator="$agent --tls-cert $keys/orchestrator.crt --tls-key $keys/orchestrator.key"
  doctor 6 vm-access | grep "'warning'.*VMs of all hosts" || fail "doctor does not name the risk"
  play site "${alone[@]}" "${confined[@]}" --skip-tags trial
  play upgrade "${alone[@]}" "${confined[@]}"
  grep -q "no backups are made" "$WORK/site.log" || fail "site does not say that backups are off"
  doctor 6 vm-access | grep "'ok'" || fail "doctor still finds a risk"
  on 6 "test -x /bin/busybox && [ \$(stat -c %G:%a $keys/orchestrator.key) = orchestrator:640 ]" || fail "a package or the key is wrong"
  on 6 'mkdir -p /root/app && echo kernel >/root/app/vmlinux && assetmanagerd set upload /root/app --shared vmlinux --empty disk=16MiB --id app'
  on 6 assetmanagerd vm create web --from app --host solo-agent
  on 6 "! HOME=/nowhere assetmanagerd vm prepare web --target $jail $agent" || fail "every user gets the VM"
  on 6 "assetmanagerd vm prepare web --target $jail $orchestrator"
  sum=$(on 6 "head -c 200M /dev/urandom | tee $jail/memory | sha256sum")
  on_stdin 6 'cat >/etc/systemd/system/orchestrator.service && systemctl start orchestrator' <<END
[Unit]
Wants=assetmanagerd-agent.socket
After=assetmanagerd-agent.socket
[Service]
ExecStart=sleep infinity
# Longer than systemd waits for the agent by itself.
ExecStop=sleep 20
ExecStop=assetmanagerd vm save web memory --assume-consistent --release --no-wait $orchestrator
END
  on 6 systemctl poweroff --no-block || true
  "$here/hosts" reboot 6 find "$WORK"/host6/root/var/lib/assetmanagerd{,-agent} "$WORK"/host6/root/etc/systemd/system/*.wants/assetmanagerd* \
    -not -type d -delete
  await_ssh 6
  on 6 'rm -r /srv/assetmanagerd/{jails,agent-cache,cache}/* /var/lib/assetmanagerd/*'

  refused site "run the playbook assetmanagerd.cluster.restore" "${alone[@]}" "${confined[@]}"
  play restore "${alone[@]}" "${confined[@]}" -e assetmanagerd_restore_without_backup=true
  on 6 "assetmanagerd vm prepare web --target $jail $orchestrator"
  [[ $(on 6 "sha256sum <$jail/memory") == "$sum" ]] || fail "the VM has another memory"
  on 6 "assetmanagerd vm delete web --force --erase && rm -r $jail"
}

step_store_move() {
  step "that machine moves its store to a share, and root needs no options for it"
  local inventories=(one)
  on 6 'assetmanagerd asset upload /etc/os-release --type disk-image --id moved'
  play upgrade "${alone[@]}" -e '{"assetmanagerd_next_store": {"STORAGE_BACKEND": "local", "LOCAL_STORAGE_PATH": "/mnt/vm-assets/first"}}'
  refused upgrade BACKUP_LOCATON "${alone[@]}" -e '{"assetmanagerd_config": {"BACKUP_LOCATON": "file:///mnt/backups"}}'
  on 6 grep /mnt/vm-assets/first /etc/systemd/system/assetmanagerd.service.d/paths.conf || fail "refused options have changed the service"
  on 6 assetmanagerd store move
  ! agent_sees 6 /etc/assetmanagerd/secrets/next-store.env || fail "the agent can read the keys of the next store"
  sed -i 's|/srv/assetmanagerd/blobs|/mnt/vm-assets/first|' "$WORK/one.yml"
  on 6 "sed -i 's/endpoint: .*/endpoint: 127.0.0.1:1/' /root/.config/assetmanagerd/contexts.yaml"
  on 6 'echo UNKEY_ASSETMANAGERD_S3_SECRET_ACCESS_KEY=misplaced-key >>/etc/assetmanagerd/assetmanagerd.env'
  play upgrade "${alone[@]}" -e '{"assetmanagerd_next_store": null}' --diff
  ! grep misplaced-key "$WORK/upgrade.log" || fail "the diff shows a key"
  on 6 assetmanagerd store status || fail "root's context keeps its former nodes"
  on 6 'rm -r /srv/assetmanagerd/blobs && test ! -e /etc/assetmanagerd/secrets/next-store.env' || fail "the keys are left"
  on 6 assetmanagerd asset prepare moved --target /srv/assetmanagerd/jails/vm-1 --endpoint 127.0.0.1:8093 --tls-ca /etc/unkey/assetmanagerd/ca.crt
  on 6 'cmp /etc/os-release /srv/assetmanagerd/jails/vm-1/*'
}

step_crash_loop() {
  step "upgrade fails while the node exits again and again"
  local inventories=(one)
  on 6 'cd /var/lib/assetmanagerd && cp node.json /root && echo junk >node.json && systemctl kill --signal=KILL assetmanagerd'
  refused upgrade "node.json is damaged" "${alone[@]}"
  on 6 'cat /root/node.json >/var/lib/assetmanagerd/node.json && systemctl reset-failed assetmanagerd && systemctl start assetmanagerd'
}

step_own_certificates() {
  step "upgrade gives that machine the operator's own certificates, and site checks the agent's"
  local inventories=(one own)
  cat >"$WORK/own.yml" <<END
all:
  vars:
    assetmanagerd_tls_mode: file
    assetmanagerd_tls_peer_names: ["*.nodes.example"]
    assetmanagerd_agent_config: {ALLOW_ANONYMOUS: true}
    assetmanagerd_access_policy: ["*.agents.example=host", "anonymous=consumer", "*.people.example=operator"]
END
  "$here/certificates" "$WORK/tls" "solo=$NET.16" "agent:solo-agent=$NET.16"
  play upgrade "${alone[@]}"
  LOOPBACK=DNS:localhost "$here/certificates" "$WORK/tls" "solo=$NET.16" "agent:solo-agent=$NET.16"
  play rotate_certs
  on 6 cat /etc/assetmanagerd-agent/agent.crt | cmp - "$WORK/tls/solo-agent.crt" || fail "the agent has its former certificate"
  play site --tags trial
  for words in 'An asset was prepared' 'lacks IP:127.0.0.1' https://localhost:8093; do
    grep -qF "$words" "$WORK/site.log" || fail "site does not say: $words"
  done
  LOOPBACK=DNS:other.example "$here/certificates" "$WORK/tls" "agent:solo-agent=$NET.16"
  on_stdin 6 'cat >/etc/assetmanagerd-agent/agent.crt' <"$WORK/tls/solo-agent.crt"
  refused site "must have the alternative name IP:127.0.0.1" --tags trial
}

step_grow() {
  step "that machine's cluster grows to three nodes"
  local inventories=(one own grown) host
  echo "assetmanagerd: {hosts: {n2: {ansible_host: $NET.12}, n3: {ansible_host: $NET.13}}}" >"$WORK/grown.yml"
  "$here/certificates" "$WORK/tls" "solo=$NET.16" "n2=$NET.12" "n3=$NET.13" "agent:solo-agent=$NET.16"
  play site "${alone[@]}" -e assetmanagerd_xfs_size= -e '{"assetmanagerd_config": {"LOCAL_STORAGE_PATH": "/mnt/vm-assets/first"}}' --skip-tags trial
  on 6 systemctl restart assetmanagerd
  "$here/hosts" crash 6
  cli 2 asset download moved --to /root/moved --timeout 2m
  for host in 2 3; do "$here/hosts" crash "$host" && "$here/hosts" new "$host" && await_ssh "$host"; done
  rm -r "$WORK/blobs/first"
}
