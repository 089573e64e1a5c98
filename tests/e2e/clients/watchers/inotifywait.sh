#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Each program here watches the file that its argument names. It prints "ready", and then the file at each change.
inotifywait -m -e close_write,moved_to --format %f "${1%/*}" 2>&1 | while read -r line; do
    case $line in
    "Watches established.") echo ready ;;
    "${1##*/}") cat "$1" ;;
    esac
done
