# SPDX-License-Identifier: Apache-2.0
"""The benchmarks that are written in Python. They use the harness of the package `tests`."""
