/* SPDX-License-Identifier: Apache-2.0 */
#include <string.h>

#include "base/auto.h"
#include "base/base64.h"
#include "base/text.h"
#include "schema/builtin.h"
#include "schema/checked.h"
#include "schema/tree.h"

enum {
    REQUEST_MAX = 64 << 10,
    SECONDS_MIN = 600,
    USAGES_MAX = 32, /* More than the table lists. */
    SIGNER_MAX = 571 /* Domain and path, as Kubernetes bounds them. */
};

/* Only the frame: who signs reads what is in it. */
void checked_signing_request(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    static const char begin[] = "-----BEGIN CERTIFICATE REQUEST-----";
    AUTO(buffer_deinit) struct buffer text = {.size_max = REQUEST_MAX};

    if (value == NULL || base64_decode(doc_bytes(value), &text) != ERR_OK || text.size == 0 ||
        memmem(text.base, text.size, begin, sizeof begin - 1) == NULL) {
        issues_invalid(validation->issues, at, value, "PEM block type must be CERTIFICATE REQUEST");
    }
}

void checked_signing_usages(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    const char *const *usages =
        schema_field_at(builtin_kind(KIND_CERTIFICATE_SIGNING_REQUEST)->object, "spec.usages")
            ->values;
    bool is_seen[USAGES_MAX] = {0};

    for (uint32_t i = 0; i < tree_count(value); i++) {
        struct location below = location_index(at, i);
        struct bytes usage = doc_bytes(&value->elements[i]);
        size_t place = 0;

        while (usages[place] != NULL && !tree_is_word(usage, usages[place])) {
            place++;
        }
        if (usages[place] == NULL) {
            issues_unsupported(validation->issues, &below, usage, usages);
        } else if (is_seen[place]) {
            issues_duplicate(validation->issues, &below, &value->elements[i]);
        }
        is_seen[place] = true;
    }
}

void checked_signer_name(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    struct bytes path = value == NULL ? bytes_of(NULL, 0) : doc_bytes(value);
    struct bytes domain;

    if (path.size == 0) {
        return; /* It is required: that was said. */
    }
    if (!text_next(&path, '/', &domain) || path.size == 0 || domain.size == 0 ||
        memchr(domain.base, '.', domain.size) == NULL ||
        memchr(path.base, '/', path.size) != NULL) {
        issues_invalid(validation->issues, at, value,
            "must be a fully qualified domain and path of the form 'example.com/signer-name'");
        return;
    }
    checked_syntax(validation, SCHEMA_FORMAT_dns_subdomain, domain, at);
    checked_syntax(validation, SCHEMA_FORMAT_dns_subdomain, path, at);
    if (value->count > SIGNER_MAX) {
        issues_too_long(validation->issues, at, SIGNER_MAX);
    }
}

void checked_signing_seconds(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    if (value != NULL && value->type == DOC_INT && value->integer < SECONDS_MIN) {
        issues_invalid(validation->issues, at, value,
            "may not specify a duration less than 600 seconds (10 minutes)");
    }
}
