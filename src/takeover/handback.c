/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reckon handback (docs/internals/decisions/0195-takeover.md). The machines form a new etcd,
 * rehearse on it, and stop their servers. The one with the newest log copies what has changed, and
 * all start kube-apiserver.
 */
#include "takeover/migration.h"

#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/doc_yaml.h"
#include "base/text.h"
#include "base/try.h"
#include "server/data_dir.h"
#include "server/recovery/removal_marker.h"
#include "takeover/etcd_layout.h"

/* The etcd key that holds COPIED or ABORTED. The first write wins, so a copy and an abort cannot
 * both succeed. COPIED is replaced only after all machines have withdrawn. */
#define OUTCOME_KEY "/reckon/outcome"
#define COPIED "copied"
#define ABORTED "aborted"
#define MEMBERS_PREFIX "/reckon/members/"
#define LOGS_PREFIX "/reckon/logs/"
/* A machine with such a key runs no kube-apiserver, and starts none unless another has served. */
#define WITHDRAWN_PREFIX "/reckon/withdrawn/"

enum {
    STEP_CHECK,
    STEP_ETCD,
    STEP_REHEARSE,
    STEP_WAIT,
    STEP_STOP,
    STEP_COPY,
    STEP_START,
    STEP_FINISH,
    STEPS
};

static const struct doc *machines_of(const struct migration *migration)
{
    return tree_at(&migration->progress, "handbackMachines");
}

/* The path DATA_DIR/member of etcd, followed by `rest`. */
static const char *member_path(struct migration *migration, const char *rest)
{
    return migration_format(migration, "%s/member%s",
        static_pod_path(&migration->pods[COMPONENT_ETCD], "data-dir"), rest);
}

static const char *retired(struct migration *migration, const char *path)
{
    return migration_format(migration, "%s.%s", path, migration_get(migration, "suffix"));
}

static enum err open_handback(struct migration *migration)
{
    if (migration_is(migration, "handback", "") &&
        (migration_is(migration, "takeover", "") || !migration_has_served(migration))) {
        return error_set(&migration->error, ERR_NOT_FOUND,
            "%s records no takeover that has started reckon on this machine", migration->dir);
    }
    return migration_open_machine(migration, migration->dir);
}

/* -- etcd -------------------------------------------------------------------------------------- */

static uint64_t seed_revision(const struct migration *migration)
{
    uint64_t revision = 0;

    (void)text_read_uint(tree_text(&migration->progress, "seedRevision"), &revision);
    return revision;
}

/* Move etcd's old data aside and write the seed database. The renamed directory's existence shows
 * that the move is done, so this is safe to repeat. */
static enum err write_seed(struct migration *migration)
{
    const char *member = member_path(migration, ""), *old = retired(migration, member);
    const char *database = member_path(migration, "/snap/db");
    uint8_t seed[ETCD_LAYOUT_SEED_SIZE];

    if (!folder_has(old)) {
        TRY(migration_stop_pod(migration, COMPONENT_ETCD));
        TRY(folder_has(member) ? data_dir_rename(migration->env, member, old, &migration->error)
                               : folder_make(old, &migration->error));
    }
    if (folder_has(database)) {
        return ERR_OK;
    }
    etcd_layout_seed(seed_revision(migration), seed);
    TRY(folder_make(member_path(migration, "/snap"), &migration->error));
    return data_dir_write_path(
        migration->env, database, bytes_of(seed, sizeof seed), &migration->error);
}

/* Start the new etcd. Its cluster token contains the seed revision, so that members with different
 * seeds cannot form a cluster. */
static enum err start_etcd(struct migration *migration, bool is_seeding)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = DATA_FILE_SIZE_MAX};
    const struct doc *machines = machines_of(migration);
    struct static_pod pod = migration->pods[COMPONENT_ETCD];
    const char *cluster = "";

    TRY(doc_copy(&migration->pods[COMPONENT_ETCD].doc, &migration->arena, &pod.doc));
    for (uint32_t i = 0; i < tree_count(machines); i++) {
        cluster = migration_format(migration, "%s%s%.*s=%.*s", cluster, i > 0 ? "," : "",
            TEXT_OF(doc_key(&machines->members[i])),
            TEXT_OF(doc_bytes(&machines->members[i].value)));
    }
    static_pod_set(&pod, "initial-cluster", cluster);
    static_pod_set(&pod, "initial-cluster-state", "new");
    static_pod_set(&pod, "initial-cluster-token",
        migration_format(migration, "handback-%s", migration_get(migration, "seedRevision")));
    if (is_seeding) {
        static_pod_set(&pod, "snapshot-count", "1");
    }
    TRY(pod.tree.err);
    TRY(doc_yaml_encode(&pod.doc, &text));
    return migration_start_pod(migration, static_pod_names[COMPONENT_ETCD], buffer_bytes(&text));
}

/* ERR_OK if the objects were copied, ERR_CANCELED if the handback was aborted, else ERR_PENDING. */
static enum err check_outcome(struct migration *migration)
{
    const char *outcome;

    TRY(etcd_get(&migration->etcd, OUTCOME_KEY, &outcome));
    if (etcd_number(&migration->etcd, "header.revision") < seed_revision(migration)) {
        return error_set(&migration->error, ERR_CANCELED,
            "the new etcd has not started at the intended revision");
    }
    if (strcmp(outcome, ABORTED) == 0) {
        return error_set(
            &migration->error, ERR_CANCELED, "the handback was aborted on another machine");
    }
    return strcmp(outcome, COPIED) == 0 ? ERR_OK
                                        : error_set(&migration->error, ERR_PENDING,
                                              "another machine is copying the objects");
}

static enum err check_etcd(struct migration *migration)
{
    enum err err = check_outcome(migration);

    if (err != ERR_PENDING && err != ERR_CANCELED && tree_count(machines_of(migration)) > 1) {
        error_prefix(&migration->error, "etcd needs reckon handback to run on the other machines");
    }
    return err == ERR_PENDING ? ERR_OK : err;
}

static void on_file_listed(void *data, const char *name)
{
    const char *extension = strrchr(name, '.');

    *(bool *)data |= extension != NULL && strcmp(extension, ".snap") == 0;
}

static enum err check_snapshot(struct migration *migration)
{
    bool is_found = false;

    TRY(check_etcd(migration));
    TRY(etcd_put(&migration->etcd, "/reckon/seeded", "true"));
    TRY(env_dir_list(migration->env, member_path(migration, "/snap"), on_file_listed, &is_found));
    return is_found
               ? ERR_OK
               : error_set(&migration->error, ERR_UNAVAILABLE, "etcd has not written a snapshot");
}

/* Start etcd on the seed database and wait for a snapshot. The seed is not in etcd's Raft log, so
 * members that join later must receive the whole database. Restarting from the snapshot forces
 * that, because it discards the start of the log. */
static enum err seed_etcd(struct migration *migration)
{
    TRY(write_seed(migration));
    TRY(start_etcd(migration, true));
    TRY(migration_wait(migration, check_snapshot));
    return migration_save(migration, "seeded", "true");
}

static enum err create_etcd(struct migration *migration)
{
    if (migration_is(migration, "seeded", "")) {
        TRY(seed_etcd(migration));
    }
    TRY(migration_stop_pod(migration, COMPONENT_ETCD));
    TRY(start_etcd(migration, false));
    return migration_wait(migration, check_etcd);
}

/* -- rehearse ---------------------------------------------------------------------------------- */

/* Succeeds once a machine has compared the control planes, or this one is elected to do so. */
static enum err check_turn(struct migration *migration)
{
    const char *value;
    enum err err;

    TRY(check_etcd(migration));
    err = etcd_get(&migration->etcd, HANDBACK_REHEARSED_KEY, &value);
    if (err != ERR_OK || value[0] != '\0') {
        migration_set(migration, "comparer", "");
        return err;
    }
    TRY(etcd_create(&migration->etcd, "/reckon/comparer", migration->name, &value));
    migration_set(migration, "comparer", value);
    return strcmp(value, migration->name) == 0
               ? ERR_OK
               : error_set(&migration->error, ERR_PENDING, "%s is rehearsing", value);
}

/* Each machine restarts its etcd member once, which would interrupt the rehearsal. */
static enum err check_members(struct migration *migration)
{
    uint64_t count = 0;

    TRY(check_etcd(migration));
    TRY(etcd_put(&migration->etcd,
        migration_format(migration, MEMBERS_PREFIX "%s", migration->name), "true"));
    TRY(etcd_count(&migration->etcd, MEMBERS_PREFIX, &count));
    if (count < tree_count(machines_of(migration))) {
        return error_set(
            &migration->error, ERR_PENDING, "run reckon handback on the other machines too");
    }
    return ERR_OK;
}

static enum err rehearse(struct migration *migration)
{
    TRY(handback_stop_rehearsal(migration));
    TRY(migration_wait(migration, check_members));
    TRY(migration_wait(migration, check_turn));
    TRY(migration_is(migration, "comparer", migration->name) ? handback_rehearse(migration)
                                                             : handback_start_rehearsal(migration));
    return handback_stop_rehearsal(migration);
}

/* -- wait, stop and copy ----------------------------------------------------------------------- */

static enum err check_all_present(struct migration *migration)
{
    TRY(check_etcd(migration));
    return migration_check_machines(migration, machines_of(migration));
}

static enum err wait_for_machines(struct migration *migration)
{
    return migration_wait(migration, check_all_present);
}

static enum err stop(struct migration *migration)
{
    return migration_switch_server(migration, false);
}

static const char *log_key(struct migration *migration, struct bytes name)
{
    return migration_format(migration, LOGS_PREFIX "%.*s", TEXT_OF(name));
}

static enum err publish_log_end(struct migration *migration, const char *end)
{
    TRY(check_etcd(migration));
    TRY(migration_check_machines(migration, NULL));
    return etcd_put(&migration->etcd, log_key(migration, bytes_of_string(migration->name)), end);
}

/* Publish this server's last log position, and find the highest one among all machines. That
 * machine's log contains every committed entry. */
static enum err find_newest_log(struct migration *migration)
{
    const struct doc *machines = machines_of(migration);
    const char *newest = migration_get(migration, "logEnd");
    enum err err = publish_log_end(migration, newest);

    for (uint32_t i = 0; err == ERR_OK && i < tree_count(machines); i++) {
        struct bytes name = doc_key(&machines->members[i]);
        const char *end = "";

        err = etcd_get(&migration->etcd, log_key(migration, name), &end);
        if (err == ERR_OK && end[0] == '\0') {
            return error_set(
                &migration->error, ERR_PENDING, "%.*s has not stopped its server", TEXT_OF(name));
        }
        newest = strcmp(end, newest) > 0 ? migration_format(migration, "%s", end) : newest;
    }
    migration_set(migration, "newestLogEnd", newest);
    return err;
}

/* Save the stopped server's last log position. Fail if it differs from the one saved earlier: the
 * server has run again, and a copy made by another machine would lack its new entries. */
static enum err record_log_end(struct migration *migration)
{
    const char *end;

    TRY(migration->ops->log_end(migration, &end));
    if (!migration_is(migration, "logEnd", "") && !migration_is(migration, "logEnd", end)) {
        return error_set(
            &migration->error, ERR_CONFLICT, "the server has run since it was stopped");
    }
    return migration_save(migration, "logEnd", end);
}

static enum err copy(struct migration *migration)
{
    const char *outcome;

    TRY(record_log_end(migration));
    TRY(migration_wait(migration, find_newest_log));
    TRY(etcd_get(&migration->etcd, OUTCOME_KEY, &outcome));
    if (outcome[0] == '\0' &&
        migration_is(migration, "logEnd", migration_get(migration, "newestLogEnd"))) {
        TRY(handback_copy(migration));
        TRY(etcd_create(&migration->etcd, OUTCOME_KEY, COPIED, &outcome));
    }
    return migration_wait(migration, check_outcome);
}

/* -- start and finish -------------------------------------------------------------------------- */

static enum err check_not_withdrawn(struct migration *migration)
{
    uint64_t count = 0;
    bool has_served = true;
    enum err err = etcd_count(&migration->etcd, WITHDRAWN_PREFIX, &count);

    if (err == ERR_OK && count > 0) {
        err = handback_has_served(migration, &has_served);
    }
    return has_served ? err
                      : error_set(&migration->error, ERR_CANCELED, "the handback is being aborted");
}

static enum err check_started(struct migration *migration)
{
    TRY(check_not_withdrawn(migration));
    TRY(migration_check_api(migration));
    return etcd_put(&migration->etcd, HANDBACK_SERVED_KEY, "true");
}

/* kube-apiserver starts first, so that the other components do not slow it down. */
static enum err start(struct migration *migration)
{
    TRY(migration_wait(migration, check_not_withdrawn));
    TRY(removal_marker_write(migration->env, migration_get(migration, "dataDir"),
        "the cluster was handed back to kube-apiserver (if that does not start, run reckon "
        "handback --abort)",
        &migration->error));
    TRY(migration_start_kubernetes(migration, COMPONENT_APISERVER));
    TRY(migration_wait(migration, check_started));
    return migration_start_kubernetes(migration, COMPONENT_SCHEDULER);
}

static enum err finish(struct migration *migration)
{
    const char *data = migration_get(migration, "dataDir");

    TRY(migration_restore_config(migration));
    if (folder_has(data)) {
        TRY(data_dir_rename(migration->env, data, retired(migration, data), &migration->error));
    }
    migration_print(migration, "  reckon's data is in %s, and the former etcd's in %s.",
        retired(migration, data), retired(migration, member_path(migration, "")));
    return etcd_delete(
        &migration->etcd, migration_format(migration, "/reckon/present/%s", migration->name));
}

/* -- Aborting ---------------------------------------------------------------------------------- */

static enum err refuse_abort(struct migration *migration)
{
    return error_set(&migration->error, ERR_CANCELED,
        "cannot abort, because kube-apiserver may have accepted writes: run reckon handback to "
        "finish");
}

static enum err check_not_served(struct migration *migration)
{
    bool has_served = false;
    enum err err = handback_has_served(migration, &has_served);

    return has_served ? refuse_abort(migration) : err;
}

/* Abort after the copy. That is safe if no kube-apiserver runs any more, and none has served. */
static enum err withdraw(struct migration *migration)
{
    uint64_t count = 0;

    TRY(etcd_count(&migration->etcd, WITHDRAWN_PREFIX, &count));
    TRY(check_not_served(migration));
    if (count >= tree_count(machines_of(migration))) {
        return etcd_put(&migration->etcd, OUTCOME_KEY, ABORTED);
    }
    TRY(migration_stop_kubernetes(migration));
    TRY(etcd_put(&migration->etcd,
        migration_format(migration, WITHDRAWN_PREFIX "%s", migration->name), "true"));
    return error_set(
        &migration->error, ERR_PENDING, "run reckon handback --abort on the other machines too");
}

static enum err record_abort(struct migration *migration)
{
    const char *outcome;

    TRY(etcd_create(&migration->etcd, OUTCOME_KEY, ABORTED, &outcome));
    return strcmp(outcome, ABORTED) != 0 ? withdraw(migration) : ERR_OK;
}

static enum err allow_abort(struct migration *migration)
{
    if (migration->step > STEP_START) {
        return refuse_abort(migration);
    }
    if (migration->step == STEP_START) {
        enum err err = migration_wait(migration, record_abort);

        if (err != ERR_CANCELED) {
            return err;
        }
        /* kube-apiserver may have begun to serve just before withdraw() stopped it. */
        TRY(migration_start_kubernetes(migration, COMPONENT_SCHEDULER));
        return refuse_abort(migration);
    }
    if (tree_count(machines_of(migration)) == 1) {
        return ERR_OK;
    }
    if (!migration_is(migration, "logEnd", "")) {
        return migration_wait(migration, record_abort);
    }
    /* A failure is harmless: no machine can start the copy, because this one has not published its
     * last log position. */
    (void)record_abort(migration);
    return ERR_OK;
}

/* To abort, each machine deletes its member key in etcd. It needs a quorum to learn of the abort,
 * so our etcd member must keep running until all these keys are gone. */
static enum err check_others_have_aborted(struct migration *migration)
{
    uint64_t count = 0;

    if (etcd_delete(&migration->etcd,
            migration_format(migration, MEMBERS_PREFIX "%s", migration->name)) == ERR_OK &&
        etcd_count(&migration->etcd, MEMBERS_PREFIX, &count) == ERR_OK && count > 0) {
        return error_set(&migration->error, ERR_PENDING,
            "run reckon handback --abort on the other machines too");
    }
    return ERR_OK;
}

static enum err undo(struct migration *migration)
{
    const char *member = member_path(migration, ""), *old = retired(migration, member);

    if (!migration_is(migration, "logEnd", "")) {
        TRY(removal_marker_clear(
            migration->env, migration_get(migration, "dataDir"), &migration->error));
    }
    TRY(migration_switch_server(migration, true));
    TRY(handback_stop_rehearsal(migration));
    if (!folder_has(old)) {
        return ERR_OK;
    }
    TRY(migration_wait(migration, check_others_have_aborted));
    TRY(migration_stop_pod(migration, COMPONENT_ETCD));
    TRY(folder_remove(member, &migration->error));
    return data_dir_rename(migration->env, old, member, &migration->error);
}

static const struct migration_step steps[STEPS] = {
    [STEP_CHECK] = {"check", "reading the cluster", handback_check},
    [STEP_ETCD] = {"etcd", "starting a new, empty etcd", create_etcd},
    [STEP_REHEARSE] = {"rehearse", "trying kube-apiserver on a copy", rehearse},
    [STEP_WAIT] = {"wait", "waiting for all control-plane machines", wait_for_machines},
    [STEP_STOP] = {"stop", "stopping reckon; if interrupted, run again or use --abort", stop},
    [STEP_COPY] = {"copy", "copying the changes on the machine with the newest log", copy},
    [STEP_START] = {"start", "starting the API server, controller manager and scheduler", start},
    [STEP_FINISH] = {"finish", "setting reckon's data aside", finish},
};

const struct migration_plan handback_plan = {.name = "handback",
    .title = "Handback",
    .steps = steps,
    .count = STEPS,
    .open = open_handback,
    .allow_abort = allow_abort,
    .undo = undo};
