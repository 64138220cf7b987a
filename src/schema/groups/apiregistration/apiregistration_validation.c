/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text.h"
#include "schema/validation/validate.h"

enum { GROUP_PRIORITY_MAX = 20000, VERSION_PRIORITY_MAX = 1000, PORT_MAX = 65535 };

/* A local APIService is served by this server, so it may not have TLS settings. */
static void check_local(
    struct validation *validation, const struct doc *spec, const struct location *at)
{
    if (GET_TEXT(spec, APIServiceSpec.caBundle).size > 0) {
        validate_fail(validation, spec, at, FIELD(APIServiceSpec.caBundle),
            "local APIServices may not have a caBundle");
    }
    if (GET_BOOL(spec, APIServiceSpec.insecureSkipTLSVerify)) {
        validate_fail(validation, spec, at, FIELD(APIServiceSpec.insecureSkipTLSVerify),
            "local APIServices may not have insecureSkipTLSVerify");
    }
}

static void check_service(
    struct validation *validation, const struct doc *spec, const struct location *at)
{
    validate_required(validation, spec, at, FIELD(APIServiceSpec.service.namespace), "");
    validate_required(validation, spec, at, FIELD(APIServiceSpec.service.name), "");
    validate_range(validation, spec, at, FIELD(APIServiceSpec.service.port), 1, PORT_MAX,
        "port is not valid: must be between 1 and 65535, inclusive");
    if (GET_BOOL(spec, APIServiceSpec.insecureSkipTLSVerify) &&
        GET_TEXT(spec, APIServiceSpec.caBundle).size > 0) {
        validate_fail(validation, spec, at, FIELD(APIServiceSpec.insecureSkipTLSVerify),
            "may not be true if caBundle is present");
    }
}

static void check_name(struct validation *validation, struct bytes group, struct bytes version)
{
    struct arena *arena = validation->issues->arena;
    const struct doc *name = GET(validation->object, Object.metadata.name);
    struct bytes needed = text_format(arena, "%.*s.%.*s", TEXT_OF(version), TEXT_OF(group));
    const struct location *metadata = PATH_TO(NULL, Object.metadata);
    const struct doc *prefix = GET(validation->object, Object.metadata.generateName);
    struct bytes detail;

    if (prefix != NULL && !bytes_are_equal(doc_bytes(prefix), needed)) {
        issues_add(validation->issues, ISSUE_INVALID, PATH_TO(metadata, ObjectMeta.generateName),
            prefix, "must be `spec.version+\".\"+spec.group`: \"%.*s\"", TEXT_OF(needed));
    }
    if (name != NULL && !bytes_are_equal(doc_bytes(name), needed)) {
        detail = text_format(
            arena, "must be `spec.version+\".\"+spec.group`: \"%.*s\"", TEXT_OF(needed));
        issues_invalid(validation->issues, PATH_TO(metadata, ObjectMeta.name), name,
            detail.base == NULL ? "" : (const char *)detail.base);
    }
}

void checked_registration(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    struct bytes group = GET_TEXT(value, APIServiceSpec.group);
    struct bytes version = GET_TEXT(value, APIServiceSpec.version);
    const struct location *at_group = PATH_TO(at, APIServiceSpec.group);

    check_name(validation, group, version);
    if (group.size > 0) {
        checked_syntax(validation, SCHEMA_FORMAT_dns_subdomain, group, at_group);
    } else if (!text_is(version, "v1")) {
        issues_required(validation->issues, at_group,
            "only v1 may have an empty group and it better be legacy kube");
    }
    validate_format(
        validation, value, at, FIELD(APIServiceSpec.version), SCHEMA_FORMAT_letter_label);
    validate_range(validation, value, at, FIELD(APIServiceSpec.groupPriorityMinimum), 1,
        GROUP_PRIORITY_MAX, "must be positive and less than 20000");
    validate_range(validation, value, at, FIELD(APIServiceSpec.versionPriority), 1,
        VERSION_PRIORITY_MAX, "must be positive and less than 1000");
    if (!HAS(value, APIServiceSpec.service)) {
        check_local(validation, value, at);
    } else {
        check_service(validation, value, at);
    }
}
