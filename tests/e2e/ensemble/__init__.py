# SPDX-License-Identifier: Apache-2.0
"""Election, replication and membership."""
