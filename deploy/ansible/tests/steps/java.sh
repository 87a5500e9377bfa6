# Steps of ../run with QUICK: hosts that cannot get the Java that a package needs.

software() {
  for host in 1 2 3 5; do on "$host" 'dpkg-query --show | cksum; ls /etc; pgrep java || true'; done
}

stops_for_java() { # PLAYBOOK OPTION...
  local before
  before=$(software)
  refused "$1" "Add a source of Java 25" "${@:2}"
  [[ $(software) == "$before" ]] || fail "$1 has changed a host before it stopped"
}

step_site_without_java() {
  step "site changes no host while one cannot get Java 25"
  on 5 mv /etc/apt/sources.list.d/java.list /root/
  stops_for_java site
  # The playbook fetches the list of packages itself.
  on 5 mv /root/java.list /etc/apt/sources.list.d/
}

step_upgrade_without_java() {
  step "upgrade changes no host that cannot get the next package's Java"
  repack "$WORK/files/next.deb" future sed -i 's/^Pre-Depends:.*/Pre-Depends: java99-runtime-headless/' DEBIAN/control
  stops_for_java upgrade "${upgrade[@]}" -e assetmanagerd_package_file=files/future.deb
}
