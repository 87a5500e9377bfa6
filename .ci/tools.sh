# shellcheck shell=bash
# Installs what the stages need. Each function keeps what an earlier run has installed.

tools=${CI_TOOLS:-${XDG_CACHE_HOME:-$HOME/.cache}/assetmanagerd-tests}
export PATH=$tools/bin:$PATH DEBIAN_FRONTEND=noninteractive
# Go's compiler and the Go programs of tests then spend less time collecting garbage.
export GOGC=400
# Nobody debugs these programs, and without cgo they share one build of the standard library.
GOFLAGS="$(go env GOFLAGS || true) -gcflags=all=-dwarf=false -ldflags=-w"
export GOFLAGS CGO_ENABLED=0

apt_install() { apt-get install -y -qq --no-install-recommends -o Dpkg::Options::=--force-unsafe-io "$@" >/dev/null; }

check_machine() {
  local tool
  [[ $UID == 0 ]] || { echo "CI needs root; mvn verify does not"; exit 1; }
  for tool in apt-get mvn go node npm npx micromamba; do
    command -v $tool >/dev/null || { echo "CI needs $tool on the PATH"; exit 1; }
  done
}

# Loop-mounted XFS stands for full and frozen disks and for reflinks. libfaketime gives each node its own wall clock,
# network namespaces with nftables give it a host, and strace makes its disk fail.
install_packages() {
  local browser=()
  ! is_chosen clients || browser=(chromium chromium-driver nginx-light)
  apt-get update -qq
  apt_install e2fsprogs fdisk xfsprogs mount curl wget procps faketime iproute2 nftables strace jq python3 python3-venv openssl systemd \
    prometheus "${browser[@]}" ansible-core ansible-lint docker-registry skopeo umoci busybox-static \
    qemu-system-x86 qemu-utils qemu-block-extra mmdebstrap kmod cpio lz4 xz-utils zstd tinyproxy-bin shellcheck flake8 \
    protobuf-compiler libprotobuf-dev systemd-container openssh-client lintian cloud-image-utils genisoimage
}

# Runs a command that fills $tools/NAME, unless it has succeeded before.
once() ( # NAME COMMAND...
  exec 8>"$tools/$1.lock"
  flock -n 8 || { echo "waiting for the installation of $1"; flock 8; }
  [[ ! -e $tools/$1/.done ]] || return 0
  rm -rf "${tools:?}/$1"
  mkdir -p "$tools/$1"
  "${@:2}"
  touch "$tools/$1/.done"
)

use_s3() { # SERVER...
  local name="s3 $*"
  name=${name// /-}
  once "$name" test-support/install "$tools/$name" "$@"
  export ASSETMANAGERD_TEST_S3="$*" PATH=$tools/$name/bin:$PATH
}

# Debian's kernel, an image with nginx, and the QEMU of Debian's testing suite.
use_guests() {
  once oras micromamba create -q -y -p "$tools/oras/conda" -c conda-forge oras
  ln -sf ../oras/conda/bin/oras "$tools/bin/"
  once debian cluster-tests/pull/fetch-debian "$tools/debian"
  once kernel dpkg-deb -x "$tools"/debian/linux-image-*.deb "$tools/kernel"
  once newest-qemu cluster-tests/pull/fetch-newest-qemu "$tools/newest-qemu"
  ASSETMANAGERD_TEST_KERNEL=$(echo "$tools"/kernel/boot/vmlinuz-*)
  export ASSETMANAGERD_TEST_KERNEL ASSETMANAGERD_TEST_DEBIAN=$tools/debian ASSETMANAGERD_TEST_NEWEST_QEMU=$tools/newest-qemu
}

use_postgres() {
  once postgres cluster-tests/pull/fetch-postgres "$tools/postgres"
  export ASSETMANAGERD_TEST_POSTGRES=$tools/postgres/postgres.tar
}

use_conformance_suite() { once conformance cluster-tests/conformance/run.sh --build-only; }

# The Debian of the playbooks' hosts.
use_test_hosts() {
  export WORK=${WORK:-/var/tmp/assetmanagerd-ansible-test}
  flock "$tools/hosts.lock" deploy/ansible/tests/hosts image
}

fetch_jacoco() {
  local artifact version=0.8.16
  for artifact in agent:$version:jar:runtime cli:$version:jar:nodeps; do
    mvn -B -ntp -q -N dependency:copy -Dartifact="org.jacoco:org.jacoco.$artifact" -Dmdep.stripVersion -DoutputDirectory="$tools/jacoco"
  done
}

# The profile "coverage" passes this to the JVMs of tests.
use_jacoco() {
  once jacoco fetch_jacoco
  # shellcheck disable=SC2154 # run sets work
  export ASSETMANAGERD_TEST_JACOCO="$tools/jacoco/org.jacoco.agent-runtime.jar=destfile=$work/jacoco.exec"
}

build_packaged_release() { # COMMIT DIRECTORY
  # The version of a package comes from git.
  git clone -q . "$2"
  git -C "$2" checkout -q "$1"
  (cd "$2" && MAVEN_OPTS="${MAVEN_OPTS:-} -XX:+UseTransparentHugePages" mvn -B -ntp -q package -Pfull -Dmaven.test.skip=true -pl deploy/package -am)
}

# One build serves the upgrade tests of the program and of its Debian package.
use_packaged_release() { # COMMIT
  export ASSETMANAGERD_TEST_OLD_TREE=$tools/packaged-$1
  once "packaged-$1" build_packaged_release "$1" "$ASSETMANAGERD_TEST_OLD_TREE"
}
