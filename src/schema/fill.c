/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/fill.h"

#include "base/auto.h"
#include "base/base64.h"

enum { BACK_OFF_LIMIT = 6 /* Pods of a Job that may fail. */ };

/* Every namespace is found by a label with its name. */
void fill_namespace(struct tree *tree, struct doc *object)
{
    struct doc *metadata = tree_object_in(tree, object, "metadata");
    const struct doc *name = metadata == NULL ? NULL : doc_get(metadata, bytes_of_string("name"));
    struct doc *labels;

    if (name == NULL) {
        return;
    }
    struct doc text = *name;

    labels = tree_object_in(tree, metadata, "labels");
    if (labels != NULL) {
        tree_set(tree, labels, "kubernetes.io/metadata.name", text);
    }
}

/* stringData is for writing only: its texts go into data. */
void fill_secret(struct tree *tree, struct doc *object)
{
    const struct doc *texts = tree_at(object, "stringData");
    struct doc given, *data;

    if (tree_count(texts) == 0) {
        return;
    }
    given = *texts;
    (void)doc_object_remove(object, bytes_of_string("stringData"));
    data = tree_object_in(tree, object, "data");
    for (uint32_t i = 0; data != NULL && tree->err == ERR_OK && i < given.count; i++) {
        AUTO(buffer_deinit) struct buffer encoded = {0};

        buffer_init(&encoded, DOC_SIZE_MAX * 2);
        tree->err = base64_encode(doc_bytes(&given.members[i].value), &encoded);
        tree_set_bytes(
            tree, data, doc_key(&given.members[i]), tree_copy_text(tree, buffer_bytes(&encoded)));
    }
}

/* The one network stands in the list as well, and what nobody reserved is there for pods. */
void fill_node(struct tree *tree, struct doc *object)
{
    struct doc *spec = tree_member(object, "spec"), *status = tree_member(object, "status");
    const struct doc *network = tree_at(spec, "podCIDR"), *networks = tree_at(spec, "podCIDRs");

    if (network != NULL && !doc_is_equal(network, tree_at(networks, "0"))) {
        struct doc list = doc_array();

        tree_append(tree, &list, *network);
        tree_set(tree, spec, "podCIDRs", list);
    } else if (network == NULL && tree_count(networks) > 0) {
        struct doc first = networks->elements[0];

        tree_set(tree, spec, "podCIDR", first);
    }
    if (tree_at(status, "capacity") != NULL && tree_at(status, "allocatable") == NULL) {
        struct doc capacity = tree_shallow(tree, tree_at(status, "capacity"));

        tree_set(tree, status, "allocatable", capacity);
    }
}

/* Only a rolling update has a measure. */
void fill_strategy(struct tree *tree, struct doc *object)
{
    struct bytes type = tree_text(object, "type");

    if ((type.size == 0 || tree_is_word(type, "RollingUpdate")) &&
        tree_at(object, "rollingUpdate") == NULL) {
        tree_set(tree, object, "rollingUpdate", doc_object());
    }
}

/* A StatefulSet that names its type gets no partition. */
void fill_stateful_strategy(struct tree *tree, struct doc *object)
{
    if (tree_text(object, "type").size == 0) {
        fill_strategy(tree, object);
    }
}

/* What a Job says of how it runs decides what it does not say. */
void fill_job(struct tree *tree, struct doc *object)
{
    struct doc *spec = tree_object_in(tree, object, "spec");
    bool has_index_limit = tree_at(spec, "backoffLimitPerIndex") != NULL;
    bool is_strict = tree_at(spec, "podFailurePolicy") != NULL;
    const struct {
        const char *name;
        struct doc value;
    } fallbacks[] = {{"backoffLimit", doc_int(has_index_limit ? INT32_MAX : BACK_OFF_LIMIT)},
        {"completionMode", doc_text("NonIndexed")}, {"suspend", doc_bool(false)},
        {"manualSelector", doc_bool(false)},
        {"podReplacementPolicy", doc_text(is_strict ? "Failed" : "TerminatingOrFailed")}};

    if (spec == NULL) {
        return;
    }
    if (tree_at(spec, "completions") == NULL && tree_at(spec, "parallelism") == NULL) {
        tree_set(tree, spec, "completions", doc_int(1));
    }
    if (tree_at(spec, "parallelism") == NULL) {
        tree_set(tree, spec, "parallelism", doc_int(1));
    }
    for (size_t i = 0; i < sizeof fallbacks / sizeof fallbacks[0]; i++) {
        if (tree_at(spec, fallbacks[i].name) == NULL) {
            tree_set(tree, spec, fallbacks[i].name, fallbacks[i].value);
        }
    }
}

/* The template's labels are its own, and what it selects by, where it does not say others. */
void fill_replication_controller(struct tree *tree, struct doc *object)
{
    const struct doc *labels = tree_at(object, "spec.template.metadata.labels");
    struct doc *metadata, *spec;
    struct doc given;

    if (tree_count(labels) == 0) {
        return;
    }
    given = *labels;
    metadata = tree_object_in(tree, object, "metadata");
    spec = tree_member(object, "spec");
    if (metadata != NULL && tree_count(tree_at(metadata, "labels")) == 0) {
        tree_set(tree, metadata, "labels", given);
    }
    if (tree_count(tree_at(spec, "selector")) == 0) {
        tree_set(tree, spec, "selector", given);
    }
}

void fill_subject(struct tree *tree, struct doc *object)
{
    struct bytes kind = tree_text(object, "kind");

    if (tree_text(object, "apiGroup").size == 0 &&
        (tree_is_word(kind, "User") || tree_is_word(kind, "Group"))) {
        tree_set(tree, object, "apiGroup", doc_text("rbac.authorization.k8s.io"));
    }
}
