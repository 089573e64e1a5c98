#!/bin/sh
# barrier.sh BARRIER COUNT NAME COMMAND...: waits for COUNT processes, runs COMMAND, and waits until all have.
dir=$1 count=$2 name=$3 && shift 3 && PATH=$PATH:${0%/*}/../../build/bin exec zkfsctl barrier "$dir" "$count" --name "$name" -- "$@"
