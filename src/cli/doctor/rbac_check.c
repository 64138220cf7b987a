/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/doctor/rbac_check.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"
#include "cli/console_query.h"
#include "cli/output/object_name.h"
#include "writer/rbac/rbac_limits.h"
#include "writer/rbac/rbac_selection.h"

#define NAME "RBAC"

enum { NAME_ARENA_MAX = 1 << 20 };

struct check {
    doctor_finding_fn on_finding;
    void *data;
    bool has_problem;
};

static void report(struct check *check, struct doctor_finding *finding)
{
    /* A role's name can contain shell syntax. */
    if (strpbrk(finding->next, "\"#$&'()*;<>?[\\]`{|}~!\n") != NULL) {
        finding->next[0] = '\0';
    }
    check->has_problem = true;
    check->on_finding(check->data, finding);
}

/* Off a terminal, `joint` precedes the namespace. */
static struct bytes name_of(struct arena *arena, struct object_key key, const char *joint)
{
    if (object_name_is_used(stdout)) {
        return object_name_of_key(arena, key);
    }
    return text_format(arena, "%.*s/%.*s%s%.*s", TEXT_OF(key.resource), TEXT_OF(key.name),
        key.namespace.size > 0 ? joint : "", TEXT_OF(key.namespace));
}

/* Report the number of objects in `state`, and name the largest. */
static void check_ignored(struct check *check, const struct rbac_selection *selection,
    enum rbac_selection_state state, const char *why)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = NAME_ARENA_MAX};
    struct doctor_finding finding = {.name = NAME, .state = DOCTOR_ERROR};
    const struct rbac_selection_item *largest = NULL;
    struct bytes name;
    struct object_key key;
    size_t count = 0;

    for (size_t i = 0; i < selection->count; i++) {
        const struct rbac_selection_item *item = &selection->items[i];

        if (item->state == state) {
            largest = largest == NULL || item->cost > largest->cost ? item : largest;
            count++;
        }
    }
    if (largest == NULL || object_key_decode(object_key_encoded(largest->object), &key) != ERR_OK) {
        return;
    }
    name = name_of(&arena, key, " in the namespace ");
    (void)snprintf(finding.text, sizeof finding.text,
        "%zu of %zu roles and bindings grant nothing, because %s; for example %.*s", count,
        selection->count, why, TEXT_OF(name));
    name = name_of(&arena, key, " -n ");
    (void)snprintf(finding.next, sizeof finding.next, "reckon history %.*s", TEXT_OF(name));
    report(check, &finding);
}

/* Warn from 80% of the limit on. */
static void check_limit(
    struct check *check, const char *what, uint64_t usage, uint64_t limit, const char *next)
{
    struct doctor_finding finding = {.name = NAME, .state = DOCTOR_WARNING};

    if (usage < limit / 5 * 4) {
        return;
    }
    (void)snprintf(finding.text, sizeof finding.text,
        "%s take %" PRIu64 " MiB; writes that grow them beyond %" PRIu64 " MiB are refused%s", what,
        usage >> 20, limit >> 20,
        limit == RBAC_LIMITS_SHARED_MAX ? ", except in small namespaces" : "");
    (void)snprintf(finding.next, sizeof finding.next, "%s", next);
    report(check, &finding);
}

static void check_limits(
    struct check *check, const struct rbac_selection *selection, const struct index *index)
{
    const uint64_t all = rbac_usage_of_namespaces(index);
    struct bytes largest = bytes_of_string("");
    char what[128], next[128];
    uint64_t most = 0;

    for (size_t i = 0; i < selection->count; i++) {
        const struct bytes namespace = selection->items[i].namespace;
        const uint64_t usage = namespace.size > 0 ? rbac_usage_of_scope(index, namespace) : 0;

        if (usage > most) {
            most = usage;
            largest = namespace;
        }
    }
    (void)snprintf(
        what, sizeof what, "the Roles and RoleBindings of the namespace %.*s", TEXT_OF(largest));
    (void)snprintf(next, sizeof next, "kubectl get roles,rolebindings -n %.*s", TEXT_OF(largest));
    check_limit(check, what, most, RBAC_USAGE_NAMESPACE_MAX, next);
    check_limit(
        check, "the Roles and RoleBindings of all namespaces", all, RBAC_LIMITS_SHARED_MAX, next);
    check_limit(check, "the ClusterRoles and ClusterRoleBindings",
        rbac_usage_of_scope(index, bytes_of(NULL, 0)), RBAC_USAGE_CLUSTER_MAX,
        "kubectl get clusterroles,clusterrolebindings");
}

/* Compile the objects as a server does. */
static enum err compile(struct rbac_selection *selection, const struct view *view, uint64_t budget)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = RBAC_SELECTION_MEMORY_MAX};
    AUTO(rbac_destroy) struct rbac *rbac = rbac_create();

    if (rbac == NULL) {
        return ERR_NO_MEMORY;
    }
    TRY(rbac_selection_init(selection, view, budget));
    return rbac_selection_compile(selection, &arena, rbac);
}

void rbac_check_objects(
    const struct object_map *objects, uint64_t budget, doctor_finding_fn on_finding, void *data)
{
    AUTO(index_deinit) struct index index = {0};
    AUTO(view_release) struct view *view = view_create(objects, NULL, NULL, &(struct view_stat){0});
    AUTO(rbac_selection_deinit) struct rbac_selection selection = {0};
    struct check check = {.on_finding = on_finding, .data = data};
    struct doctor_finding finding = {.name = NAME};
    enum err err = compile(&selection, view, budget);

    if (err != ERR_OK) {
        finding.state = DOCTOR_ERROR;
        (void)snprintf(finding.text, sizeof finding.text,
            "cannot compile the roles and bindings (%s); if a server cannot either, it authorizes "
            "only " RBAC_SYSTEM_MASTERS " and nodes",
            err_text(err));
        (void)snprintf(finding.next, sizeof finding.next, "kubectl get clusterroles");
        report(&check, &finding);
    }
    check_ignored(&check, &selection, RBAC_SELECTION_MALFORMED, "they are malformed");
    check_ignored(&check, &selection, RBAC_SELECTION_EXCESS,
        "the cluster has more than a server loads; delete or shrink some");
    index_rebuild(&index, objects);
    check_limits(&check, &selection, &index);
    if (!check.has_problem) {
        (void)snprintf(finding.text, sizeof finding.text,
            "all %zu roles and bindings are in effect", selection.count);
        on_finding(data, &finding);
    }
}

static enum err on_record(void *data, const struct state_record *record, struct error *error)
{
    struct object_key key;

    if (record->uid.size != OBJECT_UID_SIZE || record->body.size > OBJECT_BODY_MAX ||
        record->created_revision > record->revision ||
        object_key_decode(record->key, &key) != ERR_OK) {
        return error_set(error, ERR_MALFORMED, "cannot decode the server's response");
    }
    object_unref(object_map_put(data, object_create(&(struct object_parts){.key = record->key,
                                          .uid = record->uid.base,
                                          .created_revision = record->created_revision,
                                          .revision = record->revision,
                                          .body = record->body})));
    return ERR_OK;
}

enum err rbac_check_cluster(
    struct console *console, doctor_finding_fn on_finding, void *data, struct error *error)
{
    static const char *const resources[] = {
        "clusterroles", "roles", "clusterrolebindings", "rolebindings"};
    AUTO(object_map_deinit) struct object_map objects = {0};

    for (size_t i = 0; i < sizeof resources / sizeof resources[0]; i++) {
        const struct state_query query = {.kind = STATE_QUERY_LIST,
            .key = object_key_of(RBAC_USAGE_GROUP, resources[i], "", ""),
            .limit = STATE_QUERY_LIST_MAX};

        TRY(console_query_read(console, &query, on_record, &objects, error));
    }
    rbac_check_objects(&objects, RBAC_SELECTION_BUDGET, on_finding, data);
    return ERR_OK;
}
