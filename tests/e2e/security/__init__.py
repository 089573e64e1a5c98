# SPDX-License-Identifier: Apache-2.0
"""TLS, SASL, Kerberos, ACLs and the audit log, in all three programs."""
