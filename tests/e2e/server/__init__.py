# SPDX-License-Identifier: Apache-2.0
"""A standalone zkserver and its tools."""
