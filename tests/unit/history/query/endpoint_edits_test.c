/* SPDX-License-Identifier: Apache-2.0 */
#include "history/query/endpoint_edits.h"

#include "unit/unit.h"

#define KEY(text) bytes_of(text, sizeof(text) - 1)

TEST(a_scope_keeps_its_endpoints_but_not_its_events)
{
    struct past_scope scope = {.namespace = bytes_of_string("shop")};
    struct endpoint_scopes endpoints;

    endpoint_edits_include(&scope, &endpoints);
    assert_true(past_scope_has(&scope, KEY("\0configmaps\0shop\0a")));
    assert_true(past_scope_has(&scope, KEY("\0endpoints\0shop\0a")));
    assert_true(past_scope_has(&scope, KEY("discovery.k8s.io\0endpointslices\0shop\0a")));
    assert_false(past_scope_has(&scope, KEY("\0endpoints\0other\0a")));
    assert_false(past_scope_has(&scope, KEY("\0events\0shop\0a")));
}
