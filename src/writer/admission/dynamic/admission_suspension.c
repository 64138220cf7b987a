/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/admission/dynamic/admission_suspension.h"

#include "base/text.h"
#include "base/timestamp.h"
#include "cel/cel_value.h"
#include "writer/admission/dynamic/admission_chain.h"

enum { CLOCK_SKEW_S = 60, REASON_MAX = 1024 };

const char *const admission_suspension_resources[] = {"mutatingadmissionpolicies",
    "mutatingwebhookconfigurations", "validatingadmissionpolicies",
    "validatingwebhookconfigurations", NULL};

/* Times in the form of RFC 3339, in UTC, compare as their texts do. */
bool admission_suspension_covers(
    const struct doc *suspension, struct bytes resource, struct bytes name, struct bytes now)
{
    struct bytes rule = tree_text(suspension, "rule"), only = tree_text(suspension, "resource");

    return (text_is(rule, "*") || bytes_are_equal(rule, name)) &&
           (only.size == 0 || bytes_are_equal(only, resource)) &&
           bytes_compare(now, tree_text(suspension, "expirationTimestamp")) < 0;
}

static enum err authorize(const struct admission *admission)
{
    struct writing *writing = admission->writing;
    struct bytes rule = tree_text(admission->object, "rule");
    struct bytes only = tree_text(admission->object, "resource");
    struct cel_access access = {.verb = bytes_of_string("suspend"),
        .group = bytes_of_string(ADMISSION_GROUP),
        .name = text_is(rule, "*") ? bytes_of(NULL, 0) : rule};

    for (size_t i = 0; admission_suspension_resources[i] != NULL; i++) {
        access.resource = bytes_of_string(admission_suspension_resources[i]);
        if ((only.size == 0 || bytes_are_equal(only, access.resource)) &&
            !admission_chain_authorize(writing, &access)) {
            writing->failure = failure_forbidden(writing->source.arena, admission->kind,
                tree_text(tree_at(admission->object, "metadata"), "name"),
                text_format(writing->source.arena,
                    "User \"%.*s\" cannot suspend resource \"%.*s\" in API group \"%s\"",
                    TEXT_OF(writing->source.caller.user), TEXT_OF(access.resource),
                    ADMISSION_GROUP));
            return ERR_FORBIDDEN;
        }
    }
    return writing->tree.err;
}

enum err admission_suspension_check(const struct admission *admission)
{
    struct writing *writing = admission->writing;
    const struct doc *object = admission->object;
    struct location at_end = location_field(NULL, "expirationTimestamp");
    struct location at_resource = location_field(NULL, "resource");
    struct location at_reason = location_field(NULL, "reason");
    struct bytes end = tree_text(object, "expirationTimestamp");
    struct bytes only = tree_text(object, "resource");
    char latest[TIMESTAMP_SIZE + 1];

    timestamp_write(
        writing->source.now_ms + UINT64_C(1000) * (ADMISSION_SUSPENSION_MAX_S + CLOCK_SKEW_S),
        latest);
    if (bytes_compare(end, bytes_of_string(latest)) > 0) {
        issues_invalid_text(&writing->issues, &at_end, end, "must be at most 24 hours from now");
    }
    if (only.size > 0 && !schema_list_has(admission_suspension_resources, only)) {
        issues_unsupported(&writing->issues, &at_resource, only, admission_suspension_resources);
    }
    if (tree_text(object, "reason").size > REASON_MAX) {
        issues_too_long(&writing->issues, &at_reason, REASON_MAX);
    }
    return writing->source.caller.user.size == 0 || writing->source.caller.is_controller
               ? ERR_OK
               : authorize(admission);
}
