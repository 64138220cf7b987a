/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The steps of a handback that read reckon's state: the check, and the copy into the new etcd.
 */
#include <inttypes.h>

#include "api/history/timeline.h"
#include "base/auto.h"
#include "base/doc_yaml.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/builtin.h"
#include "schema/groups/apps/template_generation.h"
#include "server/data_dir.h"
#include "server/join_record.h"
#include "server/seal_file.h"
#include "state/view_resource.h"
#include "takeover/etcd_export.h"
#include "takeover/etcd_layout.h"
#include "takeover/migration.h"
#include "takeover/well_known.h"

/* The new etcd's first revision is rounded up to a multiple of this, so that machines with slightly
 * different revisions agree on it. */
#define REVISION_STEP UINT64_C(1000000000)
#define COPIED_KEY "/reckon/copied"

enum {
    TRANSACTION_PUTS_MAX = 128,
    PUT_OVERHEAD = 32,
    EVENT_SECONDS = 3600,
    BATCH_ARENA_MAX = 64 << 20
};

/* -- Reading the state ------------------------------------------------------------------------- */

static enum err read_state(
    struct migration *migration, struct view **out_view, bool *out_is_running)
{
    enum err err = migration->ops->read_stopped(migration, out_view);

    *out_is_running = err == ERR_BUSY;
    return *out_is_running ? migration->ops->read_running(migration, out_view) : err;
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
    enum err err = ERR_OK;

    TRY(data_dir_read(migration->env, migration_get(migration, "dataDir"),
        DATA_FILE_AUTHORITY_CERTIFICATE, &ca, &migration->error));
    if (pki_certificate_verify(buffer_bytes(&migration->authority.certificate), buffer_bytes(&ca),
            now_ms, NULL) != ERR_OK) {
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
    enum err err;

    if (path[0] != '\0') {
        TRY(migration_read(migration, path, &text));
    }
    err = doc_yaml_decode(text, &migration->arena, &export->encryption, &migration->error);
    error_prefix(&migration->error, "%s", path);
    return err;
}

enum err handback_predict(struct migration *migration, const struct doc *openapi)
{
    AUTO(view_release) struct view *view = cluster_copy_view(&migration->copy);
    struct findings findings = {
        .tree = {.arena = &migration->arena}, .name_of = migration->findings.name_of};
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
    TRY(err);
    return findings.tree.err;
}

static enum err run_export(struct migration *migration, struct etcd_export *export)
{
    AUTO(seal_keys_deinit) struct seal_keys keys = {0};
    enum err err;

    TRY(read_encryption(migration, export));
    TRY(migration_read_json(migration, "openapi.json", &export->openapi));
    TRY(seal_file_load(
        migration->env, migration_get(migration, "dataDir"), &keys, &migration->error));
    export->env = migration->env;
    export->findings = &migration->findings;
    export->keys = &keys;
    err = etcd_export_run(export);
    export->keys = NULL;
    TRY(err);
    migration_print(migration, "  %" PRIu64 " objects at revision %" PRIu64 "", export->count,
        view_stat(export->view)->revision);
    return ERR_OK;
}

enum err handback_check(struct migration *migration)
{
    AUTO(view_release) struct view *view = NULL;
    struct etcd_export export = {0};
    bool is_running;

    TRY(check_certificates(migration));
    TRY(migration_report(migration, FINDING_BLOCKER));
    TRY(read_state(migration, &view, &is_running));
    tree_set(&migration->findings.tree, &migration->progress, "handbackMachines",
        find_machines(migration, view, tree_at(&migration->progress, "machines")));
    migration_set(migration, "seedRevision",
        migration_format(migration, "%" PRIu64,
            (view_stat(view)->revision / REVISION_STEP + 2) * REVISION_STEP));
    migration_set(migration, "suffix",
        migration_format(migration, "before-handback-%" PRIu64, env_wall_ms(migration->env)));
    migration->ops->check_settings(migration, view);
    migration_set(migration, "seeded", "");
    migration_set(migration, "logEnd", "");
    findings_add(&migration->findings, FINDING_DIFFERENCE,
        "history is not copied, and settings changed since the takeover are not translated");
    findings_add(&migration->findings, FINDING_DIFFERENCE,
        "the annotation " TEMPLATE_GENERATION " of DaemonSets is raised; no pod restarts");
    export.view = view;
    TRY(run_export(migration, &export));
    /* While the server is stopped, nobody can correct a Node, and all Leases expire anyway. */
    if (is_running) {
        well_known_check_leases(view, &migration->findings);
    }
    TRY(handback_check_components(
        migration, view, &export.openapi, is_running ? FINDING_BLOCKER : FINDING_LOSS));
    return migration_report(migration, FINDING_WRITE);
}

/* -- The copy ---------------------------------------------------------------------------------- */

struct batch {
    struct json_client *etcd;
    struct arena arena;
    struct tree tree;
    struct doc puts;
    size_t size;
    const char *event_lease;
    struct etcd_keys keys; /* What etcd had before. */
    /* An object is already in etcd if neither side has changed it after these revisions. */
    uint64_t reckon_revision, etcd_revision;
    uint64_t client_keys;
};

static enum err flush(struct batch *batch)
{
    struct doc request = doc_object();
    enum err err;

    tree_set(&batch->tree, &request, "success", batch->puts);
    err = batch->tree.err;
    if (err == ERR_OK) {
        err = json_client_call(batch->etcd, "/v3/kv/txn", &request);
    }
    arena_reset(batch->tree.arena);
    batch->puts = doc_array();
    batch->size = 0;
    return err;
}

/* kube-apiserver writes its own keys even if it fails to start, and etcd deletes expired events. */
static bool is_client_key(struct bytes key)
{
    return !etcd_layout_is_internal(key) && !text_begins(key, ETCD_LAYOUT_ROOT "events/") &&
           !text_begins(key, ETCD_LAYOUT_ROOT "leases/kube-system/apiserver-");
}

static bool is_stored(void *data, struct bytes name, uint64_t revision)
{
    struct batch *batch = data;
    struct etcd_key *key = etcd_keys_find(&batch->keys, name);

    batch->client_keys += is_client_key(name);
    if (key == NULL) {
        return false;
    }
    key->is_copied = true;
    return revision <= batch->reckon_revision && key->modified <= batch->etcd_revision;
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

/* Write the rest of the batch, and delete the keys that belong to no object. */
static enum err finish_batch(struct batch *batch)
{
    TRY(flush(batch));
    for (size_t i = 0; i < batch->keys.count; i++) {
        const struct etcd_key *key = &batch->keys.items[i];
        struct doc range = doc_object(), operation = doc_object();

        if (key->is_copied || !text_begins(key->name, ETCD_LAYOUT_ROOT)) {
            continue;
        }
        tree_set(&batch->tree, &range, "key", doc_binary(key->name));
        tree_set(&batch->tree, &operation, "request_delete_range", range);
        tree_append(&batch->tree, &batch->puts, operation);
        if (batch->puts.count == TRANSACTION_PUTS_MAX) {
            TRY(flush(batch));
        }
    }
    return flush(batch);
}

/* Make etcd's objects equal to those of `view`, and advance batch->etcd_revision. The caller sets
 * only the revisions of `batch`. */
static enum err write_objects(
    struct migration *migration, const struct view *view, struct batch *batch)
{
    struct etcd_export export = {
        .view = view, .on_value = add_put, .is_stored = is_stored, .data = batch};
    struct doc lease = doc_object();
    uint64_t count = 0;
    enum err err;

    TRY(etcd_list(&migration->etcd, &migration->arena, &batch->keys));
    batch->etcd = &migration->etcd;
    batch->arena.size_max = BATCH_ARENA_MAX;
    batch->tree.arena = &batch->arena;
    batch->puts = doc_array();
    tree_set(&batch->tree, &lease, "TTL", doc_int(EVENT_SECONDS));
    err = json_client_call(batch->etcd, "/v3/lease/grant", &lease);
    batch->event_lease = migration_format(migration, "%" PRIu64, etcd_number(batch->etcd, "ID"));
    if (err == ERR_OK) {
        err = run_export(migration, &export);
    }
    if (err == ERR_OK) {
        err = finish_batch(batch);
    }
    arena_deinit(&batch->arena);
    TRY(err);
    TRY(migration_report(migration, FINDING_LOSS));
    err = etcd_count(batch->etcd, ETCD_LAYOUT_ROOT, &count);
    if (err == ERR_OK && count != export.count) {
        return error_set(&migration->error, ERR_CONFLICT,
            "the new etcd has %" PRIu64 " objects instead of %" PRIu64, count, export.count);
    }
    batch->etcd_revision = etcd_number(batch->etcd, "header.revision");
    return err;
}

static enum err put_pair(
    struct migration *migration, const char *key, uint64_t first, uint64_t second)
{
    return etcd_put(
        &migration->etcd, key, migration_format(migration, "%" PRIu64 " %" PRIu64, first, second));
}

/* Both numbers are 0 if the key does not exist. */
static enum err get_pair(
    struct migration *migration, const char *key, uint64_t *out_first, uint64_t *out_second)
{
    const char *value = "";
    enum err err = etcd_get(&migration->etcd, key, &value);
    struct bytes rest = bytes_of_string(value), word;

    if (!text_next(&rest, ' ', &word) || !text_read_uint(word, out_first) ||
        !text_read_uint(rest, out_second)) {
        *out_first = *out_second = 0;
    }
    return err;
}

/* Without a running server to compare with, check that kube-apiserver serves every key. Nobody can
 * correct an object then, so --yes accepts what it does not serve. */
static enum err check_served(struct migration *migration, struct etcd_keys *keys)
{
    struct findings findings = {
        .tree = {.arena = &migration->arena}, .name_of = migration->findings.name_of};
    AUTO(cluster_copy_deinit)
    struct cluster_copy listed = {
        .env = migration->env, .client = migration->rehearsal_api.client, .findings = &findings};
    enum err err = cluster_copy_read(&listed, keys, &migration->error);

    migration->findings.lines[FINDING_LOSS] = findings.lines[FINDING_BLOCKER];
    TRY(err);
    return findings.tree.err;
}

/* `view` is NULL if the server is stopped. */
static enum err compare(struct migration *migration, const struct view *view, uint64_t revision)
{
    struct etcd_keys keys;
    struct comparison comparison = {.expected = view,
        .target_name = "kube-apiserver",
        .revision = revision,
        .keys = &keys,
        .severity = FINDING_LOSS,
        .decisions_max = MIGRATION_DECISIONS_MAX};

    TRY(etcd_list(&migration->etcd, &migration->arena, &keys));
    TRY(view != NULL ? migration_compare(migration, &comparison) : check_served(migration, &keys));
    return migration_report(migration, FINDING_LOSS);
}

enum err handback_rehearse(struct migration *migration)
{
    AUTO(view_release) struct view *view = NULL;
    struct batch batch = {0};
    bool is_running;

    TRY(read_state(migration, &view, &is_running));
    TRY(write_objects(migration, view, &batch));
    TRY(handback_start_rehearsal(migration));
    TRY(compare(migration, is_running ? view : NULL, batch.etcd_revision));
    /* A stopped server's log may end with entries that were never committed. */
    return put_pair(migration, HANDBACK_REHEARSED_KEY,
        is_running ? migration->copy.first_revision : 0, batch.etcd_revision);
}

/* Whether objects that are older than `revision` still read as they did then. A restore or a
 * changed CRD can alter them without a new revision. */
static bool is_continuous(const struct view *view, uint64_t revision)
{
    const struct object_key key = timeline_key();
    const struct object *object = view_get(view, &key);
    bool is_same = view_stat(view)->revision >= revision &&
                   (object == NULL || object_revision(object) <= revision);
    struct view_list list;

    CHECK(view_list_kind(&list, view, builtin_kind(KIND_CUSTOM_RESOURCE_DEFINITION),
              VIEW_NO_NAMESPACE) == ERR_OK);
    while (is_same && (object = view_list_next(&list)) != NULL) {
        is_same = object_revision(object) <= revision;
    }
    return is_same;
}

enum err handback_copy(struct migration *migration)
{
    AUTO(view_release) struct view *view = NULL;
    struct batch batch = {0};
    uint64_t seed = 0;

    TRY(migration->ops->read_stopped(migration, &view));
    (void)text_read_uint(tree_text(&migration->progress, "seedRevision"), &seed);
    if (view_stat(view)->revision >= seed) {
        return error_set(
            &migration->error, ERR_CONFLICT, "reckon's revision has passed the new etcd's");
    }
    (void)find_machines(migration, view, tree_at(&migration->progress, "handbackMachines"));
    TRY(get_pair(migration, HANDBACK_REHEARSED_KEY, &batch.reckon_revision, &batch.etcd_revision));
    if (!is_continuous(view, batch.reckon_revision)) {
        batch.reckon_revision = 0;
    }
    TRY(write_objects(migration, view, &batch));
    return put_pair(migration, COPIED_KEY, batch.etcd_revision, batch.client_keys);
}

enum err handback_has_served(struct migration *migration, bool *out_has_served)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = migration->arena.size_max};
    uint64_t revision, copied, unchanged = 0, present = 0;
    struct etcd_keys keys;

    TRY(get_pair(migration, COPIED_KEY, &revision, &copied));
    TRY(etcd_list(&migration->etcd, &arena, &keys));
    for (size_t i = 0; i < keys.count; i++) {
        if (is_client_key(keys.items[i].name)) {
            present++;
            unchanged += keys.items[i].modified <= revision;
        }
    }
    *out_has_served = present != copied || unchanged != copied ||
                      etcd_keys_find(&keys, bytes_of_string(HANDBACK_SERVED_KEY)) != NULL;
    return ERR_OK;
}
