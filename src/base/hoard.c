/* SPDX-License-Identifier: Apache-2.0 */
#include "base/hoard.h"

#include <malloc.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/check.h"
#include "base/memory_budget.h"

enum {
    BLOCK_MAX = 32 << 20, /* Larger blocks are mapped and given back each: glibc's own bound. */
    STEP = 1 << 20,       /* The heap grows by this at least. */
    HUGE_PAGE = 2 << 20,
    BUDGET_SHARE = 24,
};

/* Ask for huge pages in a part of the heap; a sanitizer's has no end that we know of. */
static void advise(uintptr_t begin, uintptr_t end)
{
    uintptr_t first = (begin + HUGE_PAGE - 1) & ~(uintptr_t)(HUGE_PAGE - 1);

    if (first < end) {
        (void)madvise((void *)first, end - first, MADV_HUGEPAGE); /* A wish. */
    }
}

void hoard_memory(size_t size)
{
    void *first;

    CHECK(size <= HOARD_SIZE_MAX);
    /* Each thread's heap keeps this much, which must not add up to a small memory limit. */
    size = size < memory_budget_size() / BUDGET_SHARE ? size : memory_budget_size() / BUDGET_SHARE;
    (void)mallopt(M_MMAP_THRESHOLD, BLOCK_MAX);
    (void)mallopt(M_TRIM_THRESHOLD, (int)(2 * size));
    (void)mallopt(M_TOP_PAD, (int)size);
    first = malloc(STEP); /* More than the heap has: it grows, by `size` as well. */
    advise((uintptr_t)first, (uintptr_t)sbrk(0));
    free(first);
    (void)mallopt(M_TOP_PAD, STEP);
}

void hoard_release(void)
{
    (void)malloc_trim(0);
}
