# SPDX-License-Identifier: Apache-2.0
"""Tests of the test harness and its checkers."""
