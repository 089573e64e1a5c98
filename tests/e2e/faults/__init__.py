# SPDX-License-Identifier: Apache-2.0
"""Partitions, crashes, failing disks and malformed input."""
