/* SPDX-License-Identifier: Apache-2.0 */
/* Any bytes as what a mirror's source sends: audit events, and two versions of an object. */
#include "api/mirror/source_audit.h"
#include "base/auto.h"
#include "base/doc_json.h"
#include "base/json_slice.h"
#include "schema/builtin.h"
#include "server/mirror/mirror_audit.h"
#include "server/mirror/mirror_manager.h"
#include "server/mirror/mirror_object.h"
#include "server/remote/client_config.h"

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    static const uint8_t key[MIRROR_OBJECT_KEY_SIZE];
    AUTO(arena_deinit) struct arena arena = {.size_max = 16 << 20};
    AUTO(mirror_audit_deinit) struct mirror_audit audit = {0};
    const struct mirror_object_type type = {.kind = builtin_kind(KIND_SECRET), .digest_key = key};
    struct bytes input = bytes_of(base, size), pruned;
    struct doc records, before, after, stored;
    struct client_config config;
    struct error error = {0};

    mirror_audit_init(&audit, key);
    if (source_audit_decode(input, &arena, &records) == ERR_OK) {
        (void)!mirror_audit_add(&audit, &records, 1);
    }
    if (doc_json_decode(json_slice_member(input, "before"), &arena, &before, NULL) == ERR_OK &&
        doc_json_decode(json_slice_member(input, "after"), &arena, &after, NULL) == ERR_OK) {
        (void)mirror_manager_find(&before, &after, &arena);
        (void)!mirror_object_convert(&type, &after, &arena, &stored, &pruned, &error);
    }
    (void)!client_config_decode(
        input, &(struct client_config_options){.is_api = true}, &arena, &config, NULL);
    return 0;
}
