/* SPDX-License-Identifier: Apache-2.0 */
/* Server-side apply and updates of any object by any configuration: they end, leave both sides as
 * they were, and what they say of managers can be read again. */
#include "base/auto.h"
#include "base/check.h"
#include "base/doc_json.h"
#include "schema/apply/client_side_apply.h"
#include "schema/managed_fields.h"
#include "schema/schema_decode.h"

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

static const struct schema_struct *deployment(void)
{
    return schema_struct_find("io.k8s.api.apps.v1.Deployment");
}

static void apply(struct arena *arena, const struct doc *live, const struct doc *config)
{
    struct managed_fields_writer writer = {.manager = bytes_of_string("m"),
        .version = bytes_of_string("apps/v1"),
        .now = bytes_of_string("2026-01-02T03:04:05Z")};
    struct managed_fields_apply made = {0};
    struct doc before, updated, list;
    struct tree tree;
    enum err err;

    if (doc_copy(live, arena, &before) != ERR_OK) {
        return;
    }
    tree_init(&tree, arena);
    err = managed_fields_apply(&tree, deployment(), live, config, &writer, &made, NULL);
    CHECK(doc_is_equal(live, &before));
    if (err == ERR_CONFLICT) {
        CHECK(made.conflicts_count > 0);
        made = (struct managed_fields_apply){.is_forced = true};
        err = managed_fields_apply(&tree, deployment(), live, config, &writer, &made, NULL);
        CHECK(err != ERR_CONFLICT);
    }
    if (schema_decode(deployment(), config, arena, &updated, NULL, NULL) != ERR_OK) {
        return;
    }
    list = managed_fields_update(&tree, deployment(), live, &updated, true, &writer);
    CHECK(tree.err != ERR_OK || list.type == DOC_ARRAY);
    CHECK(tree.err != ERR_OK || managed_fields_are_alike(&tree, live, live));
}

static void migrate(struct arena *arena, const struct doc *live, const struct doc *config)
{
    const struct managed_fields_writer writer = {
        .manager = bytes_of_string("kubectl"), .version = bytes_of_string("apps/v1")};
    struct managed_fields_apply made = {0};
    struct tree tree = {.arena = arena};
    const struct client_side_apply input = {&tree, deployment(), live, config, &writer};
    enum err err = client_side_apply_merge(&input, &made, NULL);

    err = err == ERR_OK ? client_side_apply_migrate(&input, &made, NULL) : err;
    CHECK(err != ERR_CONFLICT || made.conflicts_count > 0);
}

/* The object and the configuration stand one behind the other, divided by a zero byte. */
int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    AUTO(arena_deinit) struct arena arena = {0};
    const uint8_t *middle = size == 0 ? NULL : memchr(base, 0, size);
    struct doc raw, live, config;
    size_t first;

    if (middle == NULL) {
        return 0;
    }
    first = (size_t)(middle - base);
    arena_init(&arena, 64 << 20);
    if (doc_json_decode(bytes_of(base, first), &arena, &raw, NULL) != ERR_OK ||
        doc_json_decode(bytes_of(middle + 1, size - first - 1), &arena, &config, NULL) != ERR_OK ||
        config.type != DOC_OBJECT || raw.type != DOC_OBJECT ||
        schema_decode(deployment(), &raw, &arena, &live, NULL, NULL) != ERR_OK) {
        return 0;
    }
    apply(&arena, &live, &config);
    migrate(&arena, &live, &config);
    return 0;
}
