#!/bin/bash
# Tries the image under Podman with its data on real file systems, in a Debian 13 that QEMU
# emulates; it needs no KVM, and has no network.  On each, a node takes appends, is killed,
# starts again and verifies: see file_systems_guest.sh, which lists the kinds.  As root, with
# qemu-system-x86 and mmdebstrap.  IMAGE is the root that container.sh leaves.  It takes minutes
# for each kind, so CI does not run it.  docs/file-systems.md has the results.
#
# usage: file_systems.sh FOLDER IMAGE [KIND...]
set -euo pipefail

here=$(realpath "$(dirname "$0")")
# shellcheck source=tests/package/machine.sh
. "$here/machine.sh"
folder=$(realpath -m "${1:?in which folder?}")
image=$(realpath "${2:?with which image?}")
shift 2
command -v qemu-system-x86_64 >/dev/null || machine_fail "qemu-system-x86 is missing"

make_disk() { # FILE SIZE ROOT
    rm -f "$1.new"
    mkfs.ext4 -q -d "$3" "$1.new" "$2" >/dev/null
    mv "$1.new" "$1"
}

# Podman's options and arguments that the image's metadata would give.
describe_image() {
    sed -n 's/^ENV //p' "$here/../../Containerfile" >"$run/share/environment"
    sed -n 's/^ENTRYPOINT //p' "$here/../../Containerfile" >"$run/share/entrypoint"
}

make_base trixie "$folder/base" linux-image-amd64 systemd systemd-sysv udev dbus kmod curl \
    iproute2 procps podman crun nfs-kernel-server xfsprogs btrfs-progs dosfstools e2fsprogs \
    samba cifs-utils
base=$(realpath "$folder/base")
[[ -e $base/disk ]] || make_disk "$base/disk" 6G "$base/root"

run=$(mktemp -d "$folder/run.XXXXXX")
daemon=
trap '[[ -z $daemon ]] || kill "$daemon" 2>/dev/null || true; rm -rf "$run"' EXIT
mkdir "$run"/{share,9p,9p-mapped,virtiofs}
make_disk "$run/image" 1G "$image"
cp "$here"/{machine,file_systems_guest}.sh "$run/share"
echo "$*" >"$run/share/kinds"
describe_image

virtiofs=()
for program in /usr/libexec/virtiofsd /usr/lib/qemu/virtiofsd; do
    [[ -x $program && -z $daemon ]] || continue
    "$program" --socket-path="$run/socket" -o "source=$run/virtiofs" 2>"$folder/virtiofsd.log" &
    daemon=$!
    within 10 test -S "$run/socket" || machine_fail "$program does not start"
    virtiofs=(-chardev "socket,id=fs,path=$run/socket" -device "vhost-user-fs-pci,chardev=fs,tag=virtiofs")
done

guest='mount -t 9p share /mnt && bash /mnt/file_systems_guest.sh >/dev/ttyS1 2>&1'
qemu-system-x86_64 -nodefaults -display none -no-reboot -nic none -cpu Nehalem -smp 2 -m 3G \
    -object memory-backend-memfd,id=memory,size=3G,share=on -numa node,memdev=memory \
    -serial "file:$folder/console" -serial stdio "${virtiofs[@]}" \
    -drive "file=$base/disk,format=raw,if=virtio,snapshot=on" \
    -drive "file=$run/image,format=raw,if=virtio" \
    -virtfs "local,path=$run/share,mount_tag=share,security_model=none" \
    -virtfs "local,path=$run/9p,mount_tag=plain,security_model=none" \
    -virtfs "local,path=$run/9p-mapped,mount_tag=mapped,security_model=mapped-xattr" \
    -kernel "$base"/root/boot/vmlinuz-* -initrd "$base"/root/boot/initrd.img-* \
    -append "root=/dev/vda rw console=ttyS0 quiet panic=-1 mitigations=off \
systemd.condition_needs_update=0 systemd.condition_first_boot=0 \
systemd.run=\"/bin/sh -c '$guest'\" systemd.run_success_action=poweroff-force \
systemd.run_failure_action=poweroff-force" </dev/null
[[ -e $run/share/passed ]]
