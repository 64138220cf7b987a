/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and names the levels and versions of pod_security.h. */
#include <stdio.h>

#include "base/text.h"
#include "schema/field/field.h"
#include "schema/pod/pod_security.h"

static const char *const levels[] = {"privileged", "baseline", "restricted"};
static const char *const modes[] = {"enforce", "audit", "warn"};

static bool read_level(struct bytes text, enum pod_security_level *out_level)
{
    for (size_t i = 0; i < sizeof levels / sizeof levels[0]; i++) {
        if (text_is(text, levels[i])) {
            *out_level = (enum pod_security_level)i;
            return true;
        }
    }
    *out_level = POD_SECURITY_RESTRICTED;
    return false;
}

/* Parse a version such as "latest" or "v1.24". */
static bool read_version(struct bytes text, uint32_t *out_minor)
{
    uint64_t minor;
    struct bytes digits = text;

    *out_minor = POD_SECURITY_LATEST;
    if (text_is(text, "latest")) {
        return true;
    }
    if (!text_begins(text, "v1.")) {
        return false;
    }
    digits.base += 3;
    digits.size -= 3;
    if (!text_read_uint(digits, &minor) || minor >= POD_SECURITY_LATEST ||
        (digits.base[0] == '0' && digits.size > 1)) {
        return false;
    }
    *out_minor = (uint32_t)minor;
    return true;
}

struct pod_security pod_security_of(
    const struct doc *namespace, struct bytes defaults, enum pod_security_mode mode)
{
    const struct doc *labels = GET(namespace, Namespace.metadata.labels);
    struct pod_security security = {.minor = POD_SECURITY_LATEST};
    char key[64];
    const struct doc *value;
    struct bytes item, name;

    while (text_next(&defaults, ',', &item) && text_next(&item, '=', &name)) {
        if (text_is(name, modes[mode])) {
            (void)read_level(item, &security.level);
        } else if (text_begins(name, modes[mode])) {
            (void)read_version(item, &security.minor);
        }
    }
    if (labels == NULL) {
        return security;
    }
    (void)snprintf(key, sizeof key, POD_SECURITY_PREFIX "%s", modes[mode]);
    value = doc_get(labels, bytes_of_string(key));
    if (value != NULL && value->type == DOC_STRING) {
        (void)read_level(doc_bytes(value), &security.level);
    }
    (void)snprintf(key, sizeof key, POD_SECURITY_PREFIX "%s-version", modes[mode]);
    value = doc_get(labels, bytes_of_string(key));
    if (value != NULL && value->type == DOC_STRING) {
        (void)read_version(doc_bytes(value), &security.minor);
    }
    return security;
}

const char *pod_security_label_error(struct bytes key, struct bytes value)
{
    enum pod_security_level level;
    uint32_t minor;

    for (size_t i = 0; i < POD_SECURITY_MODES; i++) {
        char name[64];

        (void)snprintf(name, sizeof name, POD_SECURITY_PREFIX "%s", modes[i]);
        if (text_is(key, name)) {
            return read_level(value, &level) ? NULL
                                             : "must be one of privileged, baseline, restricted";
        }
        (void)snprintf(name, sizeof name, POD_SECURITY_PREFIX "%s-version", modes[i]);
        if (text_is(key, name)) {
            return read_version(value, &minor) ? NULL : "must be \"latest\" or \"v1.x\"";
        }
    }
    return NULL;
}

struct bytes pod_security_name(struct arena *arena, const struct pod_security *security)
{
    const char *level = levels[security->level];

    return security->minor == POD_SECURITY_LATEST
               ? text_format(arena, "%s:latest", level)
               : text_format(arena, "%s:v1.%u", level, security->minor);
}
