#!/bin/bash
# The part of file_systems.sh that runs in the virtual machine.  The servers of NFS and SMB run
# there too.
set -uo pipefail

share=$(dirname "$0")
# shellcheck source=tests/package/machine.sh
. "$share/machine.sh"
all_kinds='9p nfs nfs-nolock 9p-uncached virtiofs cifs vfat xfs btrfs ext4 tmpfs overlay
    9p-mapped nfs3-nolock cifs-nobrl'
server=192.0.2.1 # in this machine, which has no way out
events=20
patience=1200 # seconds; the processor is emulated

serve_nfs() {
    mkdir -p /srv/nfs/"$kind"
    systemctl start nfs-server &&
        exportfs -o rw,no_root_squash,no_subtree_check,fsid=0 "$server/24:/srv/nfs"
}

serve_smb() {
    install -d -m 777 /srv/smb /srv/smb/"$kind"
    printf '%s\n' '[global]' 'map to guest = Bad User' '[data]' 'path = /srv/smb' \
        'guest ok = yes' 'read only = no' >/etc/samba/smb.conf
    systemctl start smbd
}

# NFS 4 takes two mounts for one client, unless they differ in network and host name.
add_second_machine() {
    ip netns add second
    ip link add first type veth peer second netns second
    ip address add "$server/24" dev first
    ip link set first up
    ip -n second address add 192.0.2.2/24 dev second
    ip -n second link set second up
}

mount_as_its_machine() { # OPTION...
    if [[ " $* " == *' /srv/second '* ]]; then
        nsenter --net=/run/netns/second unshare --uts sh -c 'hostname second && exec mount "$@"' - "$@"
    else
        mount "$@"
    fi
}

mount_volume() { # FOLDER
    local nfs=(mount_as_its_machine -t nfs "$server:/$kind" "$1" -o)
    local smb=(mount_as_its_machine -t cifs "//$server/data/$kind" "$1" -o)
    mkdir -p "$1"
    case $kind in
    9p) mount -t 9p -o cache=mmap,msize=512000 plain "$1" ;;
    9p-mapped) mount -t 9p -o cache=mmap,msize=512000 mapped "$1" ;;
    9p-uncached) mount -t 9p -o cache=none plain "$1" ;;
    virtiofs) mount -t virtiofs virtiofs "$1" ;;
    nfs) serve_nfs && "${nfs[@]}" vers=4.1,nosharecache ;;
    nfs-nolock) serve_nfs && "${nfs[@]}" vers=4.1,nosharecache,nolock ;;
    nfs3-nolock) serve_nfs && mount_as_its_machine -t nfs -o vers=3,nosharecache,nolock "$server:/srv/nfs/$kind" "$1" ;;
    cifs) serve_smb && "${smb[@]}" guest,noperm,nosharesock ;;
    cifs-nobrl) serve_smb && "${smb[@]}" guest,noperm,nosharesock,nobrl ;;
    tmpfs) mount -t tmpfs tmpfs "$1" ;;
    overlay)
        mkdir -p /srv/{lower,upper,work}
        mount -t overlay -o lowerdir=/srv/lower,upperdir=/srv/upper,workdir=/srv/work overlay "$1"
        ;;
    *) rm -f /srv/disk && truncate -s 2G /srv/disk && "mkfs.$kind" /srv/disk >/dev/null 2>&1 && mount -o loop /srv/disk "$1" ;;
    esac
}

contain() { # VOLUME OPTION... -- ARGUMENT...
    local volume=$1 options=()
    shift
    while [[ $1 != -- ]]; do
        options+=("$1")
        shift
    done
    podman run --network host --log-driver k8s-file \
        --env-file "$share/environment" --volume "$volume:/var/lib/rill" "${options[@]}" \
        --rootfs /srv/image:O "${@:2}"
}

start_node() { # NAME VOLUME PORT
    local spared=(--no-projector) # Node.js starts slowly here
    [[ $kind != 9p ]] || spared=()
    contain "$2" --name "$1" --replace --detach --pidfile "/run/$1.pid" \
        --entrypoint "$(<"$share/entrypoint")" -- \
        --insecure --port "$3" --tcp off "${spared[@]}" >/dev/null
}

has_ended() { # NAME
    [[ ! -e /proc/$(<"/run/$1.pid") ]]
}

serves() { # PORT
    curl -sf -m 20 "http://127.0.0.1:$1/health/live"
}

# False: it has ended.
await_node() { # NAME PORT
    local end=$((SECONDS + patience))
    until serves "$2"; do
        ((SECONDS < end)) && ! has_ended "$1" || return 1
        sleep 2
    done
}

has_logged() { # NAME TEXT
    podman logs "$1" 2>&1 | grep -F -m 1 "$2" | grep .
    return "${PIPESTATUS[2]}"
}

append_events() {
    local n
    for ((n = 0; n < events; n++)); do
        curl -sSf -m 60 -o /dev/null --retry 5 --json "{\"n\": $n}" -H 'ES-EventType: counted' \
            -H "ES-EventId: $(</proc/sys/kernel/random/uuid)" http://127.0.0.1:2113/streams/numbers || return
    done
}

has_all_events() {
    local n
    for ((n = 0; n < events; n++)); do
        [[ $(curl -sSf -m 60 --retry 5 -H 'Accept: application/json' \
            "http://127.0.0.1:2113/streams/numbers/$n") =~ \"n\":\ *${n}[^0-9] ]] || return
    done
}

shows_local_locks() {
    [[ $(podman exec node rillctl status --json) == *locks_local* ]]
}

# It either works or says why not, and the node goes on.
verify_from_second_container() {
    local said
    said=$(contain /srv/volume --rm -- rillctl verify --data /var/lib/rill 2>&1) ||
        [[ $said == *'cannot hold Unix sockets'* ]] || { echo "$said" && return 1; }
    echo "$said"
    serves 2113
}

refuses_second_machine() {
    start_node second /srv/second 2114 && not await_node second 2114 && has_logged second another
}

# Not by the options, since NFS 4 ignores nolock.
has_local_locks() {
    [[ -n $second ]] && flock /srv/volume/tried flock --nonblock "$second/tried" true
}

try_kind() {
    local restarted=/srv/volume second=
    [[ $kind != nfs* && $kind != cifs* ]] || second=/srv/second
    [[ -z $second ]] || mount_volume "$second" || return
    mount_volume /srv/volume && start_node node /srv/volume 2113 || return
    findmnt -n --raw -o FSTYPE,FS-OPTIONS /srv/volume
    if [[ $kind == 9p-uncached ]]; then
        claim "it is refused" not await_node node 2113 &&
            claim "it names what is missing" has_logged node 'lacks shared writable mappings'
        return
    fi
    claim "it starts" await_node node 2113 && claim "it takes appends" append_events || return
    echo "sockets: $(cat /srv/volume/sockets 2>/dev/null || echo in the volume)"
    claim "a second container" verify_from_second_container || return
    if has_local_locks; then
        claim "local locks are a problem" shows_local_locks || return
    else
        claim "locks are no problem" not shows_local_locks || return
    fi
    if [[ -n $second ]]; then
        claim "a second machine is refused" refuses_second_machine || return
        restarted=$second
    fi
    podman kill node >/dev/null && within "$patience" has_ended node && start_node node "$restarted" 2113 &&
        claim "it starts after a kill, in $restarted" await_node node 2113 &&
        claim "it has all events" has_all_events &&
        claim "it verifies while it runs" podman exec node rillctl verify &&
        podman stop --time "$patience" node >/dev/null &&
        claim "it verifies when stopped" contain "$restarted" --rm -- rillctl verify --data /var/lib/rill
}

printf "%s\n" "[engine]" 'cgroup_manager = "cgroupfs"' 'events_logger = "none"' >/etc/containers/containers.conf
ip link set lo up
add_second_machine
mkdir -p /srv/image
mount /dev/vdb /srv/image
echo "Linux $(uname -r), $(podman --version)"
failed=
kinds=$(<"$share/kinds")
for kind in ${kinds:-$all_kinds}; do
    echo "== $kind"
    try_kind || {
        failed+=" $kind"
        podman logs --tail 25 node
        ls -lnR /srv/volume /srv/smb 2>/dev/null | head -n 30
    }
    podman rm --all --force --time 0 >/dev/null
    echo "$SECONDS s"
    umount /srv/volume /srv/second 2>/dev/null
done
if [[ -z $failed ]]; then
    touch "$share/passed"
else
    echo "failed:$failed"
fi
