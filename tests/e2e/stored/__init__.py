# SPDX-License-Identifier: Apache-2.0
"""Today's programs open what each release has stored. tests/data/make-samples shows how each sample came about."""
