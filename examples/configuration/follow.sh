#!/bin/sh
# follow.sh FILE COMMAND...: runs COMMAND with FILE as its input, now and after each change.
file=$1 && shift && PATH=$PATH:${0%/*}/../../build/bin exec zkfsctl follow "$file" --timeout 24h -- "$@"
