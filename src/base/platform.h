/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The CPU architecture that the program is built for, as Go and OCI images name it.
 */
#ifndef BASE_PLATFORM_H
#define BASE_PLATFORM_H

#if defined(__x86_64__)
#define PLATFORM_ARCHITECTURE "amd64"
#elif defined(__aarch64__)
#define PLATFORM_ARCHITECTURE "arm64"
#elif defined(__riscv) && __riscv_xlen == 64
#define PLATFORM_ARCHITECTURE "riscv64"
#elif defined(__powerpc64__)
#define PLATFORM_ARCHITECTURE "ppc64le"
#elif defined(__s390x__)
#define PLATFORM_ARCHITECTURE "s390x"
#else
#define PLATFORM_ARCHITECTURE "unknown"
#endif

#endif
