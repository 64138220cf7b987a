/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/cell.h"

#include <stdlib.h>

#include "base/auto.h"
#include "schema/label_selector.h"
#include "schema/moment.h"

struct doc cell_of_time(struct tree *tree, const struct doc *time, int64_t now)
{
    char text[MOMENT_TEXT_MAX];
    struct moment moment;

    if (time == NULL || time->type != DOC_STRING ||
        moment_parse(doc_bytes(time), &moment) != ERR_OK) {
        return doc_text("<unknown>");
    }
    return tree_copy_text(tree, bytes_of(text, moment_write_age(now - moment.seconds, text)));
}

struct doc cell_age(struct tree *tree, const struct doc *object, int64_t now)
{
    return cell_of_time(tree, tree_at(object, "metadata.creationTimestamp"), now);
}

struct doc cell_text_or(const struct doc *value, const char *otherwise)
{
    return value != NULL && value->type == DOC_STRING && value->count > 0 ? *value
                                                                          : doc_text(otherwise);
}

void cell_append(struct buffer *buffer, struct bytes text)
{
    size_t room = buffer->size_max - buffer->size;

    if (buffer_append(buffer, text.base, text.size < room ? text.size : room) != ERR_OK) {
        return;
    }
}

void cell_append_listed(struct buffer *buffer, struct bytes text)
{
    cell_append(buffer, bytes_of_string(buffer->size == 0 ? "" : ","));
    cell_append(buffer, text);
}

/* -- Configuration, leases, events ------------------------------------------------------------- */

struct doc cell_config_map_data(struct tree *tree, const struct doc *object, int64_t now)
{
    (void)tree;
    (void)now;
    return doc_int(
        (int64_t)tree_count(tree_at(object, "data")) + tree_count(tree_at(object, "binaryData")));
}

struct doc cell_secret_data(struct tree *tree, const struct doc *object, int64_t now)
{
    (void)tree;
    (void)now;
    return doc_int(tree_count(tree_at(object, "data")));
}

struct doc cell_lease_holder(struct tree *tree, const struct doc *object, int64_t now)
{
    (void)tree;
    (void)now;
    return cell_text_or(tree_at(object, "spec.holderIdentity"), "");
}

/* The first of several paths that has a value: both forms of an event are shown alike. */
static const struct doc *first_of(const struct doc *object, const char *const *paths)
{
    const struct doc *found = NULL;

    for (; found == NULL && *paths != NULL; paths++) {
        found = tree_at(object, *paths);
    }
    return found;
}

struct doc cell_event_last_seen(struct tree *tree, const struct doc *object, int64_t now)
{
    static const char *const paths[] = {"series.lastObservedTime", "lastTimestamp",
        "deprecatedLastTimestamp", "firstTimestamp", "deprecatedFirstTimestamp", "eventTime", NULL};

    return cell_of_time(tree, first_of(object, paths), now);
}

struct doc cell_event_first_seen(struct tree *tree, const struct doc *object, int64_t now)
{
    static const char *const paths[] = {
        "firstTimestamp", "deprecatedFirstTimestamp", "eventTime", NULL};

    return cell_of_time(tree, first_of(object, paths), now);
}

struct doc cell_event_object(struct tree *tree, const struct doc *object, int64_t now)
{
    static const char *const paths[] = {"involvedObject", "regarding", NULL};
    const struct doc *about = first_of(object, paths);
    struct bytes kind = tree_text(about, "kind"), name = tree_text(about, "name");
    AUTO(buffer_deinit) struct buffer text = {0};

    (void)now;
    buffer_init(&text, CELL_SIZE_MAX);
    for (size_t i = 0; i < kind.size; i++) {
        uint8_t c = kind.base[i];

        c = c >= 'A' && c <= 'Z' ? (uint8_t)(c - 'A' + 'a') : c;
        cell_append(&text, bytes_of(&c, 1));
    }
    if (name.size > 0) {
        cell_append(&text, bytes_of_string("/"));
        cell_append(&text, name);
    }
    return tree_copy_text(tree, buffer_bytes(&text));
}

struct doc cell_event_source(struct tree *tree, const struct doc *object, int64_t now)
{
    static const char *const components[] = {"source.component", "deprecatedSource.component",
        "reportingComponent", "reportingController", NULL};
    static const char *const hosts[] = {
        "source.host", "deprecatedSource.host", "reportingInstance", NULL};
    const struct doc *component = NULL, *host = NULL;

    (void)now;
    for (size_t i = 0; component == NULL && components[i] != NULL; i++) {
        const struct doc *found = tree_at(object, components[i]);

        component = found != NULL && found->count > 0 ? found : NULL;
    }
    for (size_t i = 0; host == NULL && hosts[i] != NULL; i++) {
        const struct doc *found = tree_at(object, hosts[i]);

        host = found != NULL && found->count > 0 ? found : NULL;
    }
    if (component == NULL || host == NULL) {
        return cell_text_or(component, "");
    }
    return tree_format(
        tree, "%.*s, %.*s", (int)component->count, component->text, (int)host->count, host->text);
}

struct doc cell_event_message(struct tree *tree, const struct doc *object, int64_t now)
{
    static const char *const paths[] = {"message", "note", NULL};
    const struct doc *message = first_of(object, paths);
    size_t start = 0, size = message == NULL ? 0 : message->count;

    (void)now;
    while (start < size && memchr(" \t\r\n", message->text[start], 4) != NULL) {
        start++;
    }
    while (size > start && memchr(" \t\r\n", message->text[size - 1], 4) != NULL) {
        size--;
    }
    return size == start ? doc_text("")
                         : tree_copy_text(tree, bytes_of(message->text + start, size - start));
}

struct doc cell_event_count(struct tree *tree, const struct doc *object, int64_t now)
{
    static const char *const paths[] = {"series.count", "count", "deprecatedCount", NULL};
    const struct doc *count = first_of(object, paths);

    (void)tree;
    (void)now;
    return count == NULL || count->integer == 0 ? doc_int(1) : *count;
}

/* -- Deployments and the like ------------------------------------------------------------------ */

static int64_t int_at(const struct doc *object, const char *path)
{
    const struct doc *value = tree_at(object, path);

    return value != NULL && value->type == DOC_INT ? value->integer : 0;
}

struct doc cell_deployment_ready(struct tree *tree, const struct doc *object, int64_t now)
{
    (void)now;
    return tree_format(tree, "%lld/%lld", (long long)int_at(object, "status.readyReplicas"),
        (long long)int_at(object, "spec.replicas"));
}

struct doc cell_deployment_updated(struct tree *tree, const struct doc *object, int64_t now)
{
    (void)tree;
    (void)now;
    return doc_int(int_at(object, "status.updatedReplicas"));
}

struct doc cell_deployment_available(struct tree *tree, const struct doc *object, int64_t now)
{
    (void)tree;
    (void)now;
    return doc_int(int_at(object, "status.availableReplicas"));
}

struct doc cell_replicas_desired(struct tree *tree, const struct doc *object, int64_t now)
{
    (void)tree;
    (void)now;
    return doc_int(int_at(object, "spec.replicas"));
}

struct doc cell_replicas_current(struct tree *tree, const struct doc *object, int64_t now)
{
    (void)tree;
    (void)now;
    return doc_int(int_at(object, "status.replicas"));
}

struct doc cell_replicas_ready(struct tree *tree, const struct doc *object, int64_t now)
{
    (void)tree;
    (void)now;
    return doc_int(int_at(object, "status.readyReplicas"));
}

static struct doc listed_in_containers(
    struct tree *tree, const struct doc *object, const char *name)
{
    const struct doc *job = tree_at(object, "spec.jobTemplate");
    const struct doc *spec = tree_at(job != NULL ? job : object, "spec");
    const struct doc *containers =
        tree_at(spec != NULL ? spec : object, "template.spec.containers");
    AUTO(buffer_deinit) struct buffer text = {0};

    buffer_init(&text, CELL_SIZE_MAX);
    for (uint32_t i = 0; i < tree_count(containers); i++) {
        cell_append_listed(&text, tree_text(&containers->elements[i], name));
    }
    return tree_copy_text(tree, buffer_bytes(&text));
}

struct doc cell_template_containers(struct tree *tree, const struct doc *object, int64_t now)
{
    (void)now;
    return listed_in_containers(tree, object, "name");
}

struct doc cell_template_images(struct tree *tree, const struct doc *object, int64_t now)
{
    (void)now;
    return listed_in_containers(tree, object, "image");
}

static int compare_requirements(const void *left, const void *right)
{
    const struct label_requirement *a = left, *b = right;

    return bytes_compare(a->key, b->key);
}

struct doc cell_of_selector(struct tree *tree, const struct doc *selector_doc)
{
    struct label_selector selector;
    AUTO(buffer_deinit) struct buffer text = {0};

    if (tree->err != ERR_OK ||
        label_selector_read(selector_doc, tree->arena, &selector) != ERR_OK) {
        return doc_text("<error>");
    }
    if (selector.count > 1) {
        qsort(selector.items, selector.count, sizeof *selector.items, compare_requirements);
    }
    buffer_init(&text, CELL_SIZE_MAX);
    if (label_selector_write(&selector, &text) == ERR_NO_MEMORY) {
        tree->err = ERR_NO_MEMORY;
    }
    return text.size == 0 ? doc_text("<none>") : tree_copy_text(tree, buffer_bytes(&text));
}

struct doc cell_selector(struct tree *tree, const struct doc *object, int64_t now)
{
    (void)now;
    return cell_of_selector(tree, tree_at(object, "spec.selector"));
}

struct doc cell_template_labels(struct tree *tree, const struct doc *object, int64_t now)
{
    struct doc selector = doc_object();

    (void)now;
    tree_fill(tree, &selector, "matchLabels", tree_at(object, "template.metadata.labels"));
    return cell_of_selector(tree, &selector);
}

/* -- Bindings ---------------------------------------------------------------------------------- */

struct doc cell_binding_role(struct tree *tree, const struct doc *object, int64_t now)
{
    const struct doc *role = tree_at(object, "roleRef");
    struct bytes kind = tree_text(role, "kind"), name = tree_text(role, "name");

    (void)now;
    return tree_format(tree, "%.*s/%.*s", (int)kind.size, kind.base, (int)name.size, name.base);
}

static struct doc listed_subjects(struct tree *tree, const struct doc *object, const char *kind)
{
    const struct doc *subjects = tree_at(object, "subjects");
    AUTO(buffer_deinit) struct buffer text = {0};

    buffer_init(&text, CELL_SIZE_MAX);
    for (uint32_t i = 0; i < tree_count(subjects); i++) {
        const struct doc *subject = &subjects->elements[i];
        struct bytes namespace = tree_text(subject, "namespace");

        if (!tree_is_word(tree_text(subject, "kind"), kind)) {
            continue;
        }
        cell_append(&text, bytes_of_string(text.size == 0 ? "" : ", "));
        if (tree_is_word(bytes_of_string(kind), "ServiceAccount")) {
            cell_append(&text, namespace);
            cell_append(&text, bytes_of_string("/"));
        }
        cell_append(&text, tree_text(subject, "name"));
    }
    return tree_copy_text(tree, buffer_bytes(&text));
}

struct doc cell_binding_users(struct tree *tree, const struct doc *object, int64_t now)
{
    (void)now;
    return listed_subjects(tree, object, "User");
}

struct doc cell_binding_groups(struct tree *tree, const struct doc *object, int64_t now)
{
    (void)now;
    return listed_subjects(tree, object, "Group");
}

struct doc cell_binding_accounts(struct tree *tree, const struct doc *object, int64_t now)
{
    (void)now;
    return listed_subjects(tree, object, "ServiceAccount");
}
