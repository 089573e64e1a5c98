# SPDX-License-Identifier: Apache-2.0
"""make install and the container entry points."""
