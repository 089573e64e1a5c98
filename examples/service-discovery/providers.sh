#!/bin/sh
# providers.sh DIRECTORY: prints host:port of each provider in a Dubbo registry, such as /zk/dubbo/SERVICE/providers.
# The attribute has the whole name, also if the listing shows an alias.
for provider in "$1"/*; do
    path=$(getfattr --absolute-names --only-values -n user.zk.path "$provider" 2>/dev/null) || continue
    printf '%s\n' "${path##*/}" | sed 's/%3A/:/g; s|%2F|/|g' | cut -d / -f 3
done
