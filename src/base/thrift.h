/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Give memory back that is not used now: free parts of the heap, and pages of the program and its
 * libraries, most of which only the start has needed. What is needed again comes from the file.
 *
 * The other way than hoard.h, for processes that do little and stand beside many others.
 *
 * Thread   any.
 */
#ifndef BASE_THRIFT_H
#define BASE_THRIFT_H

#include <stddef.h>

/* Takes well below a millisecond, and some dozen page faults afterwards. */
void thrift_release(void);

/* Give back the whole pages within an allocation whose contents do not matter. They take no memory
 * until they are written to. */
void thrift_discard(void *base, size_t size);

#endif
