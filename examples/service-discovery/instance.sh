#!/bin/sh
# instance.sh SERVICE NAME ADDRESS COMMAND...: lists ADDRESS as SERVICE/NAME while COMMAND runs.
dir=$1 name=$2 address=$3 && shift 3 && PATH=$PATH:${0%/*}/../../build/bin exec zkfsctl register "$dir" "$address" --name "$name" -- "$@"
