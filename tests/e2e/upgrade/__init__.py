# SPDX-License-Identifier: Apache-2.0
"""Rolling upgrades from earlier releases, which tests/build-release builds."""
