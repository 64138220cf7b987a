/* SPDX-License-Identifier: Apache-2.0 */
#include <string.h>

#include "base/auto.h"
#include "base/base64.h"
#include "base/text.h"
#include "schema/builtin.h"
#include "schema/tree.h"
#include "schema/validation/validate.h"

enum {
    REQUEST_MAX = 64 << 10,
    SIGNER_MAX = 571 /* Kubernetes' limit for domain and path together. */
};

/* Only the PEM header is checked here. The signer parses the request. */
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
    struct places seen = places_of_strings(&validation->tree, value);

    FOR_EACH_AT (item, below, value, at) {
        if (schema_list_has(usages, doc_bytes(item))) {
            validate_unique_text(validation, item, &below, &seen);
        } else {
            issues_unsupported(validation->issues, &below, doc_bytes(item), usages);
        }
    }
}

void checked_signer_name(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    struct bytes path = value == NULL ? bytes_of(NULL, 0) : doc_bytes(value);
    struct bytes domain;

    if (path.size == 0) {
        return; /* The table has already reported the missing value. */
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
