/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a pod depends on besides its template: ConfigMaps, Secrets, claims, its service account with
 * its role bindings, and the network policies that select it.
 */
#include "history/incidents/incidents_impl.h"

#include "base/auto.h"
#include "base/text.h"
#include "schema/label_selector.h"
#include "state/object_doc.h"
#include "state/object_peek.h"

enum {
    REFERENCES_MAX = 256,
    SYNC_MS = 120000 /* A running container notices a change within this time, or not at all. */
};

/* One use of a ConfigMap or Secret. */
struct reference {
    enum builtin kind;
    struct bytes name;
    struct bytes key; /* Empty: all keys. */
    bool is_live;     /* A running container sees changes. */
    bool is_optional;
};

struct references {
    struct incident_analysis *analysis;
    struct reference items[REFERENCES_MAX];
    uint32_t count;
};

/* -- Finding the references -------------------------------------------------------------------- */

static void add(struct references *references, struct reference reference, const struct doc *source)
{
    const struct doc *items = tree_at(source, "items");

    reference.name =
        tree_text(source, tree_at(source, "secretName") != NULL ? "secretName" : "name");
    reference.is_optional = tree_is_true(source, "optional");
    reference.key = reference.key.size > 0 ? reference.key : tree_text(source, "key");
    for (uint32_t i = 0; reference.name.size > 0 && references->count < REFERENCES_MAX &&
                         (i == 0 || i < tree_count(items));
         i++) {
        reference.key =
            tree_count(items) > 0 ? tree_text(&items->elements[i], "key") : reference.key;
        references->items[references->count++] = reference;
    }
}

static void add_source(struct references *references, const struct doc *source, struct bytes part)
{
    struct reference reference = {.kind = KIND_CONFIG_MAP, .key = part, .is_live = part.size == 0};

    add(references, reference, tree_at(source, "configMap"));
    reference.kind = KIND_SECRET;
    add(references, reference, tree_at(source, "secret"));
}

static void add_mount(struct references *references, const struct doc *mount)
{
    const struct doc *volumes = tree_at(&references->analysis->spec, "volumes");

    for (uint32_t i = 0; i < tree_count(volumes); i++) {
        const struct doc *volume = &volumes->elements[i];
        const struct doc *sources = tree_at(volume, "projected.sources");

        if (!bytes_are_equal(tree_text(volume, "name"), tree_text(mount, "name"))) {
            continue;
        }
        add_source(references, volume, tree_text(mount, "subPath"));
        for (uint32_t j = 0; j < tree_count(sources); j++) {
            add_source(references, &sources->elements[j], tree_text(mount, "subPath"));
        }
    }
}

static void add_container(struct references *references, const struct doc *container)
{
    const struct reference map = {.kind = KIND_CONFIG_MAP}, secret = {.kind = KIND_SECRET};
    const struct doc *single = tree_at(container, "env"), *whole = tree_at(container, "envFrom");
    const struct doc *mounts = tree_at(container, "volumeMounts");

    for (uint32_t i = 0; i < tree_count(single); i++) {
        add(references, map, tree_at(&single->elements[i], "valueFrom.configMapKeyRef"));
        add(references, secret, tree_at(&single->elements[i], "valueFrom.secretKeyRef"));
    }
    for (uint32_t i = 0; i < tree_count(whole); i++) {
        add(references, map, tree_at(&whole->elements[i], "configMapRef"));
        add(references, secret, tree_at(&whole->elements[i], "secretRef"));
    }
    for (uint32_t i = 0; i < tree_count(mounts); i++) {
        add_mount(references, &mounts->elements[i]);
    }
}

/* An init container prepares data for the others, so its references always count. */
static void find_references(struct references *references)
{
    const struct incident_analysis *analysis = references->analysis;
    const struct doc *first = tree_at(&analysis->spec, "initContainers");
    const struct doc *main = tree_at(&analysis->spec, "containers");
    const struct doc *pulls = tree_at(&analysis->spec, "imagePullSecrets");

    if (analysis->report.symptom == SYMPTOM_IMAGE_PULL) {
        for (uint32_t i = 0; i < tree_count(pulls); i++) {
            add(references, (struct reference){.kind = KIND_SECRET}, &pulls->elements[i]);
        }
        return;
    }
    for (uint32_t i = 0; i < tree_count(first); i++) {
        add_container(references, &first->elements[i]);
    }
    for (uint32_t i = 0; i < tree_count(main); i++) {
        if (analysis->report.container.size == 0 ||
            bytes_are_equal(tree_text(&main->elements[i], "name"), analysis->report.container)) {
            add_container(references, &main->elements[i]);
        }
    }
}

/* -- Weights ----------------------------------------------------------------------------------- */

/* Changes from before the last successful start have worked. */
static bool is_unproven(struct incident_dependency *dependency, const struct past_change *change)
{
    dependency->is_done = change->header->time_ms < dependency->analysis->baseline.started_ms;
    return !dependency->is_done;
}

/* Whether the pod is waiting for something, rather than running and failing. */
static bool is_waiting(const struct incident_analysis *analysis)
{
    enum symptom symptom = analysis->report.symptom;

    return symptom == SYMPTOM_CONFIG_ERROR ||
           ((symptom == SYMPTOM_UNAVAILABLE || symptom == SYMPTOM_ROLLOUT_STUCK) &&
               analysis->pod != NULL &&
               text_is(object_peek_text(analysis->pod, "status", "phase"), "Pending"));
}

/*
 * A container that worked and then failed did so with the values it had started with. A later value
 * is blamed only if the container could see it, or fails in a new way since it was restarted.
 */
static enum incident_weight weigh_timing(
    const struct incident_analysis *analysis, const struct past_change *change, bool is_live)
{
    uint64_t time_ms = change->header->time_ms;

    if (is_waiting(analysis)) {
        return WEIGHT_RELATED;
    }
    return analysis->failed_ms == 0 || analysis->has_new_exit ||
                   analysis->report.symptom == SYMPTOM_IMAGE_PULL ||
                   (is_live && time_ms <= analysis->failed_ms &&
                       time_ms + SYNC_MS >= analysis->failed_ms)
               ? WEIGHT_PLAUSIBLE
               : WEIGHT_RELATED;
}

/* The key in a path such as data.colour or data."app.conf"; empty if the field is no data. */
static struct bytes data_key(struct bytes path)
{
    size_t at = text_begins(path, "data")         ? strlen("data")
                : text_begins(path, "binaryData") ? strlen("binaryData")
                                                  : path.size;

    while (at < path.size && strchr(".[\"", path.base[at]) != NULL) {
        at++;
    }
    while (path.size > at && strchr("]\"", path.base[path.size - 1]) != NULL) {
        path.size--;
    }
    return bytes_of(path.base + at, path.size - at);
}

static bool uses_key(const struct reference *reference, struct bytes path)
{
    struct bytes key = data_key(path), wanted = reference->key;

    while (wanted.size > 0 && wanted.base[0] == '.') {
        wanted = bytes_of(wanted.base + 1, wanted.size - 1);
    }
    return key.size > 0 && (reference->key.size == 0 || bytes_are_equal(key, wanted));
}

static enum incident_weight weigh_use(struct incident_dependency *dependency,
    const struct reference *reference, const struct past_change *change,
    const struct diff_field *field)
{
    const struct incident_analysis *analysis = dependency->analysis;
    bool is_removed =
        field == NULL ? change->after == NULL : field->after == NULL && reference->key.size > 0;

    if (field != NULL && !uses_key(reference, field->path)) {
        return WEIGHT_NONE;
    }
    dependency->candidate.needs_restart |= change->after != NULL && !reference->is_live;
    return is_removed && !reference->is_optional && is_waiting(analysis)
               ? WEIGHT_CERTAIN
               : weigh_timing(analysis, change, reference->is_live);
}

static enum incident_weight weigh_reference(struct incident_dependency *dependency,
    const struct past_change *change, const struct diff_field *field)
{
    const struct references *references = dependency->data;
    enum incident_weight best = WEIGHT_NONE;

    /* What happened to an earlier object of this name no longer matters. */
    dependency->is_done |= change->after == NULL;
    for (uint32_t i = 0; i < references->count; i++) {
        const struct reference *reference = &references->items[i];
        enum incident_weight weight = reference->kind == dependency->kind &&
                                              bytes_are_equal(reference->name, dependency->name)
                                          ? weigh_use(dependency, reference, change, field)
                                          : WEIGHT_NONE;

        best = weight > best ? weight : best;
    }
    return best;
}

static void examine_references(struct incident_analysis *analysis)
{
    struct references references = {.analysis = analysis};

    find_references(&references);
    for (uint32_t i = 0; i < references.count; i++) {
        const struct reference *reference = &references.items[i];
        uint32_t first = 0;

        while (references.items[first].kind != reference->kind ||
               !bytes_are_equal(references.items[first].name, reference->name)) {
            first++;
        }
        if (first == i) {
            incidents_examine(&(struct incident_dependency){.analysis = analysis,
                .kind = reference->kind,
                .name = reference->name,
                .after = incidents_unproven(analysis),
                .concerns = is_unproven,
                .weigh = weigh_reference,
                .data = &references,
                .candidate.relation = reference->kind == KIND_SECRET
                                          ? "a Secret that its pods use"
                                          : "a ConfigMap that its pods use"});
        }
    }
}

/* -- Claims ------------------------------------------------------------------------------------ */

/* Something that the pod needs was deleted, or recreated in a form that does not work. */
static enum incident_weight weigh_storage(struct incident_dependency *dependency,
    const struct past_change *change, const struct diff_field *field)
{
    if (field != NULL) {
        return text_is(field->path, "metadata.deletionTimestamp") ? WEIGHT_CERTAIN : WEIGHT_NONE;
    }
    if (change->after == NULL) {
        return object_peek_has(change->before, "metadata", "deletionTimestamp") ? WEIGHT_NONE
                                                                                : WEIGHT_CERTAIN;
    }
    dependency->is_done = true;
    return change->header->causes.reactor.size == 0 ? WEIGHT_PLAUSIBLE : WEIGHT_NONE;
}

static void examine_claims(struct incident_analysis *analysis)
{
    const struct doc *volumes = tree_at(&analysis->spec, "volumes");

    for (uint32_t i = 0; i < tree_count(volumes); i++) {
        struct incident_dependency dependency = {.analysis = analysis,
            .kind = KIND_PERSISTENT_VOLUME_CLAIM,
            .name = tree_text(tree_at(&volumes->elements[i], "persistentVolumeClaim"), "claimName"),
            .after = incidents_unproven(analysis),
            .weigh = weigh_storage,
            .candidate.relation = "a claim that its pods mount"};
        AUTO(object_release)
        struct object *claim = incidents_get(analysis->search,
            incidents_key(dependency.kind, analysis->namespace, dependency.name, &analysis->arena),
            analysis->seen.revision);

        if (dependency.name.size > 0) {
            incidents_examine(&dependency);
        }
        if (claim == NULL || text_is(object_peek_text(claim, "status", "phase"), "Bound")) {
            continue;
        }
        dependency.kind = KIND_STORAGE_CLASS;
        dependency.name = object_peek_text(claim, "spec", "storageClassName");
        dependency.candidate.relation = "the storage class of a claim that its pods mount";
        dependency.is_done = false;
        if (dependency.name.size > 0) {
            incidents_examine(&dependency);
        }
    }
}

/* -- Service accounts and network policies ----------------------------------------------------- */

static struct doc read_object(
    const struct incident_dependency *dependency, const struct object *object)
{
    struct doc doc;

    return object != NULL && object_doc_of(object, builtin_kind(dependency->kind), 0,
                                 &dependency->analysis->search->scratch, &doc) == ERR_OK
               ? doc
               : doc_null();
}

static bool selects(const struct incident_dependency *dependency, const struct object *policy)
{
    struct doc doc = read_object(dependency, policy);
    struct label_selector selector;

    return label_selector_read(tree_at(&doc, "spec.podSelector"),
               &dependency->analysis->search->scratch, &selector) == ERR_OK &&
           label_selector_matches(&selector, &dependency->analysis->labels) &&
           tree_has(tree_at(&doc, "spec.policyTypes"), &(struct doc){.type = DOC_STRING,
                                                           .count = sizeof "Egress" - 1,
                                                           .text = (const uint8_t *)"Egress"});
}

/* Probes come from the node, so only egress rules can make a pod fail. */
static enum incident_weight weigh_policy(struct incident_dependency *dependency,
    const struct past_change *change, const struct diff_field *field)
{
    return (field == NULL || text_begins(field->path, "spec.")) &&
                   (selects(dependency, change->before) || selects(dependency, change->after))
               ? weigh_timing(dependency->analysis, change, true)
               : WEIGHT_NONE;
}

static bool binds(const struct incident_dependency *dependency, const struct object *binding)
{
    const struct incident_analysis *analysis = dependency->analysis;
    struct doc doc = read_object(dependency, binding);
    const struct doc *subjects = tree_at(&doc, "subjects");

    for (uint32_t i = 0; i < tree_count(subjects); i++) {
        const struct doc *subject = &subjects->elements[i];
        struct bytes namespace = tree_text(subject, "namespace");

        if (text_is(tree_text(subject, "kind"), "ServiceAccount") &&
            (namespace.size == 0 || bytes_are_equal(namespace, analysis->namespace)) &&
            bytes_are_equal(
                tree_text(subject, "name"), tree_text(&analysis->spec, "serviceAccountName"))) {
            return true;
        }
    }
    return false;
}

static enum incident_weight weigh_binding(struct incident_dependency *dependency,
    const struct past_change *change, const struct diff_field *field)
{
    return (field == NULL || text_begins(field->path, "subjects")) &&
                   binds(dependency, change->before) && !binds(dependency, change->after)
               ? weigh_timing(dependency->analysis, change, true)
               : WEIGHT_NONE;
}

static enum incident_weight weigh_account(struct incident_dependency *dependency,
    const struct past_change *change, const struct diff_field *field)
{
    bool is_pull = dependency->analysis->report.symptom == SYMPTOM_IMAGE_PULL;

    if (field != NULL) {
        return is_pull && text_begins(field->path, "imagePullSecrets") ? WEIGHT_SPECIFIC
                                                                       : WEIGHT_NONE;
    }
    return change->after == NULL && !is_pull ? weigh_timing(dependency->analysis, change, true)
                                             : WEIGHT_NONE;
}

static void examine_access(struct incident_analysis *analysis)
{
    const struct incident_dependency common = {
        .analysis = analysis, .after = incidents_unproven(analysis), .concerns = is_unproven};
    struct incident_dependency account = common, binding = common, policy = common;

    account.kind = KIND_SERVICE_ACCOUNT;
    account.name = tree_text(&analysis->spec, "serviceAccountName");
    account.weigh = weigh_account;
    account.candidate.relation = "the service account of its pods";
    if (account.name.size > 0) {
        incidents_examine(&account);
    }
    if (analysis->report.symptom == SYMPTOM_IMAGE_PULL || is_waiting(analysis)) {
        return;
    }
    binding.kind = KIND_ROLE_BINDING;
    binding.weigh = weigh_binding;
    binding.candidate.relation = "a role binding of its service account";
    incidents_examine(&binding);
    binding.kind = KIND_CLUSTER_ROLE_BINDING;
    binding.is_done = false;
    incidents_examine(&binding);
    policy.kind = KIND_NETWORK_POLICY;
    policy.weigh = weigh_policy;
    policy.candidate.relation = "a network policy that selects its pods";
    incidents_examine(&policy);
}

void incidents_examine_config(struct incident_analysis *analysis)
{
    bool is_unschedulable = analysis->report.symptom == SYMPTOM_UNSCHEDULABLE;

    if (is_unschedulable ? symptom_mentions(analysis->report.message, "olume")
                         : is_waiting(analysis)) {
        examine_claims(analysis);
    }
    if (!is_unschedulable) {
        examine_references(analysis);
        examine_access(analysis);
    }
}
