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

/* Returns the limit for each huge page size that the host provides: that of `container`, or of the
 * whole pod if `container` is NULL. Sizes that are not requested get the limit 0. `host` may be
 * NULL. */
struct runtime_huge_pages huge_pages_limits(
    const struct host_facts *host, const struct doc *spec, const struct doc *container);

/* Get the page size of an emptyDir volume. For the medium "HugePages-SIZE" the pod must request
 * that size, and for "HugePages" exactly one size. Otherwise fails with ERR_INVALID. */
MUST_USE enum err huge_pages_of_medium(
    const struct doc *spec, struct bytes medium, int64_t *out_page_size, struct error *error);

#endif
