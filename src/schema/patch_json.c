/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/patch_json.h"

#include "schema/tree.h"

/* Digits of a place in an array. */
enum { INDEX_DIGITS_MAX = 9 };

struct patching {
    struct tree tree;
    struct doc root;
    struct error *error;
    uint64_t moves; /* Elements that were moved so far. */
};

/* The last part of a pointer, and the container that it is in. */
struct place {
    struct doc *container; /* NULL where the whole document is meant. */
    struct bytes key;
};

static enum err refuse(struct patching *patching, const char *what, struct bytes pointer)
{
    int size = pointer.size < 200 ? (int)pointer.size : 200;

    return error_set(patching->error, ERR_INVALID, "%s: \"%.*s\"", what, size, pointer.base);
}

/* "~1" is a slash and "~0" a tilde. */
static struct bytes unescape(struct patching *patching, struct bytes token)
{
    size_t size = 0;
    uint8_t *text;

    if (token.size == 0 || memchr(token.base, '~', token.size) == NULL) {
        return token;
    }
    text = arena_alloc_text(patching->tree.arena, token.size);
    if (text == NULL) {
        patching->tree.err = arena_refusal(patching->tree.arena, token.size);
        return token;
    }
    for (size_t i = 0; i < token.size; i++) {
        uint8_t c = token.base[i];

        if (c == '~' && i + 1 < token.size) {
            i++;
            c = token.base[i] == '1' ? '/' : '~';
        }
        text[size++] = c;
    }
    return bytes_of(text, size);
}

/* One of `count` positions. As in kube-apiserver, a negative index counts from the end. */
static bool read_index(struct bytes token, uint32_t count, uint32_t *out_index)
{
    bool is_negative = token.size > 0 && token.base[0] == '-';
    uint32_t index = 0;

    if (is_negative) {
        token = bytes_of(token.base + 1, token.size - 1);
    }
    if (token.size == 0 || token.size > INDEX_DIGITS_MAX ||
        (token.size > 1 && token.base[0] == '0')) {
        return false;
    }
    for (size_t i = 0; i < token.size; i++) {
        if (token.base[i] < '0' || token.base[i] > '9') {
            return false;
        }
        index = index * 10 + (uint32_t)(token.base[i] - '0');
    }
    *out_index = is_negative ? count - index : index;
    return *out_index < count;
}

/* The value in a container; NULL where there is none. */
static struct doc *step(struct doc *container, struct bytes token)
{
    uint32_t index;

    if (container->type == DOC_OBJECT) {
        return tree_member_bytes(container, token);
    }
    if (container->type == DOC_ARRAY && read_index(token, container->count, &index)) {
        return &container->elements[index];
    }
    return NULL;
}

/* Go along the pointer to its last container. */
static enum err find(struct patching *patching, struct bytes pointer, struct place *out_place)
{
    struct doc *at = &patching->root;
    struct bytes rest = pointer;

    *out_place = (struct place){0};
    if (pointer.size > 0 && pointer.base[0] != '/') {
        return refuse(patching, "no JSON pointer", pointer);
    }
    while (rest.size > 0) {
        const uint8_t *start = rest.base + 1;
        const uint8_t *slash = rest.size == 1 ? NULL : memchr(start, '/', rest.size - 1);
        size_t size = slash == NULL ? rest.size - 1 : (size_t)(slash - start);

        if (out_place->container != NULL) {
            at = step(out_place->container, out_place->key);
        }
        if (at == NULL || (at->type != DOC_OBJECT && at->type != DOC_ARRAY)) {
            return refuse(patching, "there is no such place", pointer);
        }
        out_place->container = at;
        out_place->key = unescape(patching, bytes_of(start, size));
        rest = bytes_of(start + size, rest.size - 1 - size);
    }
    return patching->tree.err;
}

static struct doc *value_at(struct patching *patching, const struct place *place)
{
    return place->container == NULL ? &patching->root : step(place->container, place->key);
}

/* `count` elements are about to move. */
static enum err count_moves(struct patching *patching, uint32_t count)
{
    patching->moves += count;
    return patching->moves <= PATCH_JSON_MOVES_MAX
               ? ERR_OK
               : error_set(patching->error, ERR_TOO_BIG,
                     "The allowed maximum of elements that a JSON patch moves in long lists is %d",
                     PATCH_JSON_MOVES_MAX);
}

static enum err insert(struct patching *patching, struct doc *array, struct bytes token,
    struct doc value, struct bytes pointer)
{
    uint32_t index = array->count;
    enum err err;

    if (!tree_is_word(token, "-") && !read_index(token, array->count + 1, &index)) {
        return refuse(patching, "there is no such place", pointer);
    }
    err = count_moves(patching, array->count - index);
    if (err != ERR_OK) {
        return err;
    }
    tree_append(&patching->tree, array, value);
    if (patching->tree.err == ERR_OK) {
        memmove(&array->elements[index + 1], &array->elements[index],
            (array->count - 1 - index) * sizeof *array->elements);
        array->elements[index] = value;
    }
    return patching->tree.err;
}

static enum err add(struct patching *patching, struct bytes pointer, struct doc value)
{
    struct place place;
    enum err err = find(patching, pointer, &place);

    if (err != ERR_OK) {
        return err;
    }
    if (place.container == NULL) {
        patching->root = value;
        return ERR_OK;
    }
    if (place.container->type == DOC_ARRAY) {
        return insert(patching, place.container, place.key, value, pointer);
    }
    tree_set_bytes(&patching->tree, place.container, place.key, value);
    return patching->tree.err;
}

static enum err take_out(struct patching *patching, struct bytes pointer, struct doc *out_value)
{
    struct place place;
    enum err err = find(patching, pointer, &place);
    struct doc *value;

    if (err != ERR_OK) {
        return err;
    }
    value = value_at(patching, &place);
    if (value == NULL || place.container == NULL) {
        return refuse(patching, "there is nothing to take out", pointer);
    }
    err = count_moves(patching, place.container->count);
    if (err != ERR_OK) {
        return err;
    }
    *out_value = *value;
    if (place.container->type == DOC_OBJECT) {
        (void)doc_object_remove(place.container, place.key);
    } else {
        size_t index = (size_t)(value - place.container->elements);

        memmove(value, value + 1, (place.container->count - 1 - index) * sizeof *value);
        place.container->count--;
    }
    return ERR_OK;
}

static enum err replace(struct patching *patching, struct bytes pointer, struct doc value)
{
    struct place place;
    enum err err = find(patching, pointer, &place);
    struct doc *old = err == ERR_OK ? value_at(patching, &place) : NULL;

    if (err != ERR_OK) {
        return err;
    }
    if (old == NULL && place.container->type == DOC_OBJECT) {
        return add(
            patching, pointer, value); /* Not RFC 6902, but Kubernetes' clients rely on it. */
    }
    if (old == NULL) {
        return refuse(patching, "there is nothing to replace", pointer);
    }
    *old = value;
    return ERR_OK;
}

/* Whether `pointer` is below or at `above`. */
static bool is_within(struct bytes pointer, struct bytes above)
{
    return pointer.size >= above.size && memcmp(pointer.base, above.base, above.size) == 0 &&
           (pointer.size == above.size || pointer.base[above.size] == '/');
}

static enum err move(struct patching *patching, struct bytes from, struct bytes pointer)
{
    struct doc value;
    enum err err;

    if (bytes_are_equal(from, pointer)) {
        struct place place;

        err = find(patching, from, &place);
        return err != ERR_OK || value_at(patching, &place) != NULL
                   ? err
                   : refuse(patching, "there is nothing to move", from);
    }
    if (is_within(pointer, from)) {
        return refuse(patching, "a value cannot move into itself", pointer);
    }
    err = take_out(patching, from, &value);
    return err == ERR_OK ? add(patching, pointer, value) : err;
}

static enum err copy(struct patching *patching, struct bytes from, struct bytes pointer)
{
    struct place place;
    enum err err = find(patching, from, &place);
    struct doc *value = err == ERR_OK ? value_at(patching, &place) : NULL;
    struct doc own;

    if (err != ERR_OK) {
        return err;
    }
    if (value == NULL) {
        return refuse(patching, "there is nothing to copy", from);
    }
    err = doc_copy(value, patching->tree.arena, &own);
    return err == ERR_OK ? add(patching, pointer, own) : err;
}

static enum err test(struct patching *patching, struct bytes pointer, const struct doc *expected)
{
    struct place place;
    enum err err = find(patching, pointer, &place);
    struct doc *value = err == ERR_OK ? value_at(patching, &place) : NULL;

    if (err != ERR_OK) {
        return err;
    }
    /* A missing member equals null, as clients of Kubernetes rely on it. */
    if (value == NULL ? expected->type != DOC_NULL : !doc_is_equal(value, expected)) {
        return error_set(patching->error, ERR_CONFLICT, "the test failed: \"%.*s\"",
            pointer.size < 200 ? (int)pointer.size : 200, pointer.base);
    }
    return ERR_OK;
}

static bool is_text(const struct doc *operation, const char *name)
{
    const struct doc *value = doc_get(operation, bytes_of_string(name));

    return value != NULL && value->type == DOC_STRING;
}

static enum err apply(struct patching *patching, const struct doc *operation, uint32_t place)
{
    struct bytes name = tree_text(operation, "op"), pointer = tree_text(operation, "path");
    struct bytes from = tree_text(operation, "from");
    static const struct doc null = {.type = DOC_NULL};
    const struct doc *given = doc_get(operation, bytes_of_string("value"));
    const struct doc *value = given != NULL ? given : &null; /* Go clients omit an empty one. */
    struct doc own = doc_null();
    bool needs_value =
        tree_is_word(name, "add") || tree_is_word(name, "replace") || tree_is_word(name, "test");
    bool needs_from = tree_is_word(name, "move") || tree_is_word(name, "copy");
    enum err err = ERR_OK;

    if ((!needs_value && !needs_from && !tree_is_word(name, "remove")) ||
        !is_text(operation, "path") || (needs_from && !is_text(operation, "from"))) {
        return error_set(patching->error, ERR_MALFORMED, "operation %u is none", place);
    }
    if (tree_is_word(name, "test")) {
        return test(patching, pointer, value);
    }
    if (needs_value) {
        err = doc_copy(value, patching->tree.arena, &own);
    }
    if (err != ERR_OK) {
        return err;
    }
    if (tree_is_word(name, "add")) {
        return add(patching, pointer, own);
    }
    if (tree_is_word(name, "replace")) {
        return replace(patching, pointer, own);
    }
    if (tree_is_word(name, "move")) {
        return move(patching, from, pointer);
    }
    return tree_is_word(name, "copy") ? copy(patching, from, pointer)
                                      : take_out(patching, pointer, &own);
}

enum err patch_json(const struct doc *target, const struct doc *patch, struct arena *arena,
    struct doc *out_result, struct error *error)
{
    struct patching patching = {.error = error};
    enum err err;

    if (patch->type != DOC_ARRAY) {
        return error_set(error, ERR_MALFORMED, "a JSON patch is an array of operations");
    }
    if (patch->count > PATCH_JSON_OPERATIONS_MAX) {
        return error_set(error, ERR_TOO_BIG,
            "The allowed maximum operations in a JSON patch is %d, got %u",
            PATCH_JSON_OPERATIONS_MAX, patch->count);
    }
    tree_init(&patching.tree, arena);
    err = doc_copy(target, arena, &patching.root);
    for (uint32_t i = 0; err == ERR_OK && i < patch->count; i++) {
        err = apply(&patching, &patch->elements[i], i);
    }
    if (err == ERR_OK) {
        *out_result = patching.root;
    } else if (err != ERR_INVALID && err != ERR_CONFLICT && err != ERR_MALFORMED &&
               patching.moves <= PATCH_JSON_MOVES_MAX) {
        return error_set(error, err, "%s", err_text(err));
    }
    return err;
}
