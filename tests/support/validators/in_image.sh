#!/bin/sh
# in_image.sh IMAGE CHAIN DATA UID:GID COMMAND...
# Runs a command in the file system of Besu's image, with the folder CHAIN at /chain and DATA at /chain/data.
# It must be started in a mount namespace of its own, so that the mounts end with it.
set -eu
image=$1 chain=$2 data=$3 user=$4
shift 4

mkdir -p "$image/chain"
mount --bind "$chain" "$image/chain"
chown --reference "$chain/data" "$data"
mount --bind "$data" "$image/chain/data"

# What Docker gives to each container.
mount -t proc proc "$image/proc"
mount --rbind /sys "$image/sys"
mount --rbind /dev "$image/dev"
mount -t tmpfs tmpfs "$image/tmp"
echo "127.0.0.1 localhost $(uname -n)" > "$image/tmp/hosts"
mount --bind "$image/tmp/hosts" "$image/etc/hosts"

exec chroot --userspec "$user" --groups "" "$image" /usr/bin/env --ignore-environment --chdir /opt/besu "$@"
