/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Huge pages as resources: "hugepages-2Mi".
 *
 * Owner    nobody: pure functions.
 * Thread   any.
 */
#ifndef AGENT_HUGE_PAGES_HUGE_PAGES_H
#define AGENT_HUGE_PAGES_HUGE_PAGES_H

#include "agent/runtime/runtime_limits.h"
#include "base/doc.h"
#include "base/error.h"

#define HUGE_PAGES_NAME_MAX 64

/* The resource name of pages of this size. */
void huge_pages_name(int64_t page_size, char out_name[HUGE_PAGES_NAME_MAX]);

/* The limits of a container of the pod with `spec`, or of the pod if `container` is NULL, for the
 * sizes of which the host has pages. What is not requested is limited to 0. `host` may be NULL. */
struct runtime_huge_pages huge_pages_limits(
    const struct host_facts *host, const struct doc *spec, const struct doc *container);

/* The page size of an emptyDir with the medium "HugePages" or "HugePages-SIZE". ERR_INVALID unless
 * the pod requests pages of that size, or for the first form of exactly one size. */
MUST_USE enum err huge_pages_of_medium(
    const struct doc *spec, struct bytes medium, int64_t *out_page_size, struct error *error);

#endif
