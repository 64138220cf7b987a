/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Exponential back-off. Delays may be in any unit.
 *
 * Use jitter where many clients may retry against one server. Use the exact delay in pure code,
 * where Kubernetes or the manual defines it, and where the caller gives up after some attempts.
 *
 * Thread   any. Randomness comes only from the caller's `env`.
 * Promise  jitter never lengthens a delay, and shortens it by at most half.
 */
#ifndef BASE_BACKOFF_H
#define BASE_BACKOFF_H

#include <stdint.h>

struct env;

/* `first`, doubled `doublings` times, but at most `max`. */
uint64_t backoff_exact(uint64_t first, uint64_t max, uint64_t doublings);

/* A random delay from half of `delay`, rounded up, to `delay`. */
uint64_t backoff_jitter(struct env *env, uint64_t delay);

/* Count a failure, and return the delay with jitter. `*delay` keeps the exact delay between calls;
 * the caller sets it to 0 at first and after a success. */
uint64_t backoff_next(struct env *env, uint64_t *delay, uint64_t first, uint64_t max);

#endif
