/* SPDX-License-Identifier: Apache-2.0 */
#include "api/identity/revocation.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/auto.h"
#include "base/doc_msgpack.h"
#include "base/text.h"
#include "base/timestamp.h"
#include "base/try.h"
#include "schema/field/field.h"
#include "state/incarnation_key.h"
#include "state/object_doc.h"
#include "state/view_resource.h"

#define GROUP "reckon.dev"
#define RESOURCE "revocations"

enum { SCRATCH_MAX = 64 << 10 };

struct object_key revocation_key(struct bytes id)
{
    return (struct object_key){
        .group = bytes_of_string(GROUP), .resource = bytes_of_string(RESOURCE), .name = id};
}

bool revocation_has(const struct view *view, struct bytes id)
{
    struct object_key key = revocation_key(id);

    return id.size > 0 && view_get(view, &key) != NULL;
}

struct lookup {
    const struct view *view;
};

static bool is_revoked(void *data, struct bytes id)
{
    return revocation_has(((struct lookup *)data)->view, id);
}

bool revocation_covers(const struct object *server)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = SCRATCH_MAX};
    struct doc body;

    return doc_msgpack_decode(object_body(server), &arena, &body, NULL) == ERR_OK &&
           tree_is_true(&body, "removed");
}

bool revocation_skips_server(const struct view *view, uint64_t id)
{
    const struct object *server;
    struct object_key key = incarnation_key();
    struct view_list list;
    bool has_later = false;
    uint64_t other;

    /* The first server has no record while it is a member. */
    if (id <= 1 || view_get(view, &key) == NULL ||
        view_list_resource(&list, view, bytes_of_string(GROUP), bytes_of_string("servers"),
            VIEW_ALL_NAMESPACES) != ERR_OK) {
        return false;
    }
    while ((server = view_list_next(&list)) != NULL) {
        if (object_key_decode(object_key_encoded(server), &key) != ERR_OK ||
            !text_read_uint(key.name, &other)) {
            continue;
        }
        if (other == id) {
            return false;
        }
        has_later |= other > id;
    }
    return has_later;
}

static bool is_removed(const struct view *view, const struct pki_identity *identity)
{
    char name[24];
    struct object_key key;
    const struct object *server;

    if (identity == NULL || identity->role != PKI_ROLE_SERVER) {
        return false;
    }
    snprintf(name, sizeof name, "%" PRIu64, identity->server_id);
    key = object_key_of(GROUP, "servers", "", name);
    server = view_get(view, &key);
    return server != NULL ? revocation_covers(server)
                          : revocation_skips_server(view, identity->server_id);
}

bool revocation_has_identity(const struct view *view, const struct pki_identity *identity)
{
    struct lookup lookup = {.view = view};

    return credential_is_revoked(identity, is_revoked, &lookup) || is_removed(view, identity);
}

bool revocation_is_among(const struct change_list *changes)
{
    struct object_key key;

    for (uint32_t i = 0; i < changes->count; i++) {
        struct bytes encoded = change_key(&changes->items[i]);

        if (text_begins(encoded, GROUP) && object_key_decode(encoded, &key) == ERR_OK &&
            text_is(key.group, GROUP) && text_is(key.resource, RESOURCE)) {
            return true;
        }
    }
    return false;
}

enum err revocation_encode(uint64_t wall_ms, const char *reason, struct buffer *out_body)
{
    AUTO(arena_deinit) struct arena arena = {0};
    char now[TIMESTAMP_SIZE + 1];
    struct doc metadata = doc_object();
    struct doc object = doc_object();
    struct tree tree = {.arena = &arena};

    arena_init(&arena, SCRATCH_MAX);
    timestamp_write(wall_ms, now);
    SET_FIELD(&tree, &metadata, ObjectMeta.creationTimestamp, doc_text(now));
    SET_FIELD(&tree, &object, Revocation.metadata, metadata);
    if (reason[0] != '\0') {
        SET_FIELD(&tree, &object, Revocation.reason, doc_text(reason));
    }
    TRY(tree.err);
    return object_doc_pack(&object, &arena, out_body);
}
