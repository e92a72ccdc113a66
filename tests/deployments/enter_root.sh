#!/bin/bash
# The first process of a container, in its new namespaces: mounts a writable layer over
# IMAGE at the empty folder LAYER, adds the other mounts, and becomes COMMAND in there.
# A SOURCE of the form UPPER:LOWER is an overlay of two folders.
#
# usage: enter_root.sh IMAGE LAYER HOSTNAME ro|rw [SOURCE TARGET ro|rw]... -- COMMAND...
set -eu

image=$1 layer=$2 root_mode=$4
echo "$3" >/proc/sys/kernel/hostname # hostname(1) refuses underscores
shift 4

mount -t tmpfs layer "$layer"
mkdir "$layer"/{upper,work,root}
mount -t overlay -o "lowerdir=$image,upperdir=$layer/upper,workdir=$layer/work" \
    root "$layer/root"
cd "$layer/root"
mount -t proc proc proc
mount -t tmpfs -o mode=755 dev dev
cp -a /dev/{null,zero,full,random,urandom,fd,stdin,stdout,stderr} dev
mount --mkdir -t tmpfs -o size=64m shm dev/shm

while [[ $1 != -- ]]; do
    if [[ $1 == *:* ]]; then
        mount -t overlay -o "lowerdir=$1" layers ".$2"
    else
        [[ -d $1 || -e .$2 ]] || install -D /dev/null ".$2"
        mount --mkdir --bind -o "$3" "$1" ".$2"
    fi
    shift 3
done
mount -o "remount,bind,$root_mode" "$layer/root"
exec chroot . "${@:2}"
