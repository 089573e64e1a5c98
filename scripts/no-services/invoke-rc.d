#!/bin/sh
# scripts/deps puts this directory first in the PATH of maintainer scripts, so that they start, stop and enable no service.
# Unlike a policy-rc.d, that affects no other installation, and leaves nothing behind if it is interrupted.
case " $* " in
*" status "*) exec /usr/sbin/invoke-rc.d "$@" ;;
esac
