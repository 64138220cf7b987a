/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/import/import_report.h"

#include "agent/refused_field.h"
#include "base/text.h"
#include "cli/output/object_name.h"
#include "schema/field/condition.h"
#include "schema/history/history_field.h"
#include "writer/import/import_writing.h"

struct reporter {
    struct import_plan *plan;
    struct import_report *report;
    struct arena *arena;
    const struct import_item *item;
    const struct doc *spec;
};

static void add_line(const struct reporter *reporter, struct doc *list, struct bytes text)
{
    const struct import_item *item = reporter->item;
    struct bytes type = item->kind != NULL ? bytes_of_string(item->kind->singular)
                                           : GET_TEXT(&item->doc, Object.kind);

    if (object_name_is_used(stdout)) { /* The kind of a custom resource is capitalized. */
        type = object_name_format(reporter->arena, type, bytes_of_string(""), bytes_of_string(""));
    }
    tree_append(&reporter->plan->tree, list,
        tree_format(&reporter->plan->tree, "%.*s/%.*s%s%.*s: %.*s", TEXT_OF(type),
            TEXT_OF(item->name), item->namespace.size > 0 ? " -n " : "", TEXT_OF(item->namespace),
            TEXT_OF(text)));
}

static void report_difference(const struct reporter *reporter, const char *text)
{
    add_line(reporter, &reporter->report->differences, bytes_of_string(text));
}

/* Add a line made of `before`, `name` and `after` to the differences, unless `name` is empty. */
static void report_name(
    const struct reporter *reporter, const char *before, struct bytes name, const char *after)
{
    if (name.size > 0) {
        add_line(reporter, &reporter->report->differences,
            text_format(reporter->arena, "%s %.*s%s%s", before, TEXT_OF(name),
                after[0] != '\0' ? " " : "", after));
    }
}

/* Find the volume source (hostPath, csi ...) of a Volume or a PersistentVolumeSpec. */
static const struct doc_member *source_of(const struct doc *volume)
{
    static const char *const others[] = {"capacity", "claimRef", "nodeAffinity", NULL};

    for (uint32_t i = 0; i < tree_count(volume) && volume->type == DOC_OBJECT; i++) {
        if (volume->members[i].value.type == DOC_OBJECT &&
            !schema_list_has(others, doc_key(&volume->members[i]))) {
            return &volume->members[i];
        }
    }
    return NULL;
}

static void report_source(const struct reporter *reporter, const struct doc_member *source)
{
    static const char *const mounted[] = {"configMap", "csi", "downwardAPI", "emptyDir",
        "ephemeral", "hostPath", "image", "local", "nfs", "persistentVolumeClaim", "projected",
        "secret", NULL};

    if (source != NULL && !schema_list_has(mounted, doc_key(source))) {
        report_name(reporter, "volumes of type", doc_key(source), "are not mounted");
    }
}

/* -- Pods -------------------------------------------------------------------------------------- */

static void report_pod_volumes(const struct reporter *reporter, const struct doc *volumes)
{
    FOR_EACH (volume, volumes) {
        const struct doc *host = GET(volume, Volume.hostPath);

        report_source(reporter, source_of(volume));
        if (host != NULL) {
            add_line(reporter, &reporter->report->volumes,
                text_format(reporter->arena, "hostPath %.*s, on each node that ran it",
                    TEXT_OF(GET_TEXT(host, HostPathVolumeSource.path))));
        }
    }
}

static void report_pod(const struct reporter *reporter, const struct doc *spec)
{
    struct bytes scheduler = GET_TEXT(spec, PodSpec.schedulerName);
    struct error error = {0};

    if (refused_field_find_in_spec(spec, false, &error) != ERR_OK) {
        report_name(reporter, "nodes refuse", bytes_of_string(error.text), "");
    } else if (refused_field_find_in_spec(spec, true, &error) != ERR_OK) {
        report_name(reporter, "nodes with SELinux refuse", bytes_of_string(error.text), "");
    }
    if (TEXT_IS(spec, PodSpec.os.name, "windows") ||
        text_is(tree_text(GET(spec, PodSpec.nodeSelector), "kubernetes.io/os"), "windows")) {
        report_difference(reporter, "it needs Windows, and nodes run Linux");
    }
    if (!text_is(scheduler, "default-scheduler")) {
        report_name(reporter, "its pods wait until the scheduler", scheduler, "runs");
    }
    report_name(reporter, "nodes need the runtime of the RuntimeClass",
        GET_TEXT(spec, PodSpec.runtimeClassName), "");
    if (reporter->item->builtin != KIND_POD) {
        report_name(reporter, "it needs a node named", GET_TEXT(spec, PodSpec.nodeName), "");
    }
    for (uint32_t i = 0; i < GET_COUNT(spec, PodSpec.nodeSelector); i++) {
        struct bytes label = doc_key(&GET(spec, PodSpec.nodeSelector)->members[i]);

        if (!text_is(label, "kubernetes.io/os") && !text_is(label, "kubernetes.io/arch")) {
            report_name(reporter, "nodes need the label", label, "of the source's nodes");
        }
    }
    if (HAS(spec, PodSpec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution)) {
        report_difference(reporter, "nodes need the labels that its node affinity requires");
    }
    report_pod_volumes(reporter, GET(spec, PodSpec.volumes));
}

/* -- Other kinds ------------------------------------------------------------------------------- */

static void report_volume(const struct reporter *reporter)
{
    const struct doc_member *source = source_of(reporter->spec);
    const struct doc *claim = GET(reporter->spec, PersistentVolumeSpec.claimRef),
                     *from = source != NULL ? &source->value : NULL;
    struct bytes type = source != NULL ? doc_key(source) : bytes_of_string("unknown");
    struct bytes node = bytes_of_string(""), user = bytes_of_string("no claim"), location;
    const struct doc *value = tree_at(
        reporter->spec, "nodeAffinity.required.nodeSelectorTerms.0.matchExpressions.0.values.0");

    report_source(reporter, source);
    if (claim != NULL) {
        user = text_format(reporter->arena, "%s%.*s -n %.*s",
            object_name_is_used(stdout) ? "persistentvolumeclaim/" : "claim ",
            TEXT_OF(GET_TEXT(claim, ObjectReference.name)),
            TEXT_OF(GET_TEXT(claim, ObjectReference.namespace)));
    }
    if (value != NULL && value->type == DOC_STRING) {
        node = text_format(reporter->arena, " on %.*s", TEXT_OF(doc_bytes(value)));
    }
    if (text_is(type, "csi")) {
        location = text_format(reporter->arena, "%.*s of the driver %.*s",
            TEXT_OF(GET_TEXT(from, CSIPersistentVolumeSource.volumeHandle)),
            TEXT_OF(GET_TEXT(from, CSIPersistentVolumeSource.driver)));
    } else {
        location = text_format(reporter->arena, "%.*s%s%.*s",
            TEXT_OF(GET_TEXT(from, NFSVolumeSource.server)), text_is(type, "nfs") ? ":" : "",
            TEXT_OF(tree_text(from, "path")));
    }
    add_line(reporter, &reporter->report->volumes,
        text_format(reporter->arena, "%.*s, %.*s, %.*s %.*s%.*s", TEXT_OF(user),
            TEXT_OF(tree_text(GET(reporter->spec, PersistentVolumeSpec.capacity), "storage")),
            TEXT_OF(type), TEXT_OF(location), TEXT_OF(node)));
}

static void report_webhooks(const struct reporter *reporter)
{
    FOR_EACH (webhook, GET_LIST(&reporter->item->doc, ValidatingWebhookConfiguration.webhooks)) {
        if (!TEXT_IS(webhook, ValidatingWebhook.failurePolicy, "Ignore")) {
            report_name(reporter, "requests that match", GET_TEXT(webhook, ValidatingWebhook.name),
                "fail until that webhook runs");
        }
    }
}

static void report_kind(const struct reporter *reporter)
{
    const struct doc *doc = &reporter->item->doc, *spec = reporter->spec;
    enum builtin builtin = reporter->item->builtin;

    if (builtin == KIND_PERSISTENT_VOLUME) {
        report_volume(reporter);
    } else if (builtin == KIND_STORAGE_CLASS &&
               !TEXT_IS(doc, StorageClass.provisioner, "kubernetes.io/no-provisioner")) {
        report_name(reporter, "new claims wait until the provisioner",
            GET_TEXT(doc, StorageClass.provisioner), "runs");
    } else if (builtin == KIND_SERVICE && TEXT_IS(spec, ServiceSpec.type, "LoadBalancer")) {
        report_difference(reporter, "it gets another external address");
    } else if (builtin == KIND_SECRET && TEXT_IS(doc, Secret.type, SECRET_OF_ACCOUNT)) {
        report_difference(reporter, "it gets a new token; the source's token is not valid here");
    } else if (builtin == KIND_API_SERVICE) {
        report_difference(reporter, "its API is unavailable until its Service has pods");
    } else if (builtin == KIND_MUTATING_WEBHOOK_CONFIGURATION ||
               builtin == KIND_VALIDATING_WEBHOOK_CONFIGURATION) {
        report_webhooks(reporter);
    }
}

static void report_item(const struct reporter *reporter)
{
    const struct import_item *item = reporter->item;
    const struct doc *pruned = GET(&item->result, ImportItem.pruned),
                     *pod = import_item_pod_spec(item);
    bool is_first = item->group == item || !import_writing_is_workload(item->kind);

    for (uint32_t i = 0; i < tree_count(pruned) && is_first; i++) {
        report_name(
            reporter, "the field", doc_bytes(&pruned->elements[i]), "is unknown, and is dropped");
    }
    /* Report a workload's pod spec once, and not again for its ReplicaSets and pods. */
    if (pod != NULL && is_first) {
        report_pod(reporter, pod);
    }
    if (HAS(&item->result, ImportItem.warning)) {
        add_line(
            reporter, &reporter->report->differences, GET_TEXT(&item->result, ImportItem.warning));
    }
    report_kind(reporter);
}

/* -- Work that would run twice ----------------------------------------------------------------- */

static bool has_data(const struct import_item *item)
{
    FOR_EACH (volume, GET(import_item_pod_spec(item), PodSpec.volumes)) {
        if (HAS(volume, Volume.persistentVolumeClaim) || HAS(volume, Volume.hostPath) ||
            HAS(volume, Volume.ephemeral)) {
            return true;
        }
    }
    return item->builtin == KIND_STATEFUL_SET &&
           GET_COUNT(&item->doc, StatefulSet.spec.volumeClaimTemplates) > 0;
}

static bool starts_pods(const struct import_item *item)
{
    const struct doc *doc = &item->doc, *replicas = GET(doc, Workload.spec.replicas);

    switch (item->builtin) {
    case KIND_POD:
        return !TEXT_IS(doc, Pod.status.phase, "Succeeded") &&
               !TEXT_IS(doc, Pod.status.phase, "Failed");
    case KIND_CRON_JOB:
        return !GET_BOOL(doc, CronJob.spec.suspend);
    case KIND_JOB:
        return !GET_BOOL(doc, Job.spec.suspend) && !condition_is_true(doc, "Complete") &&
               !condition_is_true(doc, "Failed");
    default:
        return replicas == NULL || replicas->integer > 0;
    }
}

/* What a second copy of the item would do; NULL if it is idle, or only serves. */
static const char *find_duplicate(const struct import_item *item)
{
    if (!import_item_is(item, IMPORT_CREATED) || import_item_pod_spec(item) == NULL ||
        !starts_pods(item)) {
        return NULL;
    }
    if (item->builtin == KIND_CRON_JOB) {
        return "it runs in both clusters; suspend it in the source";
    }
    if (item->builtin == KIND_JOB) {
        return "it has not finished, and its pods start over; wait, or suspend it in the source";
    }
    return has_data(item) ? "it starts on its volumes while the source uses them; stop it there"
                          : NULL;
}

/* A group's first line stands for its ReplicaSets, Jobs and pods too. */
static void report_duplicates(struct import_plan *plan, struct import_report *report)
{
    const struct import_item *reported = NULL;

    for (uint32_t i = 0; i < plan->count; i++) {
        const struct import_item *item = plan->order[i];
        const char *text = item->group != reported ? find_duplicate(item) : NULL;

        if (text != NULL) {
            add_line(&(struct reporter){.plan = plan, .arena = plan->tree.arena, .item = item},
                &report->duplicates, bytes_of_string(text));
            reported = item->group;
        }
    }
}

/* -- The report -------------------------------------------------------------------------------- */

/* The API has no code for this. The phrases are those of kube-apiserver, which we keep. */
static bool is_out_of_range(struct bytes message)
{
    static const char *const phrases[] = {
        "is not in the valid range", "does not match the current range"};

    for (size_t i = 0; message.size > 0 && i < sizeof phrases / sizeof phrases[0]; i++) {
        if (memmem(message.base, message.size, phrases[i], strlen(phrases[i])) != NULL) {
            return true;
        }
    }
    return false;
}

static void report_refusal(const struct reporter *reporter)
{
    struct bytes message = GET_TEXT(&reporter->item->result, ImportItem.message);
    bool is_address = reporter->item->builtin == KIND_SERVICE && is_out_of_range(message);

    add_line(reporter, &reporter->report->refused,
        text_format(reporter->arena, "%.*s%s", TEXT_OF(message),
            is_address ? " (give reckon the source's Service CIDR and NodePort range)" : ""));
}

static void count(struct tree *tree, struct doc *counts, struct bytes reason)
{
    const struct doc *known = doc_get(counts, reason);

    tree_set_bytes(tree, counts, reason, doc_int(known != NULL ? known->integer + 1 : 1));
}

void import_report_make(struct import_plan *plan, struct import_report *out_report)
{
    struct import_report report = {.refused = doc_array(),
        .differences = doc_array(),
        .duplicates = doc_array(),
        .volumes = doc_array(),
        .left_out = doc_array()};
    struct doc counts = doc_object();

    for (uint32_t i = 0; i < plan->items_count; i++) {
        const struct import_item *item = &plan->items[i];
        const struct reporter reporter = {
            plan, &report, plan->tree.arena, item, GET(&item->doc, Object.spec)};

        if (item->is_chosen && item->left_out != NULL) {
            count(&plan->tree, &counts, bytes_of_string(item->left_out));
        } else if (import_item_is(item, IMPORT_SKIPPED)) {
            count(&plan->tree, &counts, GET_TEXT(&item->result, ImportItem.message));
        } else if (import_item_is(item, IMPORT_REFUSED)) {
            report_refusal(&reporter);
        } else if (import_item_is(item, IMPORT_EXISTS)) {
            report.existing++;
        } else if (import_item_is(item, IMPORT_CREATED)) {
            report.created++;
            report_item(&reporter);
        }
    }
    for (uint32_t i = 0; i < counts.count; i++) {
        tree_append(&plan->tree, &report.left_out,
            tree_format(&plan->tree, "%lld: %.*s", (long long)counts.members[i].value.integer,
                TEXT_OF(doc_key(&counts.members[i]))));
    }
    report_duplicates(plan, &report);
    *out_report = report;
}
