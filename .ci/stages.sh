# shellcheck shell=bash disable=SC2154 # run sets chosen, seed, short and work, and tools.sh sets tools
# The stages of .ci/run. Each can run alone.

last_release=7e2ab477
other_s3_servers=(garage versitygw seaweedfs rclone)

# Builds everything with the packages, once in a run. New jars would need new class archives.
build() {
  [[ -e $work/built ]] || mvn -B -ntp -q package -Pfull -DskipTests
  touch "$work/built"
}

# Runs tests of any tag. Options that select them follow the module.
tests_of() { # MODULE OPTION...
  mvn -B -ntp package -am -DexcludedGroups= -Dsurefire.failIfNoSpecifiedTests=false -pl "$@"
}

copy_sources() { # DIRECTORY
  mkdir -p "$1"
  git ls-files -z --cached --others --exclude-standard | tar -c --null --ignore-failed-read -T - | tar -x -C "$1"
}

# A run that includes "coverage" measures these stages, instead of repeating them.
measure_coverage_of() { # STAGE
  is_chosen coverage || return 0
  use_jacoco
  touch "$work/measured-$1"
}

stage_tools() {
  check_machine
  mkdir -p "$tools/bin"
  install_packages
  touch "$work/packages"
}

# With "nice", the kernel would count a core as busy, and queue the threads of tests on the other one.
use_only_idle_cores() { chrt --idle --pid 0 $BASHPID; }

# Uses the time in which earlier stages wait. If this fails, the stage that needs the tool tries again and reports it.
fetch_tools_early() {
  use_only_idle_cores
  ! is_chosen slow || use_packaged_release $last_release
  until [[ -e $work/packages ]]; do sleep 1; done
  ! is_chosen slow || use_tools_of_slow_tests
  ! is_chosen operations || use_s3 "${other_s3_servers[@]}"
  ! is_chosen rollout || use_test_hosts
  ! is_chosen conformance || use_conformance_suite
}

stage_quick() {
  # The launcher loads every jar there, so a build must remove the libraries of an earlier one.
  local stale=app/target/program/lib/gson-0.1.jar
  install -D /dev/null $stale
  rm -rf {*,*/*}/target/surefire-reports # old ones would hide that a test is left out
  measure_coverage_of quick
  mvn -B -ntp verify
  touch "$work/jars"
  cp -r proto/target/classes "$work/proto.new" && mv -T "$work"/proto{.new,} # saves lint a minute
  [[ ! -e $stale ]] || { echo "the build has kept $stale"; return 1; }
}

# Reports what the quick and slow tests run inside their own JVMs.
stage_coverage() {
  local module options=()
  [[ -e $work/measured-quick ]] || stage_quick
  [[ -e $work/measured-slow ]] || stage_slow
  for module in raft-statemachine storage lib/{runtime,rpc,client,daemon,host} cli agent api-server app; do
    options+=(--classfiles "$module/target/classes" --sourcefiles "$module/src/main/java")
  done
  java -jar "$tools/jacoco/org.jacoco.cli-nodeps.jar" report "$work/jacoco.exec" "${options[@]}" --quiet \
    --html target/coverage --csv "$work/coverage.csv"
  echo ' lines  branches  package'
  awk -F, 'function add(to) { hit[to] += $9; lines[to] += $8 + $9; taken[to] += $7; branches[to] += $6 + $7 }
    NR > 1 { add($2); add("total") }
    END { for (p in lines) if (branches[p]) printf "%5.0f%% %8.0f%%  %s\n", 100 * hit[p] / lines[p], 100 * taken[p] / branches[p], p }' \
    "$work/coverage.csv" | sort -b -k3
}

stage_lint() {
  use_only_idle_cores
  deploy/prometheus/check
  deploy/grafana/check
  deploy/ansible/check
  shellcheck -x assetmanagerd deploy/launcher/archives.sh .ci/* proto/generate-* cluster-tests/clients/{run-examples.sh,vmm} cluster-tests/pull/{fetch-debian,fetch-newest-qemu,fetch-postgres,firecracker-stand-in/firecracker,make-programs,make-web-image,postgres-life} \
    lib/host/src/main/resources/dev/assetmanagerd/rootfs/init.sh deploy/package/src/root/usr/lib/assetmanagerd/before-stop \
    docs/examples/{upload-debian-kernel,qemu-vm,firecracker-tour,firecracker-vm,start-agents} deploy/container/check deploy/site/build deploy/release \
    cluster-tests/nfs/{run,client.sh,nodes.sh} cluster-tests/fixtures/{common,make-recoveries}.sh
  flake8 --max-line-length 120 cluster-tests/nfs test-support/with-filter deploy/ansible/tests/sitecustomize.py docs/examples proto/openapi deploy/ansible/{roles,plugins} deploy/site/*.py
  diff /dev/null <(git grep -nE '^ *@Disabled\b' -- '*.java') # a disabled test would not fail as a skipped one does
  gofmt -d cluster-tests/pull/{probe,self-check} docs/examples/go | diff /dev/null -
  CGO_ENABLED=0 go vet cluster-tests/pull/probe/main.go
  CGO_ENABLED=0 go vet cluster-tests/pull/self-check/main.go
  cluster-tests/console/check
  proto/generate-reference --check
  proto/generate-openapi --check
  deploy/site/build
  # Maven would not compile again what other stages have built.
  copy_sources "$work/lint"
  mkdir -p "$work/lint/proto/target"
  [[ ! -e $work/proto ]] || cp -r "$work/proto" "$work/lint/proto/target/classes"
  cd "$work/lint" || return
  [[ -e proto/target/classes ]] || { mvn -B -ntp -q compile -pl proto && rm -r proto/target/{maven-status,generated-sources}; }
  mvn -B -ntp -q spotless:check
  maven_with_error_prone -B -ntp -Plint -Dproto.compiled -Dspotless.check.skip -T1 test-compile
}

# Maven loads Error Prone again for each compilation, and so the JVM compiles it again. On the class path of the JVM, it is
# loaded once, which saves a third of the time. The mvn script has no option for that.
maven_with_error_prone() { # OPTION...
  local log=$work/error-prone.log jars home
  mvn -B -ntp -X -Plint -Dspotless.check.skip compile -pl lib/runtime >"$log" || { grep ERROR "$log"; return 1; }
  jars=$(grep -oP -m 1 -- '-processorpath \K\S+' "$log")
  home=$(grep -oP -m 1 'Maven home: \K.*' "$log")
  "${JAVA_HOME:+$JAVA_HOME/bin/}java" @.mvn/jvm.config -cp "$home/boot/*:$jars" -Dclassworlds.conf="$home/bin/m2.conf" \
    -Dmaven.home="$home" -Dmaven.multiModuleProjectDirectory="$PWD" org.codehaus.plexus.classworlds.launcher.Launcher "$@"
}

is_chosen() { [[ " $chosen " == *" $1 "* ]]; }

use_tools_of_slow_tests() {
  use_s3 minio
  use_guests
  ! is_chosen clients || use_postgres
}

# Includes the tests that are tagged with a chosen short stage, because they share clusters and JVMs with the others.
stage_slow() {
  local name excluded=faults options=()
  # The program's jar is written in every build, after which Maven would compile the cluster tests again.
  [[ ! -e $work/jars ]] || options=(-Dmaven.compiler.useIncrementalCompilation=false)
  for name in "${short[@]}"; do is_chosen "$name" || excluded+=" | $name"; done
  use_packaged_release $last_release
  measure_coverage_of slow
  use_tools_of_slow_tests
  ASSETMANAGERD_TEST_S3MOCK_DIR=$work/s3mock mvn -B -ntp verify -Pfull -Dgroups=slow -DexcludedGroups="$excluded" "${options[@]}"
  rm -rf "$work/s3mock" # stops the server that the JVMs have shared
  touch "$work/built"
  [[ ! -e $work/jars ]] || check_that_no_test_is_left_out
}

# After quick and slow, a test class has a report unless it belongs to another stage.
check_that_no_test_is_left_out() {
  local file class status=0 others="${short[*]} faults"
  for file in $(git grep -LE "^@(Tag\(\"(${others// /|})\"|EnabledIf)" -- '*/src/test/java/*Test.java'); do
    class=${file#*/src/test/java/}
    class=${class%.java}
    compgen -G "${file%%/src/test/*}/target/surefire-reports/TEST-${class//\//.}*.xml" >/dev/null ||
      { echo "no stage runs $file"; status=1; }
  done
  return $status
}

stage_package() {
  build
  deploy/package/check
}

chaos() {
  build
  use_s3 minio
  cluster-tests/chaos --require-all --at-once 2 "$@" | tee "$work/chaos.log"
}

stage_chaos() { chaos ci --faults 2 --seed "$seed" --second-try; }

stage_faults() {
  tests_of cluster-tests -Dgroups=faults -Dscale=true
  chaos bugs
  chaos all --faults 2 --seed "$seed" --second-try
}

stage_conformance() {
  [[ -e $work/jars ]] || build
  use_conformance_suite
  cluster-tests/conformance/run.sh
}

tagged_tests() { # TAGS
  ! is_chosen slow || return 0
  use_tools_of_slow_tests
  # Without the pattern, every other module would start JVMs only to look for the tag.
  tests_of cluster-tests -Dgroups="$1" -Dtest='**/clustertests/**/*Test,DevCommandTest,S3ProxyTest,FuzzingTest'
}

stage_failures() { tagged_tests failures; }

stage_operations() {
  tagged_tests operations
  use_s3 "${other_s3_servers[@]}"
  tests_of app -Dhistories.count=1000 -Dtest='Real*Server*Test,RepairInObjectStoreTest,RandomHistoriesTest,ReplicasAgreeTest'
}

stage_clients() {
  build
  cluster-tests/clients/run-against-dev.sh
  tagged_tests 'clients | guests'
  deploy/site/build --check
}

# The parts are independent and long, so one failure does not stop the others.
stage_compatibility() {
  local part broken=()
  for part in tests_without_root containers; do
    echo "--- $part (minute $((SECONDS / 60)))"
    $part & # "set -e" would have no effect before "||"
    wait $! || broken+=("$part")
  done
  [[ ${#broken[@]} == 0 ]] || { printf 'FAILED: %s\n' "${broken[@]}"; return 1; }
}

# Some tests check what only other users than root are refused.
tests_without_root() {
  build
  copy_sources "$work/home/source"
  cp -r ~/.m2 "$work/home/"
  chown -R nobody "$work/home"
  chmod o+x "$work"
  setpriv --reuid=nobody --regid=nogroup --clear-groups \
    env -C "$work/home/source" -u CI_SEED -u ASSETMANAGERD_TEST_STRICT -u ASSETMANAGERD_TEST_TIMES HOME="$work/home" \
    MAVEN_OPTS="${MAVEN_OPTS:-} -Duser.home=$work/home" mvn -B -ntp verify
}

stage_nfs() {
  build
  cluster-tests/nfs/run
}

containers() {
  apt_install podman buildah runc podman-compose netavark aardvark-dns iptables
  use_s3 versitygw
  use_guests
  build
  BASE_TAR=$tools/container-base-$(git hash-object deploy/container/Containerfile).tar deploy/container/check
}

playbooks() {
  build
  use_packaged_release $last_release
  use_test_hosts
  deploy/ansible/tests/run {"$ASSETMANAGERD_TEST_OLD_TREE",.}/deploy/package/target/assetmanagerd_*_all.deb
}

# Uses Debian's Ansible, the oldest that the collection supports.
stage_rollout() { STEPS='' QUICK=1 playbooks; }

stage_ansible() {
  once ansible-core micromamba create -q -y -p "$tools/ansible-core/conda" -c conda-forge python=3.15 pip
  "$tools/ansible-core/conda/bin/python" -m pip install -q --upgrade ansible-core
  use_s3 minio
  PATH=$tools/ansible-core/conda/bin:$PATH playbooks
}
