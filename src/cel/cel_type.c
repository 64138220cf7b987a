/* SPDX-License-Identifier: Apache-2.0 */
#include "cel/cel_type.h"

#include <stdio.h>

#include "base/check.h"

#define SCALAR(name) [name] = {.kind = name, .size_max = 1}
#define SIZED(name, ...) [name] = {.kind = name, .size_max = CEL_UNBOUNDED, __VA_ARGS__}

static const struct cel_type plain_types[CEL_OBJECT] = {
    SIZED(CEL_DYN),
    SCALAR(CEL_NULL),
    SCALAR(CEL_BOOL),
    SCALAR(CEL_INT),
    SCALAR(CEL_UINT),
    SCALAR(CEL_DOUBLE),
    SIZED(CEL_STRING),
    SIZED(CEL_BYTES),
    SIZED(CEL_LIST, .element = &plain_types[CEL_DYN]),
    SIZED(CEL_MAP, .key = &plain_types[CEL_DYN], .element = &plain_types[CEL_DYN]),
    SCALAR(CEL_TYPE),
    SCALAR(CEL_TIMESTAMP),
    SCALAR(CEL_DURATION),
    SIZED(CEL_OPTIONAL, .element = &plain_types[CEL_DYN]),
    SCALAR(CEL_QUANTITY),
    SCALAR(CEL_URL),
    SCALAR(CEL_IP),
    SCALAR(CEL_CIDR),
    SCALAR(CEL_FORMAT),
    SCALAR(CEL_SEMVER),
    SCALAR(CEL_AUTHORIZER),
    SCALAR(CEL_PATH_CHECK),
    SCALAR(CEL_GROUP_CHECK),
    SCALAR(CEL_RESOURCE_CHECK),
    SCALAR(CEL_DECISION),
};

static const char *const names[CEL_KIND_COUNT] = {
    [CEL_DYN] = "dyn",
    [CEL_NULL] = "null_type",
    [CEL_BOOL] = "bool",
    [CEL_INT] = "int",
    [CEL_UINT] = "uint",
    [CEL_DOUBLE] = "double",
    [CEL_STRING] = "string",
    [CEL_BYTES] = "bytes",
    [CEL_LIST] = "list",
    [CEL_MAP] = "map",
    [CEL_TYPE] = "type",
    [CEL_TIMESTAMP] = "google.protobuf.Timestamp",
    [CEL_DURATION] = "google.protobuf.Duration",
    [CEL_OPTIONAL] = "optional_type",
    [CEL_QUANTITY] = "kubernetes.Quantity",
    [CEL_URL] = "kubernetes.URL",
    [CEL_IP] = "net.IP",
    [CEL_CIDR] = "net.CIDR",
    [CEL_FORMAT] = "kubernetes.NamedFormat",
    [CEL_SEMVER] = "kubernetes.Semver",
    [CEL_AUTHORIZER] = "kubernetes.authorization.Authorizer",
    [CEL_PATH_CHECK] = "kubernetes.authorization.PathCheck",
    [CEL_GROUP_CHECK] = "kubernetes.authorization.GroupCheck",
    [CEL_RESOURCE_CHECK] = "kubernetes.authorization.ResourceCheck",
    [CEL_DECISION] = "kubernetes.authorization.Decision",
    [CEL_OBJECT] = "object",
    [CEL_PARAMETER] = "dyn",
    [CEL_ERROR] = "error",
};

const struct cel_type *cel_type_of(enum cel_kind kind)
{
    CHECK(kind < CEL_OBJECT);
    return &plain_types[kind];
}

const char *cel_kind_name(enum cel_kind kind)
{
    return names[kind];
}

static void append(char *text, const char *part)
{
    size_t size = strlen(text);

    snprintf(text + size, CEL_TYPE_TEXT_MAX - size, "%s", part);
}

/* Append the name of `type`. The recursion is bounded, because it stops once `text` is full. */
static void append_type(char *text, const struct cel_type *type)
{
    append(text, names[type->kind]);
    if (type->element == NULL || strlen(text) == CEL_TYPE_TEXT_MAX - 1) {
        return;
    }
    append(text, "(");
    if (type->key != NULL) {
        append_type(text, type->key);
        append(text, ", ");
    }
    append_type(text, type->element);
    append(text, ")");
}

void cel_type_write(const struct cel_type *type, char out_text[CEL_TYPE_TEXT_MAX])
{
    out_text[0] = '\0';
    append_type(out_text, type);
}
