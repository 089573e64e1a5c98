# SPDX-License-Identifier: Apache-2.0
"""Upgrades without downtime from the last release, which tests/build-release builds."""
