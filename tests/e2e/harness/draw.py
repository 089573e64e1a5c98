# SPDX-License-Identifier: Apache-2.0
"""Decides on which build CI runs each case, so that it runs every case once.

Of each test function, one case is drawn for ASan, and if the function is marked `threads`, another one for TSan. The remaining
cases run on the release build. The commit's hash seeds the draw, so all cases reach the sanitizers as the commits go by."""
import collections
import hashlib

from .suites import is_for_asan, is_for_tsan

DRAWS = {"drawn_asan": is_for_asan, "drawn_tsan": is_for_tsan}


def draw(cases, seed):
    """Takes {FILE::FUNCTION[CASE]: its markers}, and returns {the same name: a marker of DRAWS} for the drawn cases."""
    functions = collections.defaultdict(list)
    for name in sorted(cases, key=lambda name: hashlib.sha256(f"{seed} {name}".encode()).digest()):
        functions[name.partition("[")[0]].append(name)
    drawn = {}
    for names in functions.values():
        for marker, is_fit in DRAWS.items():
            if fit := [name for name in names if name not in drawn and is_fit(cases[name])]:
                drawn[fit[0]] = marker
    return drawn
