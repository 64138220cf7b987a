/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The steps of a handback that read reckon's state: the check, and the copy into the new etcd.
 */
#include <inttypes.h>

#include "base/auto.h"
#include "base/doc_yaml.h"
#include "base/text.h"
#include "cli/console_query.h"
#include "cli/data_log.h"
#include "cli/takeover/etcd_export.h"
#include "cli/takeover/etcd_layout.h"
#include "cli/takeover/migration.h"
#include "history/replay/replay.h"
#include "server/data_dir.h"
#include "server/join_record.h"
#include "server/seal_file.h"
#include "state/view_resource.h"

/* The new etcd's first revision is rounded up to a multiple of this, so that machines with slightly
 * different revisions agree on it. */
#define REVISION_STEP UINT64_C(1000000000)

enum {
    TRANSACTION_PUTS_MAX = 128,
    PUT_OVERHEAD = 32,
    EVENT_SECONDS = 3600,
    BATCH_ARENA_MAX = 64 << 20
};

/* -- Reading the state ------------------------------------------------------------------------- */

struct replaying {
    struct replay *replay;
    struct past_log log;
};

static enum err apply_entry(void *data, const struct archive_entry *entry, bool is_committed)
{
    AUTO(change_list_deinit) struct change_list changes = {0};
    struct replaying *replaying = data;
    struct replay_step step;

    (void)is_committed; /* Apply uncommitted entries too: a client may have seen them succeed. */
    return replay_apply(replaying->replay, &replaying->log, entry, &changes, &step);
}

/* Rebuild the state from the data directory. ERR_BUSY if the server is running. */
static enum err read_stopped(struct migration *migration, struct view **out_view)
{
    AUTO(data_log_close) struct data_log log = {0};
    AUTO(replay_destroy) struct replay *replay = NULL;
    struct replaying replaying;
    enum err err =
        data_log_open(migration->env, migration_get(migration, "dataDir"), &log, &migration->error);

    if (err == ERR_OK && log.loss.code != ERR_OK) {
        return error_set(&migration->error, log.loss.code,
            "%s: the handback would lose acknowledged changes; start the server first",
            log.loss.text);
    }
    if (err == ERR_OK) {
        err = replay_create(false, &replay);
    }
    if (err != ERR_OK) {
        return err;
    }
    replaying = (struct replaying){replay, data_log_read_past(&log)};
    err = replay_load_image(replay, &replaying.log);
    if (err != ERR_OK) {
        return err;
    }
    if (replay_index(replay) < data_log_last(&log)) {
        err = data_log_read(&log, replay_index(replay) + 1, data_log_last(&log), apply_entry,
            &replaying, &migration->error);
    }
    if (err != ERR_OK) {
        return err;
    }
    *out_view = replay_view(replay);
    return ERR_OK;
}

static enum err add_record(void *data, const struct state_record *record, struct error *error)
{
    const struct object_parts parts = {
        .key = record->key, .uid = record->uid.base, .body = record->body};

    (void)error;
    object_unref(object_map_put(data, object_create(&parts)));
    return ERR_OK;
}

static enum err read_running(struct migration *migration, struct view **out_view)
{
    static const char *const own[] = {"admissionsuspensions", "revocations", "rollbackdeadlines",
        JOIN_RECORD_SERVERS, "signingkeys"};
    AUTO(console_close) struct console console = {0};
    const struct arguments arguments = {.data = migration_get(migration, "dataDir")};
    enum err err = cluster_copy_read(&migration->copy, NULL, &migration->error);

    if (err == ERR_OK) {
        err = console_open(&console, &arguments, &migration->error);
    }
    for (size_t i = 0; err == ERR_OK && i < sizeof own / sizeof own[0]; i++) {
        const struct state_query query = {.kind = STATE_QUERY_LIST,
            .limit = STATE_QUERY_LIST_MAX,
            .key = object_key_of(JOIN_RECORD_GROUP, own[i], "", "")};

        err = console_query_read(
            &console, &query, add_record, &migration->copy.objects, &migration->error);
    }
    if (err != ERR_OK) {
        error_prefix(&migration->error, "cannot read from the server (if it is stopped, the "
                                        "handback reads its data directory)");
        return err;
    }
    *out_view = cluster_copy_view(&migration->copy);
    return ERR_OK;
}

static enum err record_term(void *data, const struct archive_entry *entry, bool is_committed)
{
    (void)is_committed;
    *(uint64_t *)data = entry->entry.term;
    return ERR_OK;
}

enum err handback_log_end(struct migration *migration, const char **out_text)
{
    AUTO(data_log_close) struct data_log log = {0};
    enum err err =
        data_log_open(migration->env, migration_get(migration, "dataDir"), &log, &migration->error);
    uint64_t term = log.mark.term;

    if (err != ERR_OK) {
        return err;
    }
    if (data_log_last(&log) > log.mark.index) {
        err = data_log_read(
            &log, data_log_last(&log), data_log_last(&log), record_term, &term, &migration->error);
    }
    if (err != ERR_OK) {
        return err;
    }
    *out_text = migration_format(
        migration, "%020" PRIu64 " %020" PRIu64 " %s", term, data_log_last(&log), migration->name);
    return ERR_OK;
}

/* -- The check --------------------------------------------------------------------------------- */

static void add_server(struct migration *migration, const struct doc *known, struct bytes address,
    struct doc *machines)
{
    const char *host = migration_host(migration, address);

    for (uint32_t i = 0; i < tree_count(known); i++) {
        if (strcmp(migration_host(migration, doc_bytes(&known->members[i].value)), host) == 0) {
            tree_set_bytes(&migration->findings.tree, machines, doc_key(&known->members[i]),
                known->members[i].value);
            return;
        }
    }
    findings_add(&migration->findings, FINDING_BLOCKER,
        "the server at %.*s is not on one of the control-plane machines: remove it with reckon "
        "member remove",
        TEXT_OF(address));
}

/* Select the `known` machines that run a reckon server. Server 1 is a special case: it has a join
 * record only after it is removed. */
static struct doc find_machines(
    struct migration *migration, const struct view *view, const struct doc *known)
{
    const struct object_key first = object_key_of(JOIN_RECORD_GROUP, JOIN_RECORD_SERVERS, "", "1");
    struct doc machines = doc_object();
    struct view_list list;
    const struct object *object;

    if (view_get(view, &first) == NULL) {
        add_server(migration, known, tree_text(&migration->progress, "firstServer"), &machines);
    }
    CHECK(view_list_resource(&list, view, first.group, first.resource, first.namespace) == ERR_OK);
    while ((object = view_list_next(&list)) != NULL) {
        struct join_server server;

        if (join_record_decode_server(object_body(object), &server) == ERR_OK &&
            !server.is_removed) {
            add_server(migration, known, server.address, &machines);
        }
    }
    if (tree_text(&machines, migration->name).size == 0) {
        findings_add(&migration->findings, FINDING_BLOCKER,
            "this machine's server is not a member of the cluster");
    }
    return machines;
}

/* Report a blocker if kubeadm's certificates have expired or the cluster CA was rotated. These
 * certificates are not renewed after a takeover. */
static enum err check_certificates(struct migration *migration)
{
    static const char *const flags[] = {"cert-file", "peer-cert-file", "tls-cert-file",
        "etcd-certfile", "kubelet-client-certificate", "proxy-client-cert-file"};
    AUTO(buffer_deinit) struct buffer ca = {.size_max = DATA_FILE_SIZE_MAX};
    uint64_t now_ms = env_wall_ms(migration->env);
    enum err err = data_dir_read(migration->env, migration_get(migration, "dataDir"),
        DATA_FILE_AUTHORITY_CERTIFICATE, &ca, &migration->error);

    if (err == ERR_OK && pki_certificate_verify(buffer_bytes(&migration->authority.certificate),
                             buffer_bytes(&ca), now_ms, NULL) != ERR_OK) {
        findings_add(&migration->findings, FINDING_BLOCKER,
            "the cluster CA was rotated, and %s/ca.crt does not have the new one", migration->pki);
    }
    for (size_t i = 0; err == ERR_OK && i < sizeof flags / sizeof flags[0]; i++) {
        const char *path = static_pod_path(
            &migration->pods[i < 2 ? COMPONENT_ETCD : COMPONENT_APISERVER], flags[i]);
        struct pki_identity identity;
        struct bytes text = {0};

        err = path[0] != '\0' ? migration_read(migration, path, &text) : ERR_OK;
        if (text.size > 0 && pki_identity_read(text, &identity, NULL) == ERR_OK &&
            identity.not_after_ms < now_ms) {
            findings_add(&migration->findings, FINDING_BLOCKER,
                "%s has expired: run kubeadm certs renew all", path);
        }
    }
    return err;
}

static enum err read_encryption(struct migration *migration, struct etcd_export *export)
{
    const char *path =
        static_pod_path(&migration->pods[COMPONENT_APISERVER], "encryption-provider-config");
    struct bytes text = bytes_of_string("");
    enum err err = path[0] != '\0' ? migration_read(migration, path, &text) : ERR_OK;

    if (err == ERR_OK) {
        err = doc_yaml_decode(text, &migration->arena, &export->encryption, &migration->error);
        error_prefix(&migration->error, "%s", path);
    }
    return err;
}

enum err handback_rehearse(struct migration *migration, const struct doc *openapi)
{
    AUTO(view_release) struct view *view = cluster_copy_view(&migration->copy);
    struct findings findings = {.tree = {.arena = &migration->arena}};
    struct etcd_export export = {
        .env = migration->env, .view = view, .openapi = *openapi, .findings = &findings};
    enum err err = read_encryption(migration, &export);

    if (err == ERR_OK) {
        err = etcd_export_run(&export);
    }
    for (enum finding kind = FINDING_LOSS; kind <= FINDING_BLOCKER; kind++) {
        for (uint32_t i = 0; i < findings.lines[kind].count; i++) {
            findings_add(&migration->findings, kind == FINDING_BLOCKER ? kind : FINDING_DIFFERENCE,
                "for a later handback: %.*s",
                TEXT_OF(doc_bytes(&findings.lines[kind].elements[i])));
        }
    }
    return err == ERR_OK ? findings.tree.err : err;
}

static enum err run_export(struct migration *migration, struct etcd_export *export)
{
    AUTO(seal_keys_deinit) struct seal_keys keys = {0};
    enum err err = read_encryption(migration, export);

    if (err != ERR_OK) {
        return err;
    }
    err = migration_read_json(migration, "openapi.json", &export->openapi);
    if (err != ERR_OK) {
        return err;
    }
    err = seal_file_load(
        migration->env, migration_get(migration, "dataDir"), &keys, &migration->error);
    if (err != ERR_OK) {
        return err;
    }
    export->env = migration->env;
    export->findings = &migration->findings;
    export->keys = &keys;
    err = etcd_export_run(export);
    export->keys = NULL;
    if (err != ERR_OK) {
        return err;
    }
    printf("  %" PRIu64 " objects at revision %" PRIu64 "\n", export->count,
        view_stat(export->view)->revision);
    return ERR_OK;
}

enum err handback_check(struct migration *migration)
{
    AUTO(view_release) struct view *view = NULL;
    enum err err = check_certificates(migration);

    if (err != ERR_OK) {
        return err;
    }
    err = migration_report(migration, FINDING_BLOCKER);
    if (err != ERR_OK) {
        return err;
    }
    err = read_stopped(migration, &view);
    if (err == ERR_BUSY) {
        err = read_running(migration, &view);
    }
    if (err != ERR_OK) {
        return err;
    }
    tree_set(&migration->findings.tree, &migration->progress, "handbackMachines",
        find_machines(migration, view, tree_at(&migration->progress, "machines")));
    migration_set(migration, "seedRevision",
        migration_format(migration, "%" PRIu64,
            (view_stat(view)->revision / REVISION_STEP + 2) * REVISION_STEP));
    migration_set(migration, "suffix",
        migration_format(migration, "before-handback-%" PRIu64, env_wall_ms(migration->env)));
    migration_set(migration, "seeded", "");
    migration_set(migration, "logEnd", "");
    findings_add(&migration->findings, FINDING_DIFFERENCE,
        "history is not copied, and settings changed since the takeover are not translated");
    err = run_export(migration, &(struct etcd_export){.view = view});
    return err == ERR_OK ? migration_report(migration, FINDING_WRITE) : err;
}

/* -- The copy ---------------------------------------------------------------------------------- */

struct batch {
    struct json_client *etcd;
    struct tree tree;
    struct doc puts;
    size_t size;
    const char *event_lease;
};

static enum err flush(struct batch *batch)
{
    struct doc request = doc_object();
    enum err err;

    tree_set(&batch->tree, &request, "success", batch->puts);
    err = batch->tree.err == ERR_OK ? json_client_call(batch->etcd, "/v3/kv/txn", &request)
                                    : batch->tree.err;
    arena_reset(batch->tree.arena);
    batch->puts = doc_array();
    batch->size = 0;
    return err;
}

static enum err add_put(void *data, struct bytes key, struct bytes value)
{
    struct batch *batch = data;
    struct doc put = doc_object(), operation = doc_object();
    size_t size = key.size + value.size + PUT_OVERHEAD;
    enum err err =
        batch->puts.count == TRANSACTION_PUTS_MAX || batch->size + size > ETCD_EXPORT_VALUE_MAX
            ? flush(batch)
            : ERR_OK;

    key.base = arena_copy(batch->tree.arena, key);
    value.base = arena_copy(batch->tree.arena, value);
    if (key.base == NULL || value.base == NULL) {
        return ERR_NO_MEMORY;
    }
    tree_set(&batch->tree, &put, "key", doc_binary(key));
    tree_set(&batch->tree, &put, "value", doc_binary(value));
    if (text_begins(key, ETCD_LAYOUT_ROOT "events/")) {
        tree_set(&batch->tree, &put, "lease", doc_text(batch->event_lease));
    }
    tree_set(&batch->tree, &operation, "request_put", put);
    tree_append(&batch->tree, &batch->puts, operation);
    batch->size += size;
    return err;
}

static enum err write_objects(struct migration *migration, const struct view *view)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = BATCH_ARENA_MAX};
    struct batch batch = {.etcd = &migration->etcd, .tree = {.arena = &arena}, .puts = doc_array()};
    struct etcd_export export = {.view = view, .on_value = add_put, .data = &batch};
    struct doc lease = doc_object();
    uint64_t count = 0;
    enum err err;

    tree_set(&batch.tree, &lease, "TTL", doc_int(EVENT_SECONDS));
    err = json_client_call(batch.etcd, "/v3/lease/grant", &lease);
    batch.event_lease = migration_format(migration, "%" PRIu64, etcd_number(batch.etcd, "ID"));
    if (err != ERR_OK) {
        return err;
    }
    err = run_export(migration, &export);
    if (err != ERR_OK) {
        return err;
    }
    err = flush(&batch);
    if (err != ERR_OK) {
        return err;
    }
    err = etcd_count(batch.etcd, ETCD_LAYOUT_ROOT, &count);
    if (err != ERR_OK) {
        return err;
    }
    if (count != export.count) {
        return error_set(&migration->error, ERR_CONFLICT,
            "the new etcd has %" PRIu64 " objects instead of %" PRIu64, count, export.count);
    }
    return ERR_OK;
}

enum err handback_copy(struct migration *migration)
{
    AUTO(view_release) struct view *view = NULL;
    uint64_t seed = 0;
    enum err err = read_stopped(migration, &view);

    if (err != ERR_OK) {
        return err;
    }
    (void)text_read_uint(tree_text(&migration->progress, "seedRevision"), &seed);
    if (view_stat(view)->revision >= seed) {
        return error_set(
            &migration->error, ERR_CONFLICT, "reckon's revision has passed the new etcd's");
    }
    (void)find_machines(migration, view, tree_at(&migration->progress, "handbackMachines"));
    err = write_objects(migration, view);
    return err == ERR_OK ? migration_report(migration, FINDING_LOSS) : err;
}
