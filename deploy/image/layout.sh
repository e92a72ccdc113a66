#!/bin/sh
# Adds the users, folders and program names that deployments of KurrentDB and Event Store
# expect in their image. The Containerfile runs it after installing Rill.
set -eu

# A new volume takes its owner and mode from the image, and any user id may have to write.
add_folders() { # OWNER FOLDER...
    owner=$1
    shift
    install -d -m 0777 -o "$owner" -g "$owner" "$@"
}

add_product() { # NAME USER ID
    groupadd --gid "$3" "$2"
    useradd --uid "$3" --gid "$3" --no-create-home --no-log-init \
        --shell /usr/sbin/nologin "$2"
    add_folders "$2" "/var/lib/$1" "/var/log/$1"
    install -d -o "$2" -g "$2" "/etc/$1"
    install -d "/opt/$1"
}

add_product eventstore eventstore 1000
add_product kurrentdb kurrent 1001
add_folders rill /var/lib/rill /run/rill /backup

install "$(dirname "$0")/kurrentd" /opt/kurrentdb
for name in kurrentdb/KurrentDB kurrentdb/eventstored eventstore/eventstored \
    eventstore/EventStore.ClusterNode; do
    ln -s /opt/kurrentdb/kurrentd "/opt/$name"
done
