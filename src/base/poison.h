/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Memory that we hold but nobody may touch: told to AddressSanitizer, free of cost without it.
 */
#ifndef BASE_POISON_H
#define BASE_POISON_H

#include <stddef.h>

#if defined(__has_feature)
#if __has_feature(address_sanitizer)
#define POISON_IS_ON 1
#endif
#elif defined(__SANITIZE_ADDRESS__)
#define POISON_IS_ON 1
#endif

#ifdef POISON_IS_ON
#include <sanitizer/asan_interface.h>
#endif

/* From now on an access to these bytes is reported. */
static inline void poison(void *base, size_t size)
{
#ifdef POISON_IS_ON
    /* GCC takes the const parameter for a read of fresh memory. Only the address is used. */
    __asm__("" : "+r"(base));
    __asan_poison_memory_region(base, size);
#else
    (void)base;
    (void)size;
#endif
}

static inline void unpoison(void *base, size_t size)
{
#ifdef POISON_IS_ON
    __asan_unpoison_memory_region(base, size);
#else
    (void)base;
    (void)size;
#endif
}

#endif
