#!/bin/bash
# Cross-builds Rill for arm64, in a Debian 12 that machine.sh makes, and tries it under
# qemu-user.  As root, on amd64.  BUILD is this source's build for amd64, with which
# it exchanges stores.  FOLDER keeps the root and the objects for the next run.
#
# usage: arm64.sh FOLDER BUILD [STEP]...
#
#   build     with -Werror, and while no arm64 program can run
#   unit      the unit tests, or those that UNIT_TESTS names.  qemu-user ignores limits on
#             memory, and may hang after a fork.  So a program that fails or skips a test
#             runs again in a virtual machine, and that result counts
#   vm        (only if named) the unit tests in that machine, whose pages have 16 KiB
#   nodes     arm64_nodes.py: the README's session, and what moves between the two kinds
#   released  the stores of earlier releases, if ../shared has them
#   archive   make bundle, and the README's session from FOLDER/rill/dist
#   shell     (only if named) a shell in which arm64 programs run
#
# QEMU keeps amd64's strong memory order, so this cannot find a missing barrier.
set -euo pipefail

# shellcheck source=tests/package/machine.sh
. "$(dirname "$0")/machine.sh"
folder=$(realpath -m "${1:?in which folder?}")
build=$(realpath "${2:?where is the build for amd64?}")
source_folder=$(realpath "$(dirname "$0")/../..")
tree=$folder/rill # at the same path in the root, since a build knows its place
patience=900      # seconds for one program of unit tests under qemu-user
steps=("${@:3}")
((${#steps[@]})) || steps=(build unit nodes released archive)

# For mmdebstrap.  The kernel is not installed, since it needs neither modules nor initrd.
# shellcheck disable=SC2016 # the hook's shell has them
fetch_kernel='chroot "$1" sh -ec "cd /tmp
    apt-cache depends linux-image-arm64-16k:arm64 | sed -n s/Depends://p | xargs apt-get download
    dpkg --fsys-tarfile linux-image-*.deb | tar -x -O --wildcards ./boot/vmlinuz-\* >/boot/arm64
    rm linux-image-*.deb"'

# Debian 12's own QEMU refuses PR_SET_CHILD_SUBREAPER, and its libraft is too old.
make_root() {
    local libraries backports
    mapfile -t libraries < <("$source_folder/autogen.sh" --list-deps |
        sed -n '/^libraft/d; s/-dev$/&:arm64/p')
    backports="deb $(find_mirror) bookworm-backports main"
    make_base bookworm "$folder/base" --architectures=amd64,arm64 \
        --setup-hook="echo '$backports' >\"\$1/etc/apt/sources.list.d/backports.list\"" \
        --customize-hook="$fetch_kernel" \
        crossbuild-essential-arm64 make autoconf automake ccache protobuf-c-compiler \
        python3 xz-utils cpio qemu-system-arm "${libraries[@]}" \
        {pkgconf,libcmocka-dev,lighttpd,lighttpd-mod-openssl,busybox-static}:arm64 \
        {qemu-user,libraft-dev:arm64,libraft0:arm64}/bookworm-backports
    make_machine "$folder/base" "$folder/machine"
    mkdir -p "$tree" "$machine/root$tree"
}

in_root() { # COMMAND of a shell
    # shellcheck disable=SC2016 # the inner shell has them
    unshare --mount --pid --fork --kill-child bash -c '
        mount --bind "$2" "$1$2" && mount -t proc proc "$1/proc" &&
            mount --rbind /dev "$1/dev" && mount -t tmpfs tmpfs "$1/dev/shm" &&
            chroot "$1" env -i -C "$2" LC_ALL=C CCACHE_DIR="$2/.ccache" \
                PATH=/usr/lib/ccache:/usr/sbin:/usr/bin sh -c "$3"
        exit' root "$machine/root" "$tree" "$1"
}

# In new namespaces.  Since Linux 6.7 a user namespace has a binfmt_misc of its own,
# and before that the mount is refused, so the machine's is never changed.  The pattern
# is an ELF header's e_ident, e_type and e_machine.
start_emulation() {
    local any='\x00\x00\x00\x00\x00\x00\x00\x00\x00' all='\xff\xff\xff\xff\xff\xff\xff'
    local pattern='\x7fELF\x02\x01\x01'$any'\x02\x00\xb7\x00' mask=$all$any'\xfe\xff\xff\xff'
    local lib=$machine/root/usr/lib/aarch64-linux-gnu
    mkdir -p "$machine"/{binfmt,lib}
    mount -t binfmt_misc binfmt_misc "$machine/binfmt" ||
        machine_fail "only Linux 6.7 and later emulate within a user namespace"
    echo ":arm64:M::$pattern:$mask:$machine/root/usr/bin/qemu-aarch64:FP" \
        >"$machine/binfmt/register"
    ln -sf "$lib" "$lib/ld-linux-aarch64.so.1" "$machine/lib"
    mount -t overlay overlay -o "lowerdir=$machine/lib:/usr/lib" /usr/lib
    ip link set lo up
}

# With this machine's files and programs, the root's libraries for arm64, and no network
# but loopback.  Tests change their user, so all ids are mapped, which only a process
# outside the namespace may do.
emulated() { # COMMAND...
    local holder status=0
    setpriv --pdeathsig KILL unshare --user sleep infinity &
    holder=$!
    within 10 not test "/proc/$holder/ns/user" -ef /proc/self/ns/user ||
        machine_fail "this machine makes no user namespace"
    cat /proc/self/uid_map >"/proc/$holder/uid_map"
    cat /proc/self/gid_map >"/proc/$holder/gid_map"
    nsenter --user --target "$holder" \
        unshare --mount --net --pid --fork --kill-child --mount-proc bash -ec "
            $(declare -p machine tree && declare -f machine_fail start_emulation in_root)"'
            start_emulation
            "$@"
            exit' emulated "$@" || status=$?
    kill "$holder"
    return "$status"
}

logged() { # NAME COMMAND...
    "${@:2}" >"$folder/$1.log" 2>&1 || {
        grep -A 10 '^not ok\|^FAIL\|^ERROR\|error: ' "$folder/$1.log" | head -n 200
        tail -n 30 "$folder/$1.log"
        return 1
    } >&2
}

step_build() {
    (cd "$source_folder" && git ls-files -z --cached --others --exclude-standard |
        xargs -0 cp --parents --update -t "$tree")
    [[ -e $tree/Makefile ]] || logged configure in_root "./autogen.sh &&
        ./configure --build=x86_64-linux-gnu --host=aarch64-linux-gnu \
            --enable-werror --with-raft CFLAGS=-O1"
    logged build in_root "make -k -j$(nproc) all &&
        make -k -j$(nproc) unit-programs tests/fault/fault.so"
}

list_unit_tests() {
    # shellcheck disable=SC2016 # make has it
    echo "${UNIT_TESTS-$(in_root 'make -s --eval "list: ; @echo \$(unit_programs)" list')}"
}

# shellcheck disable=SC2016 # the machine's shell has them
vm_init='#!/bin/busybox sh
/bin/busybox --install -s /bin
mount -t proc proc /proc && mount -t sysfs sysfs /sys && mount -t devtmpfs devtmpfs /dev
mkdir /dev/shm && mount -t tmpfs tmpfs /dev/shm && mount -t tmpfs tmpfs /tmp
ip link set lo up
ulimit -n 16384
export CMOCKA_MESSAGE_OUTPUT=TAP RILL_SEED=1
for program in $(cat /programs); do
    echo "== $program"
    timeout 3600 /$program && echo "PASS: $program" || echo "FAIL: $program"
done
poweroff -f'

# With a kernel for arm64, and all files in its memory.
run_in_vm() { # PROGRAM...
    local files=$machine/root/vm
    rm -rf "$files"
    mkdir -p "$files"/{bin,dev,etc,lib/aarch64-linux-gnu,proc,sys,tmp}
    cp -a "$machine"/root/usr/lib/aarch64-linux-gnu/*.so* "$files/lib/aarch64-linux-gnu"
    ln -s aarch64-linux-gnu/ld-linux-aarch64.so.1 "$files/lib"
    cp "$machine/root/bin/busybox" "$files/bin"
    cp "$machine"/root/etc/{passwd,group} "$files/etc"
    echo "127.0.0.1 localhost" >"$files/etc/hosts"
    (cd "$tree" && cp --parents -t "$files" "$@")
    echo "$@" >"$files/programs"
    install <(echo "$vm_init") "$files/init"
    logged vm in_root "cd /vm && find . | cpio --quiet -o -H newc >/vm.cpio &&
        qemu-system-aarch64 -M virt -cpu neoverse-n1 -smp 2 -m 4G -nic none -nographic -no-reboot \
            -kernel /boot/arm64 -initrd /vm.cpio -append 'quiet panic=-1' </dev/null"
    echo "in the virtual machine:"
    grep '^PASS: \|^FAIL: \|^not ok [0-9]\|# SKIP' "$folder/vm.log" || true
    (($(grep -c '^PASS: ' "$folder/vm.log") == $#)) || {
        echo "not all programs have passed: see $folder/vm.log" >&2
        return 1
    }
}

step_unit() {
    local again
    emulated in_root "make check-TESTS check_PROGRAMS= TESTS='$(list_unit_tests)' \
        LOG_COMPILER='timeout -s KILL $patience'" >"$folder/unit.log" 2>&1 || true
    grep '^# TOTAL: ' -A 6 "$folder/unit.log" || machine_fail "see $folder/unit.log"
    mapfile -t again < <(awk '/^(FAIL|ERROR|SKIP): / { print $2 }' "$folder/unit.log" | sort -u)
    ((${#again[@]} == 0)) || run_in_vm "${again[@]}"
}

step_vm() {
    local programs
    read -ra programs < <(list_unit_tests)
    run_in_vm "${programs[@]}"
}

run_tests() { # OPTION of pytest...
    RILL_ARM64=$tree RILL_TIMEOUT_SECONDS=3600 \
        emulated "$build/tests/pytest.sh" package/arm64_nodes.py "$@"
}

step_nodes() {
    run_tests -k 'not archive'
}

step_released() {
    local stores=$source_folder/../shared/stores store
    [[ -d $stores ]] || {
        echo "not run: there is no $stores"
        return
    }
    for store in "$stores"/*.tar.gz; do
        TMPDIR=$machine logged released emulated "$stores/run" "$tree" checkstore.py "${store%.tar.gz}"
        echo "ok: ${store##*/}"
    done
}

step_archive() {
    logged archive in_root "make -j$(nproc) bundle"
    run_tests -k archive
}

step_shell() {
    emulated bash
}

for step in "${steps[@]}"; do
    declare -F "step_$step" >/dev/null || machine_fail "there is no step $step: see the top of $0"
done
[[ $(uname -m) == x86_64 ]] || machine_fail "this is for amd64; on arm64, make check does it"
trap remove_machine EXIT
make_root
for step in "${steps[@]}"; do
    printf '\n== arm64: %s (%d s)\n' "$step" "$SECONDS"
    "step_$step"
done
printf '\n== arm64: all passed (%d s)\n' "$SECONDS"
