# Steps of ../run: routine work on an upgraded cluster.

state_of() { # HOST: what a rejected playbook must leave as it is
  on "$1" 'dpkg-query --show assetmanagerd; systemctl show --property MainPID assetmanagerd assetmanagerd-agent
    find /etc/assetmanagerd /etc/systemd/system -type f | sort | xargs md5sum'
}

rejected() { # HOST PLAYBOOK WORDS OPTION...
  local before
  before=$(state_of "$1")
  refused "${@:2}"
  [[ $(state_of "$1") == "$before" ]] || fail "$2 has changed host $1 before it failed"
}

agent_metrics() { curl -fsS --noproxy '*' "http://$NET.1$1:9468/metrics"; } # HOST

step_preflight() {
  step "misspelled options, and a wrong store, id or directory are rejected before a new package is installed, also in a dry run"
  repack "$WORK/files/next.deb" later sed -i 's/^Version:.*/&+later/' DEBIAN/control
  local options=("${upgrade[@]}" -e assetmanagerd_package_file=files/later.deb)
  rejected 2 upgrade BACKUP_LOCATON "${options[@]}" --limit n2 --check -e '{"assetmanagerd_config": {"BACKUP_LOCATON": "file:///mnt/backups"}}'
  rejected 5 upgrade MAX_CACHE_SISE "${options[@]}" --limit vm1 -e '{"assetmanagerd_agent_config": {"MAX_CACHE_SISE": "1GiB"}}'
  echo 'all: {hosts: {vm1: {assetmanagerd_agent_config: {MAX_CACHE_SISE: 1GiB}}}}' >"$WORK/typo.yml"
  rejected 1 upgrade MAX_CACHE_SISE "${options[@]}" --limit n1,vm1 -i "$WORK/typo.yml"
  rejected 2 upgrade "cannot use its store" "${options[@]}" --limit n2 -e '{"assetmanagerd_config": {"LOCAL_STORAGE_PATH": "/srv/assetmanagerd/blobs"}}'
  rejected 2 upgrade "option 'UseG1GCC'" "${options[@]}" --limit n2 -e assetmanagerd_java_options=-XX:+UseG1GCC
  rejected 2 upgrade "NODE_ID would change" "${options[@]}" --limit n2 -e assetmanagerd_node_id=renamed
  rejected 2 upgrade "DATA_DIR would change" "${options[@]}" --limit n2 -e assetmanagerd_data_dir=/var/lib/mistyped
}

step_s3_keys() {
  step "site without the keys of its bucket changes nothing"
  local inventories=(bucket) server options=(-e "@$WORK/keys.yml")
  mkdir -p "$WORK/files/s3/assets"
  MINIO_ROOT_USER=test-key MINIO_ROOT_PASSWORD=test-secret MINIO_BROWSER=off MINIO_UPDATE=off \
    timeout 1800 minio server --quiet --address "$NET.254:9000" "$WORK/files/s3" >"$WORK/minio.log" 2>&1 &
  server=$!
  lone_node 4 bucket
  cat >"$WORK/keys.yml" <<END
assetmanagerd_s3_access_key_id: "{{ lookup('env', 'AWS_ACCESS_KEY_ID') }}"
assetmanagerd_s3_secret_access_key: "{{ lookup('env', 'AWS_SECRET_ACCESS_KEY') }}"
assetmanagerd_config: {STORAGE_BACKEND: s3, S3_BUCKET: assets, S3_REGION: us-east-1, S3_ENDPOINT: "http://$NET.254:9000", OTEL_ENABLED: false}
END
  AWS_ACCESS_KEY_ID=test-key AWS_SECRET_ACCESS_KEY=test-secret play site "${options[@]}"
  AWS_ACCESS_KEY_ID='' AWS_SECRET_ACCESS_KEY='' rejected 4 site "cannot use its store" "${options[@]}"
  AWS_ACCESS_KEY_ID=test-key AWS_SECRET_ACCESS_KEY=mistyped rejected 4 site "cannot use its store" "${options[@]}"
  ! grep mistyped "$WORK/site.log" || fail "site prints a key"
  sed -i 's|STORAGE_BACKEND: s3|BACKUP_LOCATION: "s3://backups", LOCAL_STORAGE_PATH: /mnt/vm-assets|' "$WORK/keys.yml"
  AWS_ACCESS_KEY_ID='' AWS_SECRET_ACCESS_KEY='' rejected 4 site "would lose its keys" "${options[@]}"
  kill "$server"
  bare_host 4
}

step_stale_inventory() {
  step "while the inventory names an older package, site still renews certificates, and upgrade stops"
  local before options=("${upgrade[@]}" -e assetmanagerd_package_file=files/older.deb --limit n2)
  repack "$WORK/files/next.deb" older sed -i 's/^Version:.*/Version: 0.0.1/' DEBIAN/control
  before=$(on 2 sha256sum /etc/assetmanagerd/tls/node.crt)
  play site "${options[@]}" -e assetmanagerd_certificate_days=367 -e assetmanagerd_renew_days=366
  [[ $(on 2 sha256sum /etc/assetmanagerd/tls/node.crt) != "$before" ]] || fail "site has renewed nothing"
  rejected 2 upgrade "The package is too old" "${options[@]}"
  rejected 2 upgrade "cannot read the cluster's format level" "${options[@]}" -e assetmanagerd_package_version=0.0.1
}

step_java_update() {
  step "after an update of Java, the agent formats disks, doctor reports it, and upgrade replaces the processes despite a dead host"
  local inventories=(dead three more) host
  echo "assetmanagerd_agent: {hosts: {dead: {ansible_host: $NET.15, ansible_port: 1}}}" >"$WORK/dead.yml"
  for host in 2 5; do
    on "$host" 'cd /usr/lib/jvm/temurin-25-jre && cp -p bin/java new && mv new bin/java && sed -i "s/25[.]0[.]/95.0./g" lib/jspawnhelper'
  done
  on_stdin 5 python3 <<'END' || fail "the agent cannot format a disk"
import json, ssl, urllib.request as http
body = {"assetIds": ["kernel"], "targetPath": "/srv/assetmanagerd/jails/java", "disks": [{"name": "data", "emptyBytes": 48 << 20}]}
url = "https://127.0.0.1:8093/asset.v1.AssetManagerService/PrepareAssets"
http.urlopen(http.Request(url, json.dumps(body).encode(), {"Content-Type": "application/json"}),
             context=ssl.create_default_context(cafile="/etc/assetmanagerd-agent/ca.crt"))
END
  on 5 rm -r /srv/assetmanagerd/jails/java
  doctor 5 running-java | grep "'warning'" || fail "doctor does not report the outdated Java"
  refused upgrade "dead was not reached" "${upgrade[@]}" --limit dead,n2,vm1
  for host in 2 5; do await on "$host" '! readlink $(pgrep java | sed "s|.*|/proc/&/exe|") | grep -q deleted'; done
}

step_changed_unit() {
  step "upgrade gives an agent the capabilities that its unit has gained"
  local file=/etc/systemd/system/assetmanagerd-agent.service.d/former.conf
  printf '[Service]\nAmbientCapabilities=~CAP_LEASE\n' |
    on_stdin 5 "cat >$file && systemctl daemon-reload && systemctl restart assetmanagerd-agent && rm $file && systemctl daemon-reload"
  agent_metrics 5 | grep 'shortcut="kept_disks"} 0' || fail "no metric shows that CAP_LEASE is missing"
  doctor 5 kept-disks | grep "'warning'" || fail "doctor does not miss CAP_LEASE"
  play upgrade "${upgrade[@]}" --limit vm1
  agent_metrics 5 | grep 'shortcut="kept_disks"} 1' || fail "the agent still lacks CAP_LEASE"
}

step_expiry_metrics() {
  step "Prometheus can scrape when the authority and the clients' certificates expire"
  cli 1 asset get kernel --endpoint "$NET.11:8083"
  for kind in authority client; do
    curl -fsS --noproxy '*' "http://$NET.11:9467/metrics" | grep "^assetmanager_credential_expiry.*kind=\"$kind\"" || fail "no metric for the $kind"
  done
}

step_dead_node() {
  step "backup skips a first node that is down"
  local inventories=(three more dead)
  echo "assetmanagerd: {hosts: {n1: {ansible_port: 1}}}" >"$WORK/dead.yml"
  on 1 systemctl stop assetmanagerd
  play backup -e assetmanagerd_backup_to="$WORK/files/skipped.tar.gz"
  [[ -s $WORK/files/skipped.tar.gz ]] || fail "there is no backup"
  grep -q "n1 was not reached" "$WORK/backup.log" || fail "backup does not name the node"
  refused backup "n1 was not reached" --limit n1
  on 1 systemctl start assetmanagerd
}

hang() { # DIRECTORY on host 1: gets a FUSE mount whose server never answers
  on 1 systemd-run --unit "hang-${1##*/}" "bash -c 'exec 3<>/dev/fuse; mount -i -t fuse -o fd=3,rootmode=40000,user_id=0,group_id=0,allow_other hang $1; sleep infinity'"
  await on 1 "grep -q '^hang $1 ' /proc/mounts"
  ! on 1 timeout --signal KILL 1 stat "$1" || fail "$1 does not hang"
}

step_hanging_share() {
  step "the agent beside a node restarts and serves its cache while their share hangs"
  local agent=(--endpoint 127.0.0.1:8093 --tls-ca /etc/unkey/assetmanagerd/ca.crt)
  await on 1 assetmanagerd asset prepare kernel --target /srv/assetmanagerd/jails/before-hang "${agent[@]}"
  # The sample options suggest this place, beside the agent's own directories.
  hang /srv/assetmanagerd/blobs
  on 1 'mount --mkdir --types tmpfs other /srv/assetmanagerd/other && echo seen >/srv/assetmanagerd/other/file'
  play site "${upgrade[@]}" --limit n1 --tags untagged
  hang /mnt/vm-assets
  on 1 timeout 120 systemctl restart assetmanagerd-agent || fail "the agent does not start"
  await on 1 assetmanagerd asset prepare kernel --target /srv/assetmanagerd/jails/during-hang --shared vmlinux "${agent[@]}"
  on 1 'test "$(stat --format %h /srv/assetmanagerd/jails/during-hang/vmlinux)" -gt 1' || fail "the shared file is no link"
  agent_sees 1 /srv/assetmanagerd/other/file || fail "the agent has lost another mount"
  on 1 "timeout 60 systemd-run --wait -p ProtectSystem=strict -p 'ReadWritePaths=$(property 1 assetmanagerd ReadWritePaths)' true" ||
    fail "systemd would not start the node"
  on 1 'systemctl stop hang-{blobs,vm-assets} && umount --lazy /mnt/vm-assets /srv/assetmanagerd/{blobs,other} && rm -r /srv/assetmanagerd/jails/*-hang'
}

step_reloads() {
  step "no call of metald fails during ${RELOADS:=20} reloads of its agent"
  begin_metald
  hurry_metald 5
  for _ in $(seq "$RELOADS"); do on 5 systemctl reload assetmanagerd-agent; done
  end_metald
}

step_reboot() {
  step "a host with a node and an agent reboots"
  on 1 systemctl poweroff --no-block || true
  "$here/hosts" reboot 1 true
  await_ssh 1
  await is_ready 1
  await on 1 assetmanagerd asset get kernel --endpoint 127.0.0.1:8093 --tls-ca /etc/unkey/assetmanagerd/ca.crt
}

step_five_nodes() {
  step "the cluster grows to five nodes, and takes writes without two of them"
  local inventories=(three five) host
  echo "assetmanagerd: {hosts: {n4: {ansible_host: $NET.14}, n5: {ansible_host: $NET.15}}}" >"$WORK/five.yml"
  for host in 4 5; do bare_host "$host"; done
  ! cli 1 cluster members -o json | grep '"n4"' || cli 1 cluster remove n4
  play site "${upgrade[@]}" --limit n4,n5
  for host in 2 3; do on "$host" systemctl stop assetmanagerd; done
  cli 1 asset upload /etc/os-release --type disk-image --id among-five --timeout 2m
  for host in 2 3; do on "$host" systemctl start assetmanagerd; done
}
