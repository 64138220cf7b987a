# SPDX-License-Identifier: Apache-2.0
# Toolchain file for cross-building with Debian's multiarch packages; see tests/debian/arm64.
set(CMAKE_SYSTEM_NAME Linux)
set(CMAKE_SYSTEM_PROCESSOR aarch64)
set(CMAKE_C_COMPILER aarch64-linux-gnu-gcc)
set(CMAKE_CROSSCOMPILING_EMULATOR qemu-aarch64)
set(PKG_CONFIG_EXECUTABLE aarch64-linux-gnu-pkg-config CACHE FILEPATH "pkg-config of the target")
set(CPACK_DEBIAN_PACKAGE_ARCHITECTURE arm64)
