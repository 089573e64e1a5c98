# SPDX-License-Identifier: Apache-2.0

OUTDATED_COPY = (
    "Your copy of the secrets is probably outdated, so get the current one. "
    "If you do mean to admit that secret again, add -e zkfs_allow_retired=true to this run."
)


class Refusal(Exception):
    """The run must stop before it changes anything. The message says why, and never contains a secret."""


def require(condition: object, message: str) -> None:
    if not condition:
        raise Refusal(message)


def join(names: list[str]) -> str:
    return ", ".join(sorted(names))
