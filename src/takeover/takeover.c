/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reckon takeover (docs/internals/decisions/0195-takeover.md). The first machine to announce itself
 * in etcd freezes it, copies the objects and starts the cluster. The others join.
 */
#include <inttypes.h>

#include "agent/images/folder_linux.h"
#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"
#include "server/data_dir.h"
#include "server/join_record.h"
#include "takeover/migration.h"

#define FIRST_KEY "/reckon/first"

enum { STEP_CHECK, STEP_WAIT, STEP_FREEZE, STEP_COPY, STEP_STOP, STEP_START, STEP_FINISH, STEPS };
enum { JOIN_CERTIFICATE_MS = 3600 * 1000 };

static bool is_first(struct migration *migration)
{
    return migration_is(migration, "first", migration->name);
}

static const char *api_port(const struct migration *migration)
{
    return static_pod_flag(&migration->pods[COMPONENT_APISERVER], "secure-port", "6443");
}

static enum err open_takeover(struct migration *migration)
{
    if (migration_is(migration, "takeover", "") ||
        migration_is(migration, "handback", MIGRATION_DONE)) {
        migration->progress = doc_object();
        return migration_open_machine(migration, migration->manifests);
    }
    if (!migration_is(migration, "handback", "")) {
        return error_set(
            &migration->error, ERR_CONFLICT, "a handback has begun: resume or abort it");
    }
    return migration_open_machine(migration, migration->dir);
}

/* -- wait and freeze --------------------------------------------------------------------------- */

static enum err elect_first(struct migration *migration)
{
    static const char *const keys[] = {"clusterID", "first", "firstServer", "firstAPI"};
    const char *listen = migration_get(migration, "listen");
    const char *value = migration_format(migration, "%s %s %s %s",
        migration->authority.cluster_name, migration->name, listen,
        migration_join_address(
            migration, migration_host(migration, bytes_of_string(listen)), api_port(migration)));
    struct bytes rest, word;

    TRY(etcd_create(&migration->etcd, FIRST_KEY, value, &value));
    rest = bytes_of_string(value);
    for (size_t i = 0; i < sizeof keys / sizeof keys[0] && text_next(&rest, ' ', &word); i++) {
        migration_set(migration, keys[i], migration_format(migration, "%.*s", TEXT_OF(word)));
    }
    return migration_save(migration, "takeover", "wait");
}

static bool does_first_serve(struct migration *migration)
{
    AUTO(json_client_close) struct json_client api = {0};

    return migration_open_api(migration, migration_get(migration, "firstAPI"), &api) == ERR_OK &&
           json_client_call(&api, "/version", NULL) == ERR_OK &&
           strstr(
               migration_format(migration, "%.*s", TEXT_OF(tree_text(&api.response, "gitVersion"))),
               "+reckon") != NULL;
}

/* ERR_OK once etcd is frozen, ERR_PENDING before. The first machine's API is tried first, because
 * etcd may have no quorum left when a machine resumes late. */
static enum err check_frozen(struct migration *migration)
{
    const char *value;
    bool is_frozen;

    if (!is_first(migration) && does_first_serve(migration)) {
        return ERR_OK;
    }
    TRY(etcd_get(&migration->etcd, FIRST_KEY, &value));
    if (!text_begins(bytes_of_string(value), migration_get(migration, "clusterID"))) {
        return error_set(&migration->error, ERR_CANCELED, "the takeover was aborted on %s",
            migration_get(migration, "first"));
    }
    TRY(etcd_is_frozen(&migration->etcd, &is_frozen));
    return is_frozen ? ERR_OK : ERR_PENDING;
}

static enum err check_all_present(struct migration *migration)
{
    enum err err = check_frozen(migration);

    return err == ERR_PENDING
               ? migration_check_machines(migration, tree_at(&migration->progress, "machines"))
               : err;
}

static enum err wait_for_machines(struct migration *migration)
{
    if (migration_is(migration, "first", "")) {
        TRY(elect_first(migration));
    }
    return migration_wait(migration, check_all_present);
}

static enum err check_first_has_frozen(struct migration *migration)
{
    enum err err = check_frozen(migration);

    if (err != ERR_PENDING) {
        return err;
    }
    TRY(migration_check_machines(migration, tree_at(&migration->progress, "machines")));
    return error_set(&migration->error, ERR_PENDING, "%s has not frozen etcd yet",
        migration_get(migration, "first"));
}

static enum err freeze(struct migration *migration)
{
    uint64_t present = 0;

    TRY(migration_wait(
        migration, is_first(migration) ? check_all_present : check_first_has_frozen));
    if (!is_first(migration)) {
        return ERR_OK;
    }
    TRY(etcd_set_frozen(&migration->etcd, true));
    TRY(etcd_count(&migration->etcd, "/reckon/present/", &present));
    if (present < tree_count(tree_at(&migration->progress, "machines"))) {
        return error_set(
            &migration->error, ERR_CANCELED, "the takeover was aborted on another machine");
    }
    return ERR_OK;
}

/* -- copy -------------------------------------------------------------------------------------- */

static enum err copy(struct migration *migration)
{
    return is_first(migration) ? takeover_copy(migration) : ERR_OK;
}

/* -- start ------------------------------------------------------------------------------------- */

/* Check that etcd is still frozen and unchanged; someone may have disarmed the alarm since the
 * copy. */
static enum err check_copy_is_current(struct migration *migration)
{
    const char *value;
    enum err err = check_frozen(migration);

    if (err == ERR_OK) {
        err = etcd_get(&migration->etcd, FIRST_KEY, &value);
    }
    if (err == ERR_PENDING ||
        (err == ERR_OK && !migration_is(migration, "etcdRevision",
                              migration_format(migration, "%" PRIu64,
                                  etcd_number(&migration->etcd, "header.revision"))))) {
        return error_set(
            &migration->error, ERR_CANCELED, "etcd's alarm was disarmed during the takeover");
    }
    if (!folder_has(migration_get(migration, "dataDir"))) {
        return error_set(&migration->error, ERR_CANCELED, "the new data directory was removed");
    }
    return err;
}

static enum err write_join_certificate(struct migration *migration, const char *path)
{
    AUTO(pki_secret_deinit) struct buffer certificate = {.size_max = PKI_PEM_SIZE_MAX};
    AUTO(pki_secret_deinit) struct buffer key = {.size_max = PKI_PEM_SIZE_MAX};
    struct authority *ca = &migration->authority;

    if (!authority_parse_cluster(migration_get(migration, "clusterID"), ca->cluster_id)) {
        return ERR_MALFORMED;
    }
    authority_name_cluster(ca->cluster_id, ca->cluster_name);
    ca->life_ms = JOIN_CERTIFICATE_MS;
    TRY(authority_issue_admin(
        migration->env, ca, "reckon-takeover", &certificate, &key, &migration->error));
    TRY(buffer_append(&certificate, key.base, key.size));
    return data_dir_write_path(migration->env, path, buffer_bytes(&certificate), &migration->error);
}

static const char *token_path(struct migration *migration)
{
    return migration_format(migration, "%s/server.token", migration_get(migration, "configDir"));
}

/* Create a join token on the first server, authenticating with an admin certificate that this
 * machine signs with its own copy of the CA key. */
static enum err create_token(struct migration *migration)
{
    const char *path = migration_path(migration, "join.pem");
    const char *ca_path = migration_path(migration, "ca.crt");
    const char *token = NULL;
    enum err err = data_dir_write_path(migration->env, ca_path,
        buffer_bytes(&migration->authority.certificate), &migration->error);

    if (err == ERR_OK) {
        err = write_join_certificate(migration, path);
    }
    if (err == ERR_OK) {
        err = migration->ops->create_token(migration, path, ca_path, &token);
    }
    (void)!env_path_remove(migration->env, path);
    TRY(err);
    return data_dir_write_path(
        migration->env, token_path(migration), bytes_of_string(token), &migration->error);
}

static enum err check_can_join(struct migration *migration)
{
    if (does_first_serve(migration)) {
        return create_token(migration);
    }
    return check_frozen(migration) == ERR_CANCELED
               ? ERR_CANCELED
               : error_set(&migration->error, ERR_PENDING, "reckon has not started on %s yet",
                     migration_get(migration, "first"));
}

static enum err start(struct migration *migration)
{
    struct migration_config config;

    TRY(migration->ops->read_config(migration, migration_get(migration, "configDir"), &config));
    if (is_first(migration) && !migration_has_served(migration)) {
        TRY(migration_wait(migration, check_copy_is_current));
    } else if (!config.is_member) {
        TRY(migration_wait(migration, check_can_join));
    }
    TRY(migration->ops->start_server(
        migration, is_first(migration) ? NULL : token_path(migration)));
    return migration_wait(migration, migration_check_api);
}

static enum err finish(struct migration *migration)
{
    TRY(migration_wait(migration, migration_check_api));
    migration_print(migration, "  etcd's data stays in %s. Keep %s and %s for a handback.",
        static_pod_path(&migration->pods[COMPONENT_ETCD], "data-dir"), migration->dir,
        migration->pki);
    return migration_stop_pod(migration, COMPONENT_ETCD);
}

/* -- Aborting ---------------------------------------------------------------------------------- */

static enum err refuse_abort(struct migration *migration)
{
    return error_set(&migration->error, ERR_CANCELED,
        "cannot abort, because reckon may have accepted writes: run reckon takeover to finish, or "
        "reckon handback to go back");
}

/* Leave the takeover by deleting this machine's presence key. That succeeds only before etcd is
 * frozen, and the first machine then notices the missing key. */
static enum err withdraw(struct migration *migration)
{
    bool has_first = !migration_is(migration, "first", "");
    enum err err;

    if (has_first && does_first_serve(migration)) {
        return refuse_abort(migration);
    }
    err = etcd_delete(
        &migration->etcd, migration_format(migration, "/reckon/present/%s", migration->name));
    if (err != ERR_OK && has_first) {
        error_prefix(
            &migration->error, "abort the takeover on %s first", migration_get(migration, "first"));
    }
    return err;
}

static enum err allow_abort(struct migration *migration)
{
    if (migration->step > STEP_START ||
        (migration->step == STEP_START && migration_has_served(migration))) {
        return refuse_abort(migration);
    }
    if (!is_first(migration)) {
        return migration_wait(migration, withdraw);
    }
    if (migration->step < STEP_START) {
        return ERR_OK;
    }
    TRY(migration_switch_server(migration, false));
    if (!migration_has_served(migration)) {
        return ERR_OK;
    }
    TRY(migration_switch_server(migration, true));
    return refuse_abort(migration);
}

static enum err thaw(struct migration *migration)
{
    const char *value;

    TRY(etcd_get(&migration->etcd, FIRST_KEY, &value));
    /* Only the first machine thaws etcd. Ask etcd which one that is, because a crash may have kept
     * the election's result out of the progress file. */
    if (strstr(value, migration_format(migration, " %s ", migration->name)) == NULL) {
        return ERR_OK;
    }
    TRY(etcd_set_frozen(&migration->etcd, false));
    return etcd_delete(&migration->etcd, "/reckon/");
}

static enum err undo(struct migration *migration)
{
    TRY(migration_restore_config(migration));
    TRY(takeover_remove_rehearsal(migration));
    if (is_first(migration) && !migration_has_served(migration)) {
        TRY(data_dir_remove(
            migration->env, migration_get(migration, "dataDir"), &migration->error));
    }
    TRY(migration_wait(migration, thaw));
    TRY(migration_start_kubernetes(migration, COMPONENT_SCHEDULER));
    return migration_wait(migration, migration_check_api);
}

static const struct migration_step steps[STEPS] = {
    [STEP_CHECK] = {"check", "reading the cluster, and rehearsing on a copy", takeover_check},
    [STEP_WAIT] = {"wait", "waiting for all control-plane machines", wait_for_machines},
    [STEP_FREEZE] = {"freeze", "making etcd read-only; if interrupted, run again or use --abort",
        freeze},
    [STEP_COPY] = {"copy", "copying the objects on the first machine", copy},
    [STEP_STOP] = {"stop", "stopping the API server, controller manager and scheduler",
        migration_stop_kubernetes},
    [STEP_START] = {"start", "starting reckon", start},
    [STEP_FINISH] = {"finish", "stopping etcd", finish},
};

const struct migration_plan takeover_plan = {.name = "takeover",
    .title = "Takeover",
    .steps = steps,
    .count = STEPS,
    .open = open_takeover,
    .allow_abort = allow_abort,
    .undo = undo};
