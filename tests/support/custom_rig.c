/* SPDX-License-Identifier: Apache-2.0 */
#include "support/custom_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/auto.h"
#include "base/doc_yaml.h"
#include "base/try.h"
#include "controllers/roster.h"
#include "schema/schema_decode.h"
#include "state/object_doc.h"
#include "state/registry/type_registry.h"
#include "writer/writing.h"

int custom_rig_setup(void **cmocka_state)
{
    static const struct reactor *const reactors[] = {&crd_cleanup_reactor, &garbage_reactor};
    struct crew_rig *rig = test_calloc(1, sizeof *rig);

    crew_rig_lead(rig, reactors, 2);
    *cmocka_state = rig;
    return 0;
}

int custom_rig_teardown(void **cmocka_state)
{
    crew_rig_deinit(*cmocka_state);
    test_free(*cmocka_state);
    return 0;
}

static void fill_random(void *data, void *base, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        ((uint8_t *)base)[i] = (uint8_t)dice_next(data);
    }
}

static enum err write_object(
    struct writing *writing, const struct schema_kind *kind, struct doc *doc, bool is_deletion)
{
    const struct doc *metadata = tree_at(doc, "metadata");
    struct object_key key = object_key_of(kind->group, kind->plural, "", "");
    struct removal_options options = {.grace_seconds = REMOVAL_GRACE_DEFAULT};
    struct doc old;
    struct writing_change change = {.kind = kind, .old = &old};
    enum removal_outcome outcome;

    key.namespace = tree_text(metadata, "namespace");
    key.name = tree_text(metadata, "name");
    change.before = view_get(writing->source.view, &key);
    if (change.before == NULL) {
        return is_deletion ? ERR_NOT_FOUND : writing_create(writing, kind, doc);
    }
    assert_int_equal(object_doc_of(change.before, kind, 0, writing->source.arena, &old), ERR_OK);
    return is_deletion ? writing_remove(writing, kind, change.before, &options, &old, &outcome)
                       : writing_change(writing, &change, doc);
}

enum err custom_rig_prepare(struct crew_rig *rig, const struct view *view, const char *yaml,
    bool is_deletion, struct buffer *out_command)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 64 << 20};
    const struct writing_source source = {.view = view,
        .now_ms = rig->now_ms,
        .on_chance_wanted = fill_random,
        .data = &rig->dice,
        .arena = &arena};
    const struct schema_kind *kind;
    struct writing writing;
    struct doc raw, doc;

    assert_int_equal(doc_yaml_decode(bytes_of_string(yaml), &arena, &raw, NULL), ERR_OK);
    kind = registry_kind_typed(view, tree_text(&raw, "apiVersion"), tree_text(&raw, "kind"));
    if (kind == NULL) {
        return ERR_NOT_FOUND;
    }
    assert_int_equal(schema_decode(kind->object, &raw, &arena, &doc, NULL, NULL), ERR_OK);
    writing_init(&writing, &source);
    TRY(write_object(&writing, kind, &doc, is_deletion));
    return writing_encode(&writing, out_command);
}

static enum err apply(struct crew_rig *rig, const char *yaml, bool is_deletion)
{
    AUTO(buffer_deinit) struct buffer command = {.size_max = COMMAND_SIZE_MAX};
    AUTO(view_release) struct view *view = state_view(rig->state);

    TRY(custom_rig_prepare(rig, view, yaml, is_deletion, &command));
    return command.size == 0 ? ERR_OK : crew_rig_apply(rig, buffer_bytes(&command));
}

enum err custom_rig_write(struct crew_rig *rig, const char *yaml)
{
    return apply(rig, yaml, false);
}

enum err custom_rig_delete(struct crew_rig *rig, const char *yaml)
{
    return apply(rig, yaml, true);
}

uint32_t custom_rig_count(const struct crew_rig *rig, const char *plural)
{
    AUTO(view_release) struct view *view = state_view(rig->state);
    struct object_key_range range;
    struct view_list list;

    assert_int_equal(object_key_range_of(bytes_of_string("example.com"), bytes_of_string(plural),
                         bytes_of(NULL, 0), &range),
        ERR_OK);
    assert_int_equal(view_list_init(&list, view, &range, bytes_of(NULL, 0), 0), ERR_OK);
    return (uint32_t)list.left;
}
