# Steps of ../run with QUICK: the rollout that every commit must survive.

step_quick_hosts() {
  HOSTS=5 step_hosts
  sed -i '/^    n1:$/d' "$WORK/three.yml"
  # The class archives of nodes and agents take more CPU than they save in so few starts.
  for host in 1 2 3 5; do on "$host" touch /etc/only-client-classes; done
}

step_quick_site() {
  step "site: from bare hosts to three nodes and an agent"
  play site --skip-tags trial
  on 1 'head -c 100000 /dev/urandom >/tmp/kernel && head -c 300000 /dev/urandom >/tmp/rootfs'
  cli 1 asset upload /tmp/kernel --type kernel --id kernel --timeout 2m
  cli 1 asset upload /tmp/rootfs --type rootfs --id rootfs --label docker_image=example --timeout 2m
}

agent_is_listed() { cli 1 host list | grep vm1; }

step_quick_upgrade() {
  step "upgrade and format_level, while a client that never retries starts VMs"
  # The CPUWeight= of the agent's unit does not count outside its test host.
  "$here/hosts" weigh 5 10
  begin_metald
  play upgrade "${upgrade[@]}" --limit assetmanagerd
  await agent_is_listed
  # Not every release has a new level.
  if cli 1 cluster upgrade-check | grep 'all nodes know'; then refused format_level "(vm1)"; fi
  upgrade_under_metald 5 --limit assetmanagerd_agent
  play format_level
  end_metald
  for host in 1 2 3; do runs_next_package "$host" assetmanagerd; done
  runs_next_package 5 assetmanagerd-agent
}
