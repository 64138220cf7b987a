/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What this machine can do at best: the limits that figures are held against, measured in the same
 * run as they are. Nothing of reckon runs here.
 *
 * Owner    nobody: a call measures and leaves nothing behind.
 * Thread   one.
 * Promise  ends the program with a sentence where the machine refuses: then there is nothing to
 *          measure.
 */
#ifndef SUPPORT_LIMITS_H
#define SUPPORT_LIMITS_H

#include <stdint.h>

#define LIMITS_BLOCK_MAX (64u << 10)

struct limits_timing {
    double rate;   /* Operations a second. */
    double p50_us; /* Of their durations. */
    double p99_us;
};

/* Create a file without a name in the folder of the path `beside`. It has at least 1 MiB of zeros,
 * so that a write inside them changes no metadata. The caller closes the descriptor. */
int limits_open_zeroed_file(const char *beside);

/* Write `size` <= LIMITS_BLOCK_MAX bytes behind the last ones into a file filled with zeros
 * beforehand and fdatasync() it, one after the other for `run_s` seconds. The file lies in the
 * folder of the path `beside`. */
struct limits_timing limits_flush(const char *beside, uint32_t size, double run_s);

/* Send `size` <= LIMITS_BLOCK_MAX bytes over loopback TCP to a process that sends them back. */
struct limits_timing limits_round_trip(uint32_t size, double run_s);

/* Bytes a second that memcpy() moves between areas larger than the caches. */
double limits_copy(double run_s);

/* SHA-256 of `size` <= LIMITS_BLOCK_MAX bytes on one core, hashes a second. */
double limits_sha256(uint32_t size, double run_s);

#endif
