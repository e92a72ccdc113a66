# shellcheck shell=bash
# A Debian of its own, booted by its own systemd in namespaces: for scripts that
# source this.  As root.  Its network has no way out, so packages are fetched
# before it is booted.  What it could change of this machine is read-only there,
# or a capability that it has not.
#
# The base of a release is made once, by mmdebstrap from the mirror that this
# machine's apt uses, and kept in RILL_ROOTS or else in the script's folder.  A
# machine writes to a layer above it.

machine_fail() { # WHY
    echo "cannot run: $*" >&2
    exit 1
}

claim() { # WHAT COMMAND...
    local what=$1
    shift
    "$@" || {
        echo "not so: $what" >&2
        return 1
    }
    echo "ok: $what"
}

not() {
    ! "$@"
}

within() { # SECONDS COMMAND...
    local end=$((SECONDS + $1))
    until "${@:2}"; do
        ((SECONDS < end)) || return 1
        sleep 0.1
    done
}

# Of Debian itself, as apt has it.
find_mirror() {
    # shellcheck disable=SC2016 # apt fills it in
    apt-get indextargets --format '$(REPO_URI)' \
        'Created-By: Packages' 'Label: Debian' | head -n 1
}

# How this machine reaches its mirror, and whether it trusts its own clock.
list_apt_options() {
    apt-config dump | grep -E '^Acquire::(http|https|Check-)' || true
}

# It changes with each point release.
print_release_file() { # MIRROR RELEASE
    local scratch status=0
    scratch=$(mktemp -d) || return
    /usr/lib/apt/apt-helper -qq -o APT::Sandbox::User=root download-file \
        "${1%/}/dists/$2/InRelease" "$scratch/file" >&2 && cat "$scratch/file" || status=$?
    rm -r "$scratch"
    return "$status"
}

bootstrap() { # RELEASE FOLDER MIRROR OPTION...
    rm -rf "$2"
    mkdir -p "$2"
    mmdebstrap "${@:4}" "$1" "$2/root" "$3" >"$2/log" 2>&1 || {
        tail -n 5 "$2/log" >&2
        machine_fail "no $1 can be made from $3"
    }
    touch "$2/made"
}

# LINK then leads to it.
make_base() { # RELEASE LINK [PACKAGE|--OPTION of mmdebstrap]...
    local release=$1 link=$2 mirror options word key base lock
    shift 2
    ((EUID == 0)) || machine_fail "only root can make a Debian"
    command -v mmdebstrap >/dev/null || machine_fail "mmdebstrap is missing"
    mirror=$(find_mirror)
    [[ -n $mirror ]] || machine_fail "apt knows no mirror of Debian"
    mapfile -t options < <(list_apt_options)
    options=(--variant=minbase --mode=root --dpkgopt=force-unsafe-io
        "${options[@]/#/--aptopt=}")
    for word; do
        [[ $word == --* ]] || word=--include=$word
        options+=("$word")
    done
    key=$({ echo "$mirror ${options[*]}" && print_release_file "$mirror" "$release"; } |
        sha256sum) || machine_fail "$mirror has no $release"
    base=${RILL_ROOTS:-${link%/*}}/$release-${key::16}
    mkdir -p "${base%/*}" "${link%/*}"
    exec {lock}>"$base.lock"
    flock "$lock"
    [[ -e $base/made ]] || bootstrap "$release" "$base" "$mirror" "${options[@]}"
    exec {lock}>&-
    touch "$base"
    ln -sfnT "$base" "$link"
}

make_bootable_base() { # RELEASE FOLDER
    make_base "$1" "$2" systemd systemd-sysv dbus curl iproute2 procps
}

# A layer above a base, which a machine or with_root writes to.
make_machine() { # BASE FOLDER
    machine=$2
    mkdir -p "$machine"/{upper,work,root}
    mount -t overlay overlay -o \
        "lowerdir=$1/root,upperdir=$machine/upper,workdir=$machine/work" \
        "$machine/root" || machine_fail "this machine has no overlay file system"
    local unit
    for unit in systemd-{udevd,modules-load,sysctl,remount-fs,logind}.service \
        systemd-udevd-{kernel,control}.socket console-getty.service \
        sys-{kernel-{debug,tracing,config},fs-fuse-connections}.mount \
        dev-{hugepages,mqueue}.mount proc-sys-fs-binfmt_misc.automount; do
        ln -sfn /dev/null "$machine/root/etc/systemd/system/$unit"
    done
}

remove_machine() {
    [[ -z ${machine-} ]] || {
        stop_machine
        umount "$machine/root" && rm -rf "$machine"
        machine=
    }
}

# A command on the files of the machine, which is not booted, with this one's
# network; services are not started.
with_root() { # COMMAND...
    local status=0
    cp -L /etc/resolv.conf "$machine/root/etc/resolv.conf"
    printf '#!/bin/sh\nexit 101\n' >"$machine/root/usr/sbin/policy-rc.d"
    chmod 755 "$machine/root/usr/sbin/policy-rc.d"
    # shellcheck disable=SC2016 # the inner shell has them
    unshare --mount --pid --fork --kill-child bash -c '
        mount -t proc proc "$1/proc" && mount -t tmpfs tmpfs "$1/dev/shm" &&
            exec chroot "$@"' root "$machine/root" /usr/bin/env -i \
        PATH=/usr/sbin:/usr/bin:/sbin:/bin DEBIAN_FRONTEND=noninteractive \
        LC_ALL=C "$@" || status=$?
    rm "$machine/root/usr/sbin/policy-rc.d"
    return "$status"
}

# Puts packages and what they need where apt looks first.
fetch_packages() { # PACKAGE|FILE...
    with_root apt-get -q -y update >"$machine/log" 2>&1 &&
        with_root apt-get -q -y --download-only install "$@" \
            >>"$machine/log" 2>&1 || {
        tail -n 20 "$machine/log" >&2
        return 1
    }
}

# In its namespaces, before systemd: what a container has of /dev, /proc and /sys.
# shellcheck disable=SC2016 # the inner shell has them
boot='
set -eu
cd "$1"
mount --make-rprivate /
mount -t proc proc proc
mount --bind -o ro proc/sys proc/sys
mount -o remount,bind,ro proc/sys
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs -o mode=755 tmpfs dev
for name in null zero full random urandom tty; do
    touch dev/$name
    mount --bind /dev/$name dev/$name
done
mkdir dev/pts dev/shm
mount -t devpts -o newinstance,ptmxmode=0666 devpts dev/pts
ln -s pts/ptmx dev/ptmx
ln -s /proc/self/fd dev/fd
mount -t tmpfs tmpfs dev/shm
mount -t tmpfs -o mode=755 tmpfs run
ip link set lo up
hostname machine
mkdir -p old-root
pivot_root . old-root
umount -l /old-root
off=-sys_module,-sys_time,-sys_rawio,-syslog,-mac_admin,-mac_override
exec setpriv --bounding-set "$off,-wake_alarm,-block_suspend,-bpf,-perfmon" \
    env -i container=other PATH=/usr/sbin:/usr/bin:/sbin:/bin \
    /lib/systemd/systemd --system --log-target=console'

# A script may run several: it sets machine and keeper to those of the one it means.
control_group() {
    echo "$(findmnt -n -o TARGET -t cgroup2 | head -n 1)/rill-machine.$$.${machine##*/}"
}

start_machine() {
    local tries=0 group
    group=$(control_group)
    mkdir -p "$group"
    (
        echo "$BASHPID" >"$group/cgroup.procs"
        exec unshare --mount --uts --ipc --net --pid --cgroup --fork --kill-child \
            bash -c "$boot" boot "$machine/root"
    ) >>"$machine/console" 2>&1 </dev/null &
    keeper=$!
    until [[ $(inside systemctl is-system-running 2>/dev/null) =~ ^(running|degraded)$ ]]; do
        kill -0 "$keeper" 2>/dev/null && ((++tries < 600)) || {
            tail -n 20 "$machine/console" >&2
            machine_fail "systemd cannot be started in namespaces here"
        }
        sleep 0.1
    done
}

first_process() {
    local pids=
    read -r pids 2>/dev/null <"/proc/$keeper/task/$keeper/children" || true
    [[ -n $pids ]] && echo "${pids%% *}"
}

# A command beside the machine's services.
inside() { # COMMAND...
    local pid
    pid=$(first_process) && nsenter --target "$pid" --all /usr/bin/env -i \
        PATH=/usr/sbin:/usr/bin:/sbin:/bin DEBIAN_FRONTEND=noninteractive \
        LC_ALL=C HOME=/root "$@"
}

install_inside() { # PACKAGE|FILE...
    inside apt-get -q -y install "$@" >"$machine/log" 2>&1 || {
        tail -n 30 "$machine/log" >&2
        return 1
    }
}

# Commands of the manual, on a machine without sudo.
type_as_root() { # COMMANDS
    # shellcheck disable=SC2016 # the inner shell has it
    inside bash -euc 'sudo() { "$@"; }'"
$1" >"$machine/log" 2>&1 || {
        cat "$machine/log" >&2
        return 1
    }
}

nothing_failed() {
    local failed
    failed=$(inside systemctl --failed --plain --no-legend)
    [[ -z $failed ]] || ! echo "$failed" >&2
}

stop_machine() {
    [[ -n ${keeper-} ]] || return 0
    inside systemctl poweroff 2>/dev/null || true
    local tries=0
    while kill -0 "$keeper" 2>/dev/null; do
        ((++tries < 600)) || kill -KILL "$keeper"
        sleep 0.1
    done
    wait "$keeper" 2>/dev/null || true
    keeper=
    find "$(control_group)" -depth -type d -exec rmdir '{}' ';' 2>/dev/null || true
}
