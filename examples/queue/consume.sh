#!/bin/sh
# consume.sh QUEUE MINE COMMAND...: runs COMMAND with each item as its input. Items that keep failing are moved to MINE.
queue=$1 mine=$2 && shift 2 && PATH=$PATH:${0%/*}/../../build/bin exec zkfsctl consume "$queue" --failed "$mine" -- "$@"
