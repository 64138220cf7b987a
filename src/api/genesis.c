/* SPDX-License-Identifier: Apache-2.0 */
#include "api/genesis.h"

#include <stdio.h>
#include <string.h>

#include "api/answer.h"
#include "api/encryption/seal_keys.h"
#include "api/genesis_rights.h"
#include "api/genesis_service.h"
#include "api/identity/revocation.h"
#include "base/auto.h"
#include "base/text.h"
#include "base/uuid.h"
#include "schema/builtin.h"
#include "schema/groups/scheduling/priority_class.h"
#include "schema/schema_decode.h"
#include "state/level.h"
#include "state/object_doc.h"
#include "state/view_config.h"
#include "state/view_resource.h"
#include "writer/admission/service_alloc.h"
#include "writer/admission/trash_retention.h"
#include "writer/writing.h"

enum { WORK_MAX = 32 << 20, BODY_MAX = 64 << 10, OPERATIONS_MAX = 256, REFUSALS_MAX = 8 };

static const char *const names[] = {"default", "kube-node-lease", "kube-public", "kube-system"};

enum { NAMES_COUNT = sizeof names / sizeof names[0] };

/* The writes that admission or validation has refused, by their order in a pass. */
struct refusals {
    unsigned places[REFUSALS_MAX];
    unsigned count;
};

/* What is to be proposed, as far as it is made. */
struct genesis {
    const struct view *view;
    struct writing writing;
    struct refusals *refusals;
    unsigned writes; /* Attempted or left out in this pass. */
};

static void fill_chance(void *data, void *base, size_t size)
{
    env_random(data, base, size);
}

/* What the server makes has a manager as well, by the name that Kubernetes gives it. */
static struct field_manager *author_of(struct genesis *genesis, const struct schema_kind *kind)
{
    struct field_manager *field_manager = &genesis->writing.field_manager;

    field_manager->writer =
        (struct managed_fields_writer){.manager = bytes_of_string("kube-apiserver"),
            .version = object_doc_version(kind, genesis->writing.source.arena),
            .now = genesis->writing.now};
    return field_manager;
}

/* Count a write. False if an earlier pass has found that it is refused. */
static bool begin_write(struct genesis *genesis)
{
    genesis->writes++;
    for (unsigned i = 0; i < genesis->refusals->count; i++) {
        if (genesis->refusals->places[i] == genesis->writes) {
            return false;
        }
    }
    return true;
}

static enum err end_write(struct genesis *genesis, enum err result)
{
    struct refusals *refusals = genesis->refusals;

    if ((result == ERR_FORBIDDEN || result == ERR_INVALID) && refusals->count < REFUSALS_MAX) {
        refusals->places[refusals->count++] = genesis->writes;
    }
    return result;
}

static enum err create(
    struct genesis *genesis, const struct schema_kind *kind, const struct doc *doc)
{
    struct doc object;
    enum err err =
        schema_decode(kind->object, doc, genesis->writing.source.arena, &object, NULL, NULL);

    (void)author_of(genesis, kind);
    if (err != ERR_OK || !begin_write(genesis)) {
        return err;
    }
    return end_write(genesis, writing_create(&genesis->writing, kind, &object));
}

/* Put `doc` as `key`, where nothing is: an object of no kind that clients know. */
static enum err add_put(
    struct genesis *genesis, const struct object_key *key, const struct doc *doc)
{
    struct arena *arena = genesis->writing.source.arena;
    AUTO(buffer_deinit) struct buffer body = {0};
    struct operation operation = {.kind = OPERATION_PUT, .key = *key, .is_expecting = true};
    uint8_t *uid = arena_alloc(arena, OBJECT_UID_SIZE);
    uint8_t *copy;
    enum err err;

    buffer_init(&body, BODY_MAX);
    err = object_doc_pack(doc, arena, &body);
    if (err != ERR_OK) {
        return err;
    }
    copy = arena_copy(arena, buffer_bytes(&body));
    if (copy == NULL || uid == NULL) {
        return ERR_NO_MEMORY;
    }
    fill_chance(genesis->writing.source.data, uid, OBJECT_UID_SIZE);
    uuid_stamp(uid);
    operation.uid = uid;
    operation.payload = bytes_of(copy, body.size);
    return writing_add(&genesis->writing, &operation);
}

static enum err add_namespace(struct genesis *genesis, const char *name)
{
    struct object_key key = object_key_of("", "namespaces", "", name);
    struct tree *tree = &genesis->writing.tree;
    struct doc doc = doc_object();
    struct doc metadata = doc_object();

    if (view_get(genesis->view, &key) != NULL) {
        return ERR_OK;
    }
    tree_set(tree, &metadata, "name", doc_text(name));
    tree_set(tree, &doc, "metadata", metadata);
    return tree->err == ERR_OK ? create(genesis, builtin_kind(KIND_NAMESPACE), &doc) : tree->err;
}

static enum err add_priority_class(struct genesis *genesis, const struct priority_class *class)
{
    struct object_key key = object_key_of("scheduling.k8s.io", "priorityclasses", "", class->name);
    struct tree *tree = &genesis->writing.tree;
    struct doc doc = doc_object();

    if (view_get(genesis->view, &key) != NULL) {
        return ERR_OK;
    }
    answer_set_deep(tree, &doc, "metadata", "name", doc_text(class->name));
    tree_set(tree, &doc, "value", doc_int(class->value));
    tree_set(tree, &doc, "description", doc_text(class->description));
    return tree->err == ERR_OK ? create(genesis, builtin_kind(KIND_PRIORITY_CLASS), &doc)
                               : tree->err;
}

/* Servers before 0.11.0 need the withdrawn rules, and as leaders would add them again. */
static bool has_older_server(struct genesis *genesis)
{
    const struct object *record;
    struct view_list list;

    if (view_list_resource(&list, genesis->view, bytes_of_string(LEVEL_GROUP),
            bytes_of_string(LEVEL_RESOURCE), VIEW_ALL_NAMESPACES) != ERR_OK) {
        return false;
    }
    while ((record = view_list_next(&list)) != NULL) {
        char version[LEVEL_VERSION_MAX + 1];

        (void)snprintf(version, sizeof version, "%.*s", TEXT_OF(level_of(record).version));
        if (!level_is_cluster(object_key_encoded(record)) && strverscmp(version, "0.11.0") < 0) {
            return true;
        }
    }
    return false;
}

static enum err add_rights(struct genesis *genesis, unsigned number)
{
    struct tree *tree = &genesis->writing.tree;
    struct writing_change change;
    struct doc wanted, there, mended;
    const char *plural = genesis_rights_make(tree, number, &wanted);
    const struct schema_kind *kind =
        schema_resource_find(bytes_of_string("rbac.authorization.k8s.io"), bytes_of_string("v1"),
            bytes_of_string(plural));
    struct object_key key = {.group = bytes_of_string(kind->group),
        .resource = bytes_of_string(plural),
        .namespace = answer_text_at(&wanted, "metadata", "namespace"),
        .name = answer_text_at(&wanted, "metadata", "name")};
    struct object *object;
    bool is_reduced;
    enum err err;

    if (tree->err != ERR_OK) {
        return tree->err;
    }
    object = view_get(genesis->view, &key);
    if (object == NULL) {
        return create(genesis, kind, &wanted);
    }
    err = object_doc_of(object, kind, 0, tree->arena, &there);
    mended = tree_shallow(tree, &there);
    if (err != ERR_OK) {
        return err;
    }
    if (genesis_rights_has_other_role(&wanted, &there)) { /* The next command creates it. */
        return writing_add(&genesis->writing, &(struct operation){.kind = OPERATION_DELETE,
                                                  .key = key,
                                                  .uid = object_uid(object),
                                                  .is_expecting = true,
                                                  .expected_revision = object_revision(object)});
    }
    is_reduced = !has_older_server(genesis) && genesis_rights_withdraw(tree, number, &mended);
    if (!genesis_rights_mend(tree, &wanted, &mended) && !is_reduced) {
        return tree->err;
    }
    change =
        (struct writing_change){.kind = kind, .before = object, .old = &there, .is_whole = true};
    (void)author_of(genesis, kind);
    if (tree->err != ERR_OK || !begin_write(genesis)) {
        return tree->err;
    }
    return end_write(genesis, writing_change(&genesis->writing, &change, &mended));
}

/* What a server has that was removed is revoked; those that went before there were revocations have
 * theirs from now on. */
static enum err add_revocation(struct genesis *genesis, const struct object *server)
{
    struct tree *tree = &genesis->writing.tree;
    struct object_key key;
    struct doc doc, metadata;
    enum err err = object_key_decode(object_key_encoded(server), &key);

    if (err != ERR_OK || !revocation_covers(server)) {
        return err;
    }
    key = revocation_key(text_format(tree->arena, "server-%.*s", TEXT_OF(key.name)));
    if (view_get(genesis->view, &key) != NULL || genesis->writing.count >= OPERATIONS_MAX) {
        return ERR_OK;
    }
    doc = doc_object();
    metadata = doc_object();
    tree_set(tree, &metadata, "creationTimestamp", doc_string(genesis->writing.now));
    tree_set(tree, &doc, "metadata", metadata);
    tree_set(tree, &doc, "reason", doc_text("the server was removed"));
    return tree->err == ERR_OK ? add_put(genesis, &key, &doc) : tree->err;
}

static enum err add_revocations(struct genesis *genesis)
{
    struct object_key_range range;
    struct view_list list;
    struct object *server;
    enum err err = object_key_range_of(
        bytes_of_string("reckon.dev"), bytes_of_string("servers"), bytes_of(NULL, 0), &range);

    if (err == ERR_OK) {
        err = view_list_init(&list, genesis->view, &range, bytes_of(NULL, 0), 0);
    }
    while (err == ERR_OK && (server = view_list_next(&list)) != NULL) {
        err = add_revocation(genesis, server);
    }
    return err;
}

/* -- Services ---------------------------------------------------------------------------------- */

/* The network that Services get addresses from: as it is, or as it shall be. */
static enum err add_range(struct genesis *genesis, const char *range, struct ip_network *out_range)
{
    struct tree *tree = &genesis->writing.tree;
    struct object_key key = object_key_of("networking.k8s.io", "servicecidrs", "", "kubernetes");
    struct object *object = view_get(genesis->view, &key);
    struct doc doc = genesis_service_cidr(tree, range);
    const struct doc *networks;
    enum err err = ERR_OK;

    if (object != NULL) {
        err = object_doc_of(object, builtin_kind(KIND_SERVICE_CIDR), 0, tree->arena, &doc);
    } else {
        answer_set_deep(tree, &doc, "metadata", "name", doc_string(key.name));
        err = tree->err == ERR_OK ? create(genesis, builtin_kind(KIND_SERVICE_CIDR), &doc)
                                  : tree->err;
    }
    networks = tree_at(&doc, "spec.cidrs");
    if (err == ERR_OK && (tree_count(networks) == 0 ||
                             !ip_network_read(doc_bytes(&networks->elements[0]), out_range))) {
        err = ERR_INVALID;
    }
    return err;
}

/* A Service and its address, unless somebody else has that. */
static enum err add_service(
    struct genesis *genesis, unsigned number, const struct ip_network *network)
{
    struct tree *tree = &genesis->writing.tree;
    struct genesis_service service;
    struct object_key key, at_address;
    struct object *object;
    bool is_stale = true;
    enum err err = ERR_OK;

    genesis_service_make(tree, number, network, &service);
    key = object_key_of("", "services", service.namespace, service.name);
    at_address = object_key_of("networking.k8s.io", "ipaddresses", "", "");
    at_address.name = doc_bytes(&service.address);
    object = tree->err == ERR_OK ? view_get(genesis->view, &at_address) : NULL;
    if (object != NULL) {
        err = service_alloc_is_stale(genesis->view, object, tree->arena, &is_stale);
    }
    return err != ERR_OK || !is_stale || view_get(genesis->view, &key) != NULL
               ? err
               : create(genesis, builtin_kind(KIND_SERVICE), &service.doc);
}

/* The class of claims that name none: folders of the node that their pod gets. */
static enum err add_storage_class(struct genesis *genesis)
{
    struct object_key key = object_key_of("storage.k8s.io", "storageclasses", "", "local");
    struct tree *tree = &genesis->writing.tree;
    struct doc doc = doc_object(), metadata = doc_object(), notes = doc_object();

    if (view_get(genesis->view, &key) != NULL ||
        (view_config(genesis->view).disabled & CLUSTER_COMPONENT_LOCAL_STORAGE) != 0) {
        return ERR_OK;
    }
    tree_set(tree, &notes, "storageclass.kubernetes.io/is-default-class", doc_text("true"));
    tree_set(tree, &notes, TRASH_RETENTION, doc_text(TRASH_RETENTION_DEFAULT));
    tree_set(tree, &metadata, "name", doc_string(key.name));
    tree_set(tree, &metadata, "annotations", notes);
    tree_set(tree, &doc, "metadata", metadata);
    tree_set(tree, &doc, "provisioner", doc_text("reckon.dev/local"));
    tree_set(tree, &doc, "volumeBindingMode", doc_text("WaitForFirstConsumer"));
    tree_set(tree, &doc, "allowVolumeExpansion", doc_bool(true));
    return tree->err == ERR_OK ? create(genesis, builtin_kind(KIND_STORAGE_CLASS), &doc)
                               : tree->err;
}

/* No Secret comes before a namespace is there, and with that a key. */
static enum err add_key(struct genesis *genesis, const struct seal_key *root)
{
    struct object_key_range range = seal_keys_range();
    struct view_list list;
    enum err err = view_list_init(&list, genesis->view, &range, bytes_of(NULL, 0), 1);

    return err != ERR_OK || root == NULL || view_list_next(&list) != NULL
               ? err
               : seal_keys_make(&genesis->writing, NULL, NULL, root);
}

static enum err fill(struct genesis *genesis, const struct genesis_options *options)
{
    const char *range = options->range != NULL ? options->range : SERVICE_ALLOC_RANGE;
    struct ip_network network;
    enum err err = add_key(genesis, options->root);

    for (unsigned i = 0; i < NAMES_COUNT && err == ERR_OK; i++) {
        err = add_namespace(genesis, names[i]);
    }
    for (unsigned i = 0; i < PRIORITY_CLASS_SYSTEM_COUNT && err == ERR_OK; i++) {
        err = add_priority_class(genesis, &priority_class_system[i]);
    }
    for (unsigned i = 0; i < genesis_rights_count() && err == ERR_OK; i++) {
        err = add_rights(genesis, i);
    }
    if (err == ERR_OK) {
        err = add_revocations(genesis);
    }
    if (err == ERR_OK) {
        err = add_range(genesis, range, &network);
    }
    for (unsigned i = 0; i < (options->omits_dns ? 1 : GENESIS_SERVICES) && err == ERR_OK; i++) {
        err = add_service(genesis, i, &network);
    }
    return err == ERR_OK ? add_storage_class(genesis) : err;
}

static enum err run_pass(struct env *env, const struct view *view,
    const struct genesis_options *options, struct refusals *refusals, struct buffer *out_body)
{
    AUTO(arena_deinit) struct arena arena = {0};
    struct writing_source source = {.view = view,
        .now_ms = env_wall_ms(env),
        .on_chance_wanted = fill_chance,
        .data = env,
        .arena = &arena};
    struct genesis genesis = {.view = view, .refusals = refusals};
    enum err err;

    arena_init(&arena, WORK_MAX);
    writing_init(&genesis.writing, &source);
    err = fill(&genesis, options);
    return err == ERR_OK ? writing_encode(&genesis.writing, out_body) : err;
}

enum err genesis_command(struct env *env, const struct view *view,
    const struct genesis_options *options, struct buffer *out_body)
{
    const size_t size = out_body->size;
    struct refusals refusals = {0};
    unsigned known;
    enum err err;

    /* A refused write spoils the whole command, so the next pass leaves it out. */
    do {
        known = refusals.count;
        err = run_pass(env, view, options, &refusals, out_body);
    } while (refusals.count > known);
    return err == ERR_OK && known > 0 && out_body->size == size ? ERR_FORBIDDEN : err;
}

bool genesis_is_needed(const struct object_key *key, unsigned disabled_components)
{
    if (text_is(key->group, "networking.k8s.io")) {
        return text_is(key->resource, "servicecidrs") && text_is(key->name, "kubernetes");
    }
    if (key->group.size > 0) {
        return genesis_rights_has(key);
    }
    for (unsigned i = 0; i < NAMES_COUNT && text_is(key->resource, "namespaces"); i++) {
        if (text_is(key->name, names[i])) {
            return true;
        }
    }
    return text_is(key->resource, "services") &&
           ((text_is(key->namespace, "default") && text_is(key->name, "kubernetes")) ||
               (text_is(key->namespace, "kube-system") && text_is(key->name, "kube-dns") &&
                   (disabled_components & CLUSTER_COMPONENT_DNS) == 0));
}
