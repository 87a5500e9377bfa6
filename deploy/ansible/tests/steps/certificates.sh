# Steps of ../run: managed certificates.

fingerprints() {
  on 1 sha256sum /etc/assetmanagerd/{tls/node,operator/operator}.{crt,key} /etc/assetmanagerd-agent/agent.crt /etc/unkey/assetmanagerd/client.crt
  sha256sum "$WORK/authority/prod/operator.crt"
}

renews() { # PLAYBOOK OPTION...
  local before started
  before=$(fingerprints)
  started=$(property 1 'assetmanagerd assetmanagerd-agent' MainPID)
  play "$@"
  ! grep -xF "$before" <<<"$(fingerprints)" || fail "$1 has left a former certificate"
  [[ $(property 1 'assetmanagerd assetmanagerd-agent' MainPID) == "$started" ]] || fail "n1 was restarted"
}

step_renewal() {
  step "site renews what expires soon, and makes no second authority"
  renews site "${upgrade[@]}" --limit n1 -e assetmanagerd_certificate_days=1200
  refused rotate_certs "would split the cluster" --limit n1 -e "assetmanagerd_authority_dir=$WORK/authority/lost"
  [[ ! -e $WORK/authority/lost ]] || fail "there is a second authority"
}

step_rotate_certs() {
  step "rotate_certs: new keys and certificates without a restart"
  local proxy
  proxy=$(on 2 sha256sum /etc/assetmanagerd-proxy/proxy.pem)
  renews rotate_certs --limit n1,n2
  [[ $(on 2 sha256sum /etc/assetmanagerd-proxy/proxy.pem) != "$proxy" ]] || fail "the proxy has its former certificate"
  asset_through_proxy get kernel
}
