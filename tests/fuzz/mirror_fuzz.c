/* SPDX-License-Identifier: Apache-2.0 */
/* Any bytes as what a mirror's source sends: audit events, and two versions of an object. Also as
 * the annotation that a late author is found by. */
#include "api/client/proxy_url.h"
#include "api/mirror/source_audit.h"
#include "base/auto.h"
#include "base/doc_json.h"
#include "base/doc_msgpack.h"
#include "base/json_slice.h"
#include "base/json_stream.h"
#include "history/mirror/late_authors.h"
#include "history/mirror/mirror_audit.h"
#include "schema/builtin.h"
#include "schema/tree.h"
#include "server/mirror/mirror_manager.h"
#include "server/mirror/mirror_object.h"
#include "server/remote/client_config.h"

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

static enum err on_record(void *data, const struct doc *record)
{
    (void)data, (void)record;
    return ERR_OK;
}

static enum err on_object(void *data, struct bytes text)
{
    return source_audit_export_decode(data, text);
}

static void read_export(struct bytes input)
{
    struct source_audit_export log = {.on_record = on_record};
    struct json_stream stream = {.object.size_max = 1 << 20, .on_object = on_object, .data = &log};

    (void)!json_stream_parse(&stream, input);
    json_stream_deinit(&stream);
}

/* Match the records with the change that `text`, an entry's annotation, describes. */
static void find_author(struct mirror_audit *audit, struct bytes text, struct arena *arena)
{
    static const char key[] = "\0configmaps\0shop\0app";
    AUTO(buffer_deinit) struct buffer packed = {.size_max = 1 << 20};
    const struct entry_header header = {0};
    struct origin origin = {0};
    const struct past_change change = {
        .header = &header, .origin = &origin, .key = bytes_of(key, sizeof key - 1)};
    struct mirror_audit_change described = {0};
    struct tree tree = {.arena = arena};
    struct doc annotations = doc_object();

    tree_set(&tree, &annotations, LATE_AUTHORS_ANNOTATION, doc_string(text));
    if (tree.err != ERR_OK || doc_msgpack_encode(&annotations, DOC_WALK_AS_IS, &packed) != ERR_OK) {
        return;
    }
    origin.annotations = buffer_bytes(&packed);
    if (late_authors_describe(&change, arena, &described)) {
        (void)mirror_audit_find(audit, &described, arena);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    static const uint8_t key[MIRROR_OBJECT_KEY_SIZE];
    AUTO(arena_deinit) struct arena arena = {.size_max = 16 << 20};
    AUTO(mirror_audit_deinit) struct mirror_audit audit = {0};
    const struct mirror_object_type type = {.kind = builtin_kind(KIND_SECRET), .digest_key = key};
    struct bytes input = bytes_of(base, size), pruned;
    struct doc records, before, after, stored;
    struct client_config config;
    struct proxy_url proxy;
    struct error error = {0};

    read_export(input);
    (void)!proxy_url_parse(input, &proxy, NULL);
    mirror_audit_init(&audit, key);
    if (source_audit_decode(input, &arena, &records) == ERR_OK) {
        (void)!mirror_audit_add(&audit, &records, 1);
    }
    find_author(&audit, input, &arena);
    if (doc_json_decode(json_slice_member(input, "before"), &arena, &before, NULL) == ERR_OK &&
        doc_json_decode(json_slice_member(input, "after"), &arena, &after, NULL) == ERR_OK) {
        (void)mirror_manager_find(&before, &after, &arena);
        (void)!mirror_object_convert(&type, &after, &arena, &stored, &pruned, &error);
    }
    (void)!client_config_decode(
        input, &(struct client_config_options){.is_api = true}, &arena, &config, NULL);
    return 0;
}
