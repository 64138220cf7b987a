/* SPDX-License-Identifier: Apache-2.0 */
/* Image references from a query and from a pod's status, CSV fields, the tokens of pages, and
 * the paths of requests through nodes/proxy. */
#include "base/auto.h"
#include "cli/audit/audit_report.h"
#include "history/compliance/compliance.h"
#include "history/compliance/node_session.h"

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    AUTO(buffer_deinit) struct buffer field = {.size_max = 3 * size + 2};
    AUTO(arena_deinit) struct arena arena = {.size_max = 64 << 20};
    struct access_request request = {.resource = bytes_of_string("nodes"),
        .subresource = bytes_of_string("proxy"),
        .path = bytes_of(base, size)};

    if (node_session_find(&(struct tree){.arena = &arena}, &request, &(struct node_session){0})) {
        CHECK(request.namespace.size > 0 && request.name.size > 0);
    }
    (void)compliance_image_matches(bytes_of(base, size / 2), bytes_of(base, size));
    CHECK(audit_report_quote(bytes_of(base, size), &field) == ERR_OK);
    CHECK(field.base[1] != '=' && memmem(field.base, field.size, ";=", 2) == NULL);
    CHECK(compliance_page_time(bytes_of(base, size), 1000) <= 1000);
    return 0;
}
