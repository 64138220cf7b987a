/* SPDX-License-Identifier: Apache-2.0 */
#include "server/autoscaler/metric_query.h"

#include <stdio.h>

#include "api/http/url.h"
#include "base/auto.h"
#include "base/text.h"
#include "controllers/autoscaler/autoscaler_metric.h"
#include "controllers/autoscaler/autoscaler_reference.h"
#include "schema/builtin.h"
#include "schema/field/condition.h"
#include "schema/field/field.h"
#include "schema/label_selector.h"
#include "schema/schema.h"
#include "state/object_doc.h"
#include "state/view_resource.h"

enum { PATH_MAX_SIZE = 64 << 10, SELECTOR_MAX = 32 << 10, NAME_MAX_SIZE = 64 };

static bool is_unavailable(const struct object *service, struct arena *arena)
{
    struct doc doc;

    return object_doc_of(service, builtin_kind(KIND_API_SERVICE), 0, arena, &doc) == ERR_OK &&
           TEXT_IS(condition_find(&doc, "Available"), Condition.status, "False");
}

static const struct object *find_service(
    const struct view *view, const char *version, const char *group)
{
    char name[NAME_MAX_SIZE];

    (void)snprintf(name, sizeof name, "%s.%s", version, group);
    return view_get_named(
        view, "apiregistration.k8s.io", "apiservices", VIEW_NO_NAMESPACE, bytes_of_string(name));
}

/* The version of `group` to use, or NULL. A former adapter may have left the newer one behind. */
static const char *version_of(const struct view *view, const char *group, struct arena *arena)
{
    const struct object *newer = find_service(view, "v1beta2", group);
    const struct object *older = find_service(view, "v1beta1", group);

    if (newer != NULL &&
        (older == NULL || !is_unavailable(newer, arena) || is_unavailable(older, arena))) {
        return "v1beta2";
    }
    return older != NULL ? "v1beta1" : NULL;
}

/* client-go takes an external metric's name for a resource, and so sends it in lower case
 * (kubernetes, client-go/rest/request.go, URL). */
static struct bytes lower_case(struct bytes text, struct arena *arena)
{
    uint8_t *copy = arena_copy(arena, text);

    for (size_t i = 0; copy != NULL && i < text.size; i++) {
        copy[i] = copy[i] >= 'A' && copy[i] <= 'Z' ? (uint8_t)(copy[i] - 'A' + 'a') : copy[i];
    }
    return copy != NULL ? bytes_of(copy, text.size) : text;
}

struct path {
    struct buffer *text;
    enum err err;
    bool has_query;
};

static void add(struct path *path, const char *text)
{
    if (path->err == ERR_OK) {
        path->err = buffer_append(path->text, text, strlen(text));
    }
}

static void add_segment(struct path *path, struct bytes text)
{
    if (text_is(text, ".") || text_is(text, "..") ||
        (text.size > 0 && memchr(text.base, '/', text.size) != NULL)) {
        path->err = ERR_INVALID;
    }
    add(path, "/");
    if (path->err == ERR_OK) {
        path->err = url_escape(text, path->text);
    }
}

/* Append a selector as a query parameter, unless it selects everything. */
static void add_selector(struct path *path, const char *name, const struct label_selector *selector)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = SELECTOR_MAX};

    if (selector->count == 0 || path->err != ERR_OK) {
        return;
    }
    path->err = label_selector_write(selector, &text);
    if (text.size == 0) {
        return;
    }
    add(path, path->has_query ? "&" : "?");
    path->has_query = true;
    add(path, name);
    add(path, "=");
    if (path->err == ERR_OK) {
        path->err = url_escape(buffer_bytes(&text), path->text);
    }
}

/* Append "/namespaces/NAMESPACE/RESOURCE.GROUP/NAME", or "/namespaces/NAMESPACE/metrics" for any
 * Namespace. The server asks with its own rights, so the path never leaves the autoscaler's. */
static void add_object(const struct view *view, struct path *path, struct bytes namespace,
    const struct doc *described, struct arena *arena)
{
    const struct schema_kind *kind = autoscaler_reference_kind(view, described);
    struct bytes name = GET_TEXT(described, CrossVersionObjectReference.name);

    if (kind == NULL || kind->plural[0] == '\0') {
        path->err = ERR_INVALID;
        return;
    }
    add(path, "/namespaces");
    add_segment(path, namespace);
    if (kind->builtin == KIND_NAMESPACE) {
        add(path, "/metrics");
        return;
    }
    add_segment(path,
        text_format(arena, "%s%s%s", kind->plural, kind->group[0] == '\0' ? "" : ".", kind->group));
    add_segment(path, name);
}

enum err metric_query_path(const struct view *view, struct bytes namespace,
    const struct label_selector *pods, const struct doc *metric, struct arena *arena,
    struct bytes *out_path)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = PATH_MAX_SIZE};
    const char *group = autoscaler_metric_group(metric);
    const char *version = version_of(view, group, arena);
    const struct bytes name =
        GET_TEXT(autoscaler_metric_source(metric), ObjectMetricSource.metric.name);
    const struct doc *source = autoscaler_metric_source(metric);
    const struct doc *described = GET(source, ObjectMetricSource.describedObject);
    bool is_of_pods = TEXT_IS(metric, MetricSpec.type, "Pods");
    bool is_external = TEXT_IS(metric, MetricSpec.type, "External");
    struct path path = {.text = &text};
    struct label_selector selector = {0};

    if (version == NULL) {
        return ERR_NOT_FOUND;
    }
    add(&path, "/apis/");
    add(&path, group);
    add(&path, "/");
    add(&path, version);
    if (described != NULL) {
        add_object(view, &path, namespace, described, arena);
    } else {
        add(&path, "/namespaces");
        add_segment(&path, namespace);
        add(&path, is_of_pods ? "/pods/%2A" : "");
    }
    add_segment(&path, is_external ? lower_case(name, arena) : name);
    if (is_of_pods) {
        add_selector(&path, "labelSelector", pods);
    }
    if (path.err == ERR_OK) {
        path.err =
            label_selector_read(GET(source, ObjectMetricSource.metric.selector), arena, &selector);
    }
    add_selector(&path, is_external ? "labelSelector" : "metricLabelSelector", &selector);
    if (path.err == ERR_OK) {
        *out_path = bytes_of(arena_copy(arena, buffer_bytes(&text)), text.size);
        path.err = out_path->base == NULL ? ERR_NO_MEMORY : ERR_OK;
    }
    return path.err;
}
