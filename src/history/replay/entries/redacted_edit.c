/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Applies a delta to a stub. The maps and list items that the delta edits are created where the
 * stub lacks them, so the history keeps what was changed after a purge.
 */
#include "base/auto.h"
#include "base/doc_msgpack.h"
#include "base/try.h"
#include "history/replay/entries/redacted.h"
#include "schema/field/field.h"
#include "schema/tree.h"
#include "state/delta.h"

struct edit_frame {
    struct doc *container;
    uint32_t left;    /* Edits still to read. */
    uint32_t removed; /* Items removed so far; indexes refer to the list before the edit. */
    uint32_t values;  /* In the edit: 3 with appended items, and 4 with an order. */
};

struct editor {
    struct tree tree;
    struct pack_reader delta;
    struct edit_frame frames[DELTA_DEPTH_MAX];
    int depth;
};

static struct doc read_doc(struct editor *editor)
{
    struct doc value = doc_null();
    struct bytes packed = pack_read_value(&editor->delta);

    if (doc_msgpack_decode(packed, editor->tree.arena, &value, NULL) != ERR_OK) {
        pack_reader_fail(&editor->delta, ERR_MALFORMED);
    }
    return value;
}

static void push(struct editor *editor, struct doc *container, uint32_t values)
{
    if (editor->depth == DELTA_DEPTH_MAX) {
        pack_reader_fail(&editor->delta, ERR_TOO_DEEP);
        return;
    }
    editor->frames[editor->depth++] = (struct edit_frame){.container = container,
        .left = pack_read_map(&editor->delta, DELTA_EDITS_MAX),
        .values = values};
}

static void remove_item(struct doc *list, uint64_t index)
{
    if (index < list->count) {
        list->count--;
        memmove(&list->elements[index], &list->elements[index + 1],
            (list->count - index) * sizeof *list->elements);
    }
}

/* Return the member or item, adding it if it is missing. Returns NULL if memory runs out. */
static struct doc *get_or_add(
    struct tree *tree, struct doc *container, struct bytes key, uint64_t index, bool is_map)
{
    if (container->type == DOC_OBJECT) {
        if (doc_get(container, key) == NULL) {
            tree_set_bytes(tree, container, key, doc_null());
        }
        return tree->err == ERR_OK ? tree_member_bytes(container, key) : NULL;
    }
    while (container->count <= index && tree->err == ERR_OK) {
        tree_append(tree, container, is_map ? doc_object() : doc_text(REDACTED_VALUE));
    }
    return tree->err == ERR_OK ? &container->elements[index] : NULL;
}

static void edit_text(struct editor *editor, struct doc *target)
{
    AUTO(buffer_deinit) struct buffer result = {.size_max = OBJECT_BODY_MAX};
    const bool is_known = target != NULL && target->type == DOC_STRING;
    const enum err err = redacted_text_edit(
        is_known ? doc_bytes(target) : bytes_of(NULL, 0), pack_read_value(&editor->delta), &result);
    const uint8_t *copy = arena_copy(editor->tree.arena, buffer_bytes(&result));

    if (err != ERR_OK || copy == NULL) {
        pack_reader_fail(&editor->delta, err != ERR_OK ? err : ERR_NO_MEMORY);
    } else if (target != NULL) {
        *target = doc_string(bytes_of(copy, result.size));
    }
}

static void apply_edit(struct editor *editor, struct edit_frame *frame)
{
    struct pack_reader *delta = &editor->delta;
    struct doc *container = frame->container, *target, value;
    bool is_member = container->type == DOC_OBJECT;
    struct bytes key = is_member ? pack_read_str(delta, OBJECT_BODY_MAX) : bytes_of(NULL, 0);
    uint64_t index = is_member ? 0 : pack_read_uint(delta, OBJECT_BODY_MAX) - frame->removed;
    uint32_t values = pack_read_array(delta, 4);
    uint64_t edit = pack_read_uint(delta, EDIT_TEXT);

    if (index > OBJECT_BODY_MAX || pack_reader_result(delta) != ERR_OK) {
        pack_reader_fail(delta, ERR_MALFORMED);
        return;
    }
    if (edit == EDIT_REMOVE && is_member) {
        (void)doc_object_remove(container, key);
        return;
    }
    if (edit == EDIT_REMOVE) {
        remove_item(container, index);
        frame->removed++;
        return;
    }
    if (edit == EDIT_TEXT) {
        edit_text(editor, get_or_add(&editor->tree, container, key, index, false));
        return;
    }
    if (edit == EDIT_ADD) { /* The sum is unknown, because the stub lacks some of the usage. */
        pack_read_skip(delta);
        target = get_or_add(&editor->tree, container, key, index, false);
        if (target != NULL) {
            *target = doc_text(REDACTED_VALUE);
        }
        return;
    }
    if (edit == EDIT_SET) {
        value = read_doc(editor);
    } else {
        value = edit == EDIT_MAP ? doc_object() : doc_array();
    }
    target = get_or_add(&editor->tree, container, key, index, value.type == DOC_OBJECT);
    if (target != NULL && (edit == EDIT_SET || target->type != value.type)) {
        *target = value;
    }
    if (target != NULL && edit != EDIT_SET) {
        push(editor, target, edit == EDIT_ARRAY ? values : 2);
    }
}

/* The length of the list that `order` rearranges. */
static uint64_t count_ordered(struct pack_reader order)
{
    uint64_t count = 0;

    for (uint32_t left = pack_read_array(&order, UINT32_MAX); left > 0; left--) {
        pack_read_array_of(&order, 2);
        pack_read_skip(&order);
        count += pack_read_uint(&order, OBJECT_BODY_MAX);
    }
    return count;
}

/* The order tells how many items the stub lacks. */
static void reorder(struct editor *editor, struct doc *list, const struct doc *appended)
{
    const uint64_t count = count_ordered(editor->delta);
    const uint64_t kept = count - appended->count;
    struct pack_reader *order = &editor->delta;
    struct doc ordered = doc_array();

    if (count > OBJECT_BODY_MAX || count < appended->count) {
        pack_reader_fail(order, ERR_MALFORMED);
        return;
    }
    for (uint32_t left = pack_read_array(order, UINT32_MAX); left > 0; left--) {
        const struct doc *known = appended->count > 0 ? appended : list;
        const bool is_map = known->count == 0 || known->elements[0].type == DOC_OBJECT;
        uint64_t index, end;

        pack_read_array_of(order, 2);
        index = pack_read_uint(order, count);
        end = index + pack_read_uint(order, count - index);
        for (; index < end; index++) {
            if (index >= kept) {
                tree_append(&editor->tree, &ordered, appended->elements[index - kept]);
            } else if (index < list->count) {
                tree_append(&editor->tree, &ordered, list->elements[index]);
            } else {
                tree_append(
                    &editor->tree, &ordered, is_map ? doc_object() : doc_text(REDACTED_VALUE));
            }
        }
    }
    *list = ordered;
}

static void pop(struct editor *editor)
{
    const struct edit_frame *frame = &editor->frames[--editor->depth];
    struct doc appended = frame->values >= 3 ? read_doc(editor) : doc_array();

    if (frame->values == 4 && appended.type == DOC_ARRAY) {
        reorder(editor, frame->container, &appended);
        return;
    }
    for (uint32_t i = 0; appended.type == DOC_ARRAY && i < appended.count; i++) {
        tree_append(&editor->tree, frame->container, appended.elements[i]);
    }
}

static void mark(struct tree *tree, struct doc *object)
{
    static const char *const path[] = {"metadata", "annotations"};

    for (size_t i = 0; i < sizeof path / sizeof *path && object != NULL; i++) {
        object = get_or_add(tree, object, bytes_of_string(path[i]), 0, true);
        if (object != NULL && object->type != DOC_OBJECT) {
            *object = doc_object();
        }
    }
    if (object != NULL) {
        tree_set(tree, object, REDACTED_ANNOTATION, doc_text("true"));
    }
}

enum err redacted_edit(struct bytes stub, struct bytes delta, struct buffer *out)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = DOC_SIZE_MAX};
    struct editor editor = {0};
    struct doc object;
    bool has_creation_time;

    TRY(doc_msgpack_decode(stub, &arena, &object, NULL));
    if (object.type != DOC_OBJECT) {
        return ERR_MALFORMED;
    }
    has_creation_time = HAS(&object, Object.metadata.creationTimestamp);
    tree_init(&editor.tree, &arena);
    pack_reader_init(&editor.delta, delta);
    push(&editor, &object, 2);
    while (editor.depth > 0 && editor.tree.err == ERR_OK &&
           pack_reader_result(&editor.delta) == ERR_OK) {
        struct edit_frame *frame = &editor.frames[editor.depth - 1];

        if (frame->left == 0) {
            pop(&editor);
        } else {
            frame->left--;
            apply_edit(&editor, frame);
        }
    }
    mark(&editor.tree, &object);
    TRY(editor.tree.err);
    if (!has_creation_time) { /* See redacted_is_partial(). */
        (void)doc_object_remove(tree_member_bytes(&object, bytes_of_string("metadata")),
            bytes_of_string("creationTimestamp"));
    }
    TRY(pack_reader_end(&editor.delta));
    return doc_msgpack_encode(&object, DOC_WALK_AS_IS, out);
}
