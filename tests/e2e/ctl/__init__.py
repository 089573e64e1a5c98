# SPDX-License-Identifier: Apache-2.0
"""The commands and messages that the manual shows."""
