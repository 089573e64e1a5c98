#!/bin/sh
# campaign.sh ELECTION NAME COMMAND...: runs COMMAND whenever this candidate is the leader.
dir=$1 name=$2 && shift 2 && PATH=$PATH:${0%/*}/../../build/bin exec zkfsctl lock "$dir" --campaign --name "$name" -- "$@"
