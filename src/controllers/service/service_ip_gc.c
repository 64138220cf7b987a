/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Two controllers for ClusterIPs. One releases the IPAddress objects whose Service is gone, and
 * recreates those that are deleted while it needs them. The other delays the deletion of a
 * ServiceCIDR until none of its addresses is in use.
 */
#include "base/auto.h"
#include "base/doc_msgpack.h"
#include "base/ip.h"
#include "base/text.h"
#include "base/try.h"
#include "controllers/common/object_edit.h"
#include "controllers/common/reaction_write.h"
#include "controllers/lookup.h"
#include "controllers/lookup/lookup_view.h"
#include "controllers/reaction.h"
#include "controllers/roster.h"
#include "controllers/status/status_condition.h"
#include "schema/builtin.h"
#include "schema/field/condition.h"
#include "schema/field/field.h"
#include "state/object_doc.h"
#include "state/object_peek.h"
#include "writer/admission/service_alloc.h"

#define FINALIZER "networking.k8s.io/service-cidr-finalizer"

enum { RETRY_MS = 10000, ADDRESSES_MEMORY_MAX = 1 << 20 };

/* -- Addresses --------------------------------------------------------------------------------- */

/* Enqueue both names that the IPAddress of each ClusterIP can have (service_alloc.h). */
static void enqueue_addresses(const struct object *service, struct reactor_touch *touch)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ADDRESSES_MEMORY_MAX};
    struct bytes packed = object_peek_value(service, "spec", "clusterIPs");
    struct doc addresses;

    if (packed.size == 0 || doc_msgpack_decode(packed, &arena, &addresses, NULL) != ERR_OK) {
        return;
    }
    FOR_EACH (address, &addresses) {
        struct object_key key = lookup_cluster_key(KIND_IP_ADDRESS, doc_bytes(address));
        char canonical[IP_TEXT_MAX];
        struct ip ip;

        if (ip_read(key.name, &ip)) {
            lookup_touch(touch, &key);
            ip_write(&ip, canonical);
            key.name = bytes_of_string(canonical);
            lookup_touch(touch, &key);
        }
    }
}

static void enqueue_parent(const struct object *address, struct reactor_touch *touch)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ADDRESSES_MEMORY_MAX};
    struct doc parent;

    if (doc_msgpack_decode(
            object_peek_value(address, "spec", "parentRef"), &arena, &parent, NULL) == ERR_OK &&
        TEXT_IS(&parent, ParentReference.resource, "services")) {
        lookup_touch(touch, &(struct object_key){.resource = bytes_of_string("services"),
                                .namespace = GET_TEXT(&parent, ParentReference.namespace),
                                .name = GET_TEXT(&parent, ParentReference.name)});
    }
}

/* A deleted or changed Service may no longer use its previous ClusterIPs. */
static void on_service_changed(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    (void)view;
    if (kind->builtin == KIND_IP_ADDRESS && change->after != NULL) {
        reactor_touch(touch, change_key(change));
    } else if (kind->builtin == KIND_IP_ADDRESS) {
        enqueue_parent(change->before, touch);
    } else if (kind->builtin == KIND_SERVICE && change->before != NULL) {
        enqueue_addresses(change->before, touch);
    }
}

/* Without its IPAddress, another Service could get the same ClusterIP. */
static enum err restore_addresses(const struct reactor_input *input, const struct object_key *key,
    const struct doc *service, struct reaction *reaction)
{
    struct tree tree = {.arena = input->arena};

    FOR_EACH (address, GET_LIST(service, Service.spec.clusterIPs)) {
        char name[IP_TEXT_MAX];
        struct doc doc, now;
        struct ip ip;
        bool is_taken;

        if (!ip_read(doc_bytes(address), &ip)) {
            continue;
        }
        TRY(service_alloc_is_address_taken(
            input->view, NULL, doc_bytes(address), input->arena, &is_taken));
        if (is_taken) {
            continue;
        }
        ip_write(&ip, name);
        now = lookup_now(input, &tree);
        doc = service_alloc_address(&tree, key, doc_bytes(address), doc_bytes(&now));
        SET_FIELD(&tree, tree_member(&doc, "metadata"), ObjectMeta.name,
            tree_copy_text(&tree, bytes_of_string(name)));
        TRY(reaction_create(reaction, &tree, KIND_IP_ADDRESS, doc));
    }
    return ERR_OK;
}

static enum err repair_addresses(const struct reactor_input *input, struct reaction *out_reaction)
{
    struct object_key key;
    const struct object *object;
    struct doc doc;
    bool is_stale = false;

    TRY(lookup_reconciled(input, &key, &doc, &object));
    if (object == NULL) {
        return ERR_OK;
    }
    if (text_is(key.resource, "services")) {
        return restore_addresses(input, &key, &doc, out_reaction);
    }
    TRY(service_alloc_is_stale(input->view, object, input->arena, &is_stale));
    return is_stale ? reaction_delete(out_reaction, KIND_IP_ADDRESS, doc) : ERR_OK;
}

const struct reactor service_ip_gc_reactor = {.name = "service-ip-repair-controller",
    .version = 3,
    .user = REACTOR_API_SERVER_USER,
    .is_api_server = true,
    .on_change = on_service_changed,
    .react = repair_addresses};

/* -- Ranges ------------------------------------------------------------------------------------ */

static void on_range_changed(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    (void)view;
    if (kind->builtin == KIND_SERVICE_CIDR && change->after != NULL) {
        reactor_touch(touch, change_key(change));
    }
}

static bool has_address(const struct doc *range, const struct ip *ip)
{
    FOR_EACH (item, GET_LIST(range, ServiceCIDR.spec.cidrs)) {
        struct ip_network network;

        if (ip_network_read(doc_bytes(item), &network) && ip_network_contains(&network, ip)) {
            return true;
        }
    }
    return false;
}

/* Whether another ServiceCIDR that is not being deleted also contains the address. */
static enum err is_elsewhere(const struct reactor_input *input, struct bytes own,
    const struct ip *ip, bool *out_is_elsewhere)
{
    struct view_list list;
    const struct object *object;
    enum err err = ERR_OK;

    lookup_list_all(&list, input->view, KIND_SERVICE_CIDR);
    *out_is_elsewhere = false;
    while (err == ERR_OK && !*out_is_elsewhere && (object = view_list_next(&list)) != NULL) {
        struct doc other;

        if (bytes_are_equal(object_key_encoded(object), own) ||
            object_peek_has(object, "metadata", "deletionTimestamp")) {
            continue;
        }
        err = object_doc_of(object, builtin_kind(KIND_SERVICE_CIDR), 0, input->arena, &other);
        *out_is_elsewhere = err == ERR_OK && has_address(&other, ip);
    }
    return err;
}

/* Whether the ServiceCIDR contains an allocated address that no other one covers. */
static enum err is_in_use(
    const struct reactor_input *input, const struct doc *range, bool *out_is_in_use)
{
    struct view_list list;
    const struct object *object;
    enum err err = ERR_OK;

    lookup_list_all(&list, input->view, KIND_IP_ADDRESS);
    *out_is_in_use = false;
    while (err == ERR_OK && !*out_is_in_use && (object = view_list_next(&list)) != NULL) {
        bool is_safe = false;
        struct ip ip;

        if (ip_read(lookup_key(object).name, &ip) && has_address(range, &ip)) {
            err = is_elsewhere(input, input->key, &ip, &is_safe);
            *out_is_in_use = !is_safe;
        }
    }
    return err;
}

static struct doc make_status(const struct reactor_input *input, struct tree *tree,
    const struct doc *range, bool is_terminating)
{
    const struct condition_fields ready = {.type = "Ready",
        .is_true = !is_terminating,
        .now = lookup_now(input, tree),
        .reason = doc_text(is_terminating ? "Terminating" : ""),
        .message =
            doc_text(is_terminating
                         ? "There are still IPAddresses referencing the ServiceCIDR, please remove "
                           "them or create a new ServiceCIDR"
                         : "Kubernetes Service CIDR is ready")};
    struct doc status = doc_object(), conditions = doc_array();

    tree_append(tree, &conditions, condition_build(tree, condition_find(range, "Ready"), &ready));
    status_condition_keep_others(tree, range, (const char *const[]){"Ready", NULL}, &conditions);
    SET_FIELD(tree, &status, ServiceCIDRStatus.conditions, conditions);
    return status;
}

static enum err sync_range(const struct reactor_input *input, struct reaction *out_reaction)
{
    struct object_key key;
    const struct object *object;
    struct doc range, updated;
    struct tree tree = {.arena = input->arena};
    bool is_terminating, is_held = true;
    enum err err = ERR_OK;

    TRY(lookup_reconciled(input, &key, &range, &object));
    if (object == NULL) {
        return ERR_OK;
    }
    is_terminating = HAS(&range, Object.metadata.deletionTimestamp);
    if (is_terminating) {
        err = is_in_use(input, &range, &is_held);
        out_reaction->again_ms = is_held ? input->now_ms + RETRY_MS : 0;
    }
    updated = tree_shallow(&tree, &range);
    object_edit_remove_finalizer(&tree, &updated, FINALIZER);
    if (is_held) {
        object_edit_add_finalizer(&tree, &updated, FINALIZER);
        SET_FIELD(
            &tree, &updated, ServiceCIDR.status, make_status(input, &tree, &range, is_terminating));
    }
    TRY(err);
    if (tree.err != ERR_OK || doc_is_equal(&range, &updated)) {
        return tree.err;
    }
    return reaction_decide(out_reaction, DECISION_UPDATE, builtin_kind(KIND_SERVICE_CIDR), updated);
}

const struct reactor service_range_reactor = {.name = "service-cidr-controller",
    .version = 3,
    .on_change = on_range_changed,
    .react = sync_range};
