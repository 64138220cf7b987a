/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/admission/admission_limits.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/auto.h"
#include "base/buffer.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/pod/pod_resources.h"
#include "state/object_doc.h"
#include "state/view_resource.h"

#define ANNOTATION "kubernetes.io/limit-ranger"

enum {
    TEXT_MAX = 64 << 10,
    RESOURCE_SIZE = 320 /* A resource name: domain, slash, 63 characters and terminator. */
};

enum err admission_limits_read(
    const struct view *view, struct bytes namespace, struct tree *tree, struct doc *out_limits)
{
    const struct schema_kind *kind = builtin_kind(KIND_LIMIT_RANGE);
    struct view_list list;
    struct object *object;
    enum err err = view_list_kind(&list, view, kind, namespace);

    *out_limits = doc_array();
    TRY(err);
    while ((object = view_list_next(&list)) != NULL) {
        struct doc doc;

        TRY(object_doc_of(object, kind, 0, tree->arena, &doc));
        tree_append(tree, out_limits, doc);
        TRY(tree->err);
    }
    return ERR_OK;
}

/* -- Texts ------------------------------------------------------------------------------------- */

/* Append printf-style text, truncating it if necessary. */
__attribute__((format(printf, 2, 3))) static void append(
    struct buffer *buffer, const char *format, ...)
{
    char text[1024];
    size_t room = buffer->size_max - buffer->size, size;
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    size = strlen(text);
    if (buffer_append(buffer, text, size < room ? size : room) != ERR_OK) {
        buffer->size_max = buffer->size; /* Ignore all further text. */
    }
}

/* -- Defaults ---------------------------------------------------------------------------------- */

/* Append the names of the `defaults` that `existing` lacks. Returns false if there are none. */
static bool list_missing(
    struct buffer *notes, const struct doc *defaults, const struct doc *existing)
{
    const char *first_separator = notes->size > 0 ? "; " : "";
    bool is_first = true;

    for (uint32_t i = 0; i < tree_count(defaults); i++) {
        struct bytes name = doc_key(&defaults->members[i]);

        if (doc_get(existing, name) == NULL) {
            append(notes, "%s%.*s", is_first ? first_separator : ", ", TEXT_OF(name));
            is_first = false;
        }
    }
    return !is_first;
}

static void fill_container(struct tree *tree, struct doc *container, const struct doc *item,
    const char *what, struct buffer *notes)
{
    static const struct {
        const char *defaults, *part, *word;
    } parts[] = {{"defaultRequest", "requests", "request"}, {"default", "limits", "limit"}};
    struct doc *resources = tree_object_in(tree, container, "resources");

    for (unsigned i = 0; resources != NULL && i < 2; i++) {
        const struct doc *defaults = tree_at(item, parts[i].defaults);

        if (list_missing(notes, defaults, tree_at(resources, parts[i].part))) {
            append(notes, " %s for %s %.*s", parts[i].word, what,
                TEXT_OF(GET_TEXT(container, Container.name)));
            tree_fill(tree, resources, parts[i].part, defaults);
        }
    }
}

static void fill_containers(
    struct tree *tree, struct doc *spec, const struct doc *item, struct buffer *notes)
{
    static const struct {
        const char *list, *what;
    } parts[] = {{"containers", "container"}, {"initContainers", "init container"}};

    for (unsigned i = 0; i < 2; i++) {
        struct doc *containers = tree_member(spec, parts[i].list);

        for (uint32_t k = 0; containers != NULL && k < tree_count(containers); k++) {
            fill_container(tree, &containers->elements[k], item, parts[i].what, notes);
        }
    }
}

static void annotate(struct tree *tree, struct doc *pod, struct bytes notes)
{
    struct doc *metadata = tree_object_in(tree, pod, "metadata");
    struct doc *annotations =
        metadata == NULL ? NULL : tree_object_in(tree, metadata, "annotations");

    if (annotations != NULL) {
        tree_set(tree, annotations, ANNOTATION,
            tree_format(tree, "LimitRanger plugin set: %.*s", TEXT_OF(notes)));
    }
}

void admission_limits_fill(struct tree *tree, const struct doc *limits, struct doc *pod)
{
    FOR_EACH (limit, limits) {
        const struct doc *items = GET(limit, LimitRange.spec.limits);
        struct doc *spec = tree_object_in(tree, pod, "spec");
        AUTO(buffer_deinit) struct buffer notes = {0};

        buffer_init(&notes, TEXT_MAX);
        for (uint32_t k = 0; spec != NULL && k < tree_count(items); k++) {
            if (TEXT_IS(&items->elements[k], LimitRangeItem.type, "Container")) {
                fill_containers(tree, spec, &items->elements[k], &notes);
            }
        }
        if (notes.size > 0) {
            annotate(tree, pod, buffer_bytes(&notes));
        }
    }
}

/* -- Bounds ------------------------------------------------------------------------------------ */

/* The request and limit for one resource. */
struct amounts {
    struct bytes type, resource;
    bool has_request, has_limit;
    struct quantity request, limit;
};

/* A comma-separated list of violations. */
struct violations {
    struct buffer *text;
    uint32_t count;
};

/* A quantity formatted for a message. */
struct formatted {
    char text[QUANTITY_TEXT_MAX + 1];
};

static struct formatted as_text(const struct quantity *quantity)
{
    struct formatted formatted;

    formatted.text[quantity_write(quantity, formatted.text)] = '\0';
    return formatted;
}

/* Start another violation, and return the buffer for its text. */
static struct buffer *begin(struct violations *violations)
{
    if (violations->count++ > 0) {
        append(violations->text, ", ");
    }
    return violations->text;
}

static void check_min(
    struct violations *violations, const struct amounts *amounts, const struct quantity *bound)
{
    if (!amounts->has_request) {
        append(begin(violations), "minimum %.*s usage per %.*s is %s.  No request is specified",
            TEXT_OF(amounts->resource), TEXT_OF(amounts->type), as_text(bound).text);
    } else if (quantity_compare(&amounts->request, bound) < 0) {
        append(begin(violations), "minimum %.*s usage per %.*s is %s, but request is %s",
            TEXT_OF(amounts->resource), TEXT_OF(amounts->type), as_text(bound).text,
            as_text(&amounts->request).text);
    } else if (amounts->has_limit && quantity_compare(&amounts->limit, bound) < 0) {
        append(begin(violations), "minimum %.*s usage per %.*s is %s, but limit is %s",
            TEXT_OF(amounts->resource), TEXT_OF(amounts->type), as_text(bound).text,
            as_text(&amounts->limit).text);
    }
}

/* A claim has no limit, so its request is checked. */
static void check_max(
    struct violations *violations, const struct amounts *amounts, const struct quantity *bound)
{
    bool is_claim = text_is(amounts->type, "PersistentVolumeClaim");

    if (is_claim ? !amounts->has_request : !amounts->has_limit) {
        append(begin(violations), "maximum %.*s usage per %.*s is %s.  No %s is specified",
            TEXT_OF(amounts->resource), TEXT_OF(amounts->type), as_text(bound).text,
            is_claim ? "request" : "limit");
    } else if (amounts->has_limit && quantity_compare(&amounts->limit, bound) > 0) {
        append(begin(violations), "maximum %.*s usage per %.*s is %s, but limit is %s",
            TEXT_OF(amounts->resource), TEXT_OF(amounts->type), as_text(bound).text,
            as_text(&amounts->limit).text);
    } else if (amounts->has_request && quantity_compare(&amounts->request, bound) > 0) {
        append(begin(violations), "maximum %.*s usage per %.*s is %s, but request is %s",
            TEXT_OF(amounts->resource), TEXT_OF(amounts->type), as_text(bound).text,
            as_text(&amounts->request).text);
    }
}

static void check_ratio(
    struct violations *violations, const struct amounts *amounts, const struct quantity *bound)
{
    char ratio[QUANTITY_TEXT_MAX];

    if (!amounts->has_request || amounts->request.nanos <= 0) {
        append(begin(violations),
            "%.*s max limit to request ratio per %.*s is %s, but no request is specified or "
            "request is 0",
            TEXT_OF(amounts->resource), TEXT_OF(amounts->type), as_text(bound).text);
    } else if (!amounts->has_limit || amounts->limit.nanos <= 0) {
        append(begin(violations),
            "%.*s max limit to request ratio per %.*s is %s, but no limit is specified or limit is "
            "0",
            TEXT_OF(amounts->resource), TEXT_OF(amounts->type), as_text(bound).text);
    } else if (quantity_compare_ratio(&amounts->limit, &amounts->request, bound) > 0) {
        quantity_write_ratio(&amounts->limit, &amounts->request, ratio);
        append(begin(violations),
            "%.*s max limit to request ratio per %.*s is %s, but provided ratio is %s",
            TEXT_OF(amounts->resource), TEXT_OF(amounts->type), as_text(bound).text, ratio);
    }
}

static bool read_amount(const struct doc *resources, const char *part, struct bytes resource,
    struct quantity *out_amount)
{
    const struct doc *text = doc_get(tree_at(resources, part), resource);

    return text != NULL && quantity_parse(doc_bytes(text), out_amount) == ERR_OK;
}

static void read_resources(const struct doc *resources, struct amounts *amounts)
{
    amounts->has_request = read_amount(resources, "requests", amounts->resource, &amounts->request);
    amounts->has_limit = read_amount(resources, "limits", amounts->resource, &amounts->limit);
}

static void read_claim(const struct doc *resources, struct amounts *amounts)
{
    read_resources(resources, amounts);
    amounts->has_limit = false; /* Limits have no meaning for claims. */
}

/* Use the pod-level resources if set, and otherwise the total of the containers. */
static void read_pod(const struct doc *spec, struct amounts *amounts)
{
    const struct doc *own = GET(spec, PodSpec.resources);
    struct pod_resources requests, limits;
    char name[RESOURCE_SIZE];

    (void)snprintf(name, sizeof name, "%.*s", TEXT_OF(amounts->resource));
    requests = pod_resources_of_containers(spec, "requests", name);
    limits = pod_resources_of_containers(spec, "limits", name);
    read_resources(own, amounts);
    if (!amounts->has_request) {
        amounts->has_request = requests.is_any;
        amounts->request = requests.amount;
    }
    if (!amounts->has_limit) {
        amounts->has_limit = limits.is_any;
        amounts->limit = limits.amount;
    }
}

/* Check `subject` against one LimitRangeItem. `read_amounts` extracts its request and limit. */
static void check_item(struct violations *violations, const struct doc *item,
    const struct doc *subject,
    void (*read_amounts)(const struct doc *subject, struct amounts *amounts))
{
    static const struct {
        const char *name;
        void (*check)(struct violations *violations, const struct amounts *amounts,
            const struct quantity *bound);
    } rules[] = {{"min", check_min}, {"max", check_max}, {"maxLimitRequestRatio", check_ratio}};
    struct amounts amounts = {.type = GET_TEXT(item, LimitRangeItem.type)};

    for (unsigned i = 0; i < sizeof rules / sizeof rules[0]; i++) {
        const struct doc *bounds = tree_at(item, rules[i].name);

        for (uint32_t k = 0; k < tree_count(bounds); k++) {
            struct quantity bound;

            amounts.resource = doc_key(&bounds->members[k]);
            if (quantity_parse(doc_bytes(&bounds->members[k].value), &bound) == ERR_OK) {
                read_amounts(subject, &amounts);
                rules[i].check(violations, &amounts, &bound);
            }
        }
    }
}

static void check_containers(
    struct violations *violations, const struct doc *item, const struct doc *containers)
{
    FOR_EACH (container, containers) {
        check_item(violations, item, GET(container, Container.resources), read_resources);
    }
}

/* Check the spec of a pod or claim against the items of one LimitRange. */
static void check_spec(
    struct violations *violations, const struct doc *items, const struct doc *spec, bool is_claim)
{
    FOR_EACH (item, items) {
        struct bytes type = GET_TEXT(item, LimitRangeItem.type);

        if (is_claim && text_is(type, "PersistentVolumeClaim")) {
            check_item(
                violations, item, GET(spec, PersistentVolumeClaimSpec.resources), read_claim);
        } else if (!is_claim && text_is(type, "Container")) {
            check_containers(violations, item, GET(spec, PodSpec.containers));
            check_containers(violations, item, GET(spec, PodSpec.initContainers));
        } else if (!is_claim && text_is(type, "Pod")) {
            check_item(violations, item, spec, read_pod);
        }
    }
}

/* Report all violations of the first LimitRange that has any. */
static struct bytes check_limits(
    struct tree *tree, const struct doc *limits, const struct doc *object, bool is_claim)
{
    AUTO(buffer_deinit) struct buffer buffer = {.size_max = TEXT_MAX};
    struct violations violations = {.text = &buffer};
    struct bytes text;

    for (uint32_t i = 0; i < tree_count(limits) && violations.count == 0; i++) {
        check_spec(&violations, GET(&limits->elements[i], LimitRange.spec.limits),
            GET(object, Object.spec), is_claim);
    }
    text = buffer_bytes(&buffer);
    return violations.count > 1 ? text_format(tree->arena, "[%.*s]", TEXT_OF(text))
                                : text_format(tree->arena, "%.*s", TEXT_OF(text));
}

struct bytes admission_limits_check_pod(
    struct tree *tree, const struct doc *limits, const struct doc *pod)
{
    return check_limits(tree, limits, pod, false);
}

struct bytes admission_limits_check_claim(
    struct tree *tree, const struct doc *limits, const struct doc *claim)
{
    return check_limits(tree, limits, claim, true);
}
