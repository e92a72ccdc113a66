#!/bin/bash
# Builds the image without a container engine, in roots that machine.sh makes, and leaves
# its files in FOLDER/image.  Then prints its size and start time, and runs
# tests/deployments of the build folder BUILD in it.  As root.  With CCACHE_DIR, it compiles
# through ccache.
#
# usage: container.sh FOLDER BUILD
set -euo pipefail

# shellcheck source=tests/package/machine.sh
. "$(dirname "$0")/machine.sh"
folder=$(realpath -m "${1:?in which folder?}")
build=$(realpath "${2:?with the tests of which build folder?}")
source_folder=$(realpath "$(dirname "$0")/../..")
declare -A releases=([12]=bookworm [13]=trixie) stages=()
workdir=/

# Debian's slim images have no manuals or translations, and install none.
make_slim() {
    local name
    for name in doc info locale man; do
        find "$machine/root/usr/share/$name" ! -type d ! -name copyright -delete
        echo "path-exclude /usr/share/$name/*"
    done >"$machine/root/etc/dpkg/dpkg.cfg.d/slim"
    echo 'path-include /usr/share/doc/*/copyright' >>"$machine/root/etc/dpkg/dpkg.cfg.d/slim"
}

# The stage's compiler uses this machine's ccache, which gives the same objects sooner.
share_objects() {
    mkdir -p "$machine/root/var/cache/ccache" "$CCACHE_DIR"
    mount --bind "$CCACHE_DIR" "$machine/root/var/cache/ccache"
    echo 'cache_dir = /var/cache/ccache' >"$machine/root/etc/ccache.conf"
    ln -s /usr/bin/ccache "$machine/root/usr/sbin/gcc" # before /usr/bin in its PATH
}

# A stage is a layer above Debian, and stays until all is done.
begin_stage() { # IMAGE [AS NAME]
    [[ $1 =~ debian:([0-9]+)-slim$ ]]
    local release=${releases[${BASH_REMATCH[1]}]} stage=${3-last} tools=()
    workdir=/
    [[ $stage == last || -z ${CCACHE_DIR-} ]] || tools=(ccache)
    make_base "$release" "$folder/base-$stage" "${tools[@]}"
    make_machine "$folder/base-$stage" "$folder/stage-$stage"
    stages[$stage]=$machine
    make_slim
    [[ -z ${tools[*]} ]] || share_objects
}

copy() { # [--from=STAGE] WHAT... WHERE
    local where=${*: -1} pattern
    [[ $where == /* ]] || where=$workdir/$where
    where=$machine/root/$where
    mkdir -p "$where"
    if [[ $1 == --from=* ]]; then
        for pattern in "${@:2:$#-2}"; do
            compgen -G "${stages[${1#--from=}]}/root$pattern" | xargs -d '\n' cp -t "$where"
        done
    elif [[ -d $source_folder/$1 ]]; then
        (cd "$source_folder/$1" && git ls-files -z --cached --others --exclude-standard |
            xargs -0 cp -P --parents -t "$where")
    else
        cp "$source_folder/$1" "$where"
    fi
}

carry_out() { # INSTRUCTION REST
    local words
    read -r -a words <<<"$2"
    case $1 in
    FROM) begin_stage "${words[@]}" ;;
    WORKDIR) workdir=$2 && mkdir -p "$machine/root/$2" ;;
    COPY) copy "${words[@]}" ;;
    RUN) with_root sh -c "cd $workdir && $2" </dev/null >"$machine/log" 2>&1 || {
        tail -n 30 "$machine/log" >&2
        return 1
    } ;;
    ENTRYPOINT | ENV | EXPOSE | HEALTHCHECK | VOLUME) ;; # tests/deployments/image.py
    *) echo "container.sh does not know $1" >&2 && return 1 ;;
    esac
}

clean_up() {
    local each
    for each in "${stages[@]}"; do
        umount --recursive "$each/root" && rm -rf "$each"
    done
}

megabytes() { # OPTION of tar...
    echo $(($(tar -c "$@" -C "$RILL_IMAGE_ROOT" . | wc -c) / 1000000))
}

trap clean_up EXIT
# shellcheck disable=SC2162 # a backslash continues the line
while read instruction rest; do
    [[ -z $instruction || $instruction == \#* ]] || {
        echo "== $instruction $rest"
        carry_out "$instruction" "$rest"
    }
done <"$source_folder/Containerfile"

export RILL_IMAGE_ROOT=$folder/image
rm -rf "$RILL_IMAGE_ROOT"
cp -a "$machine/root" "$RILL_IMAGE_ROOT"
echo "== the image has $(megabytes) MB, or $(megabytes --gzip) MB compressed"
"$source_folder/tests/deployments/start_time.py"
"$build/tests/pytest.sh" tests/deployments
