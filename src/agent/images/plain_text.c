/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/images/plain_text.h"

#include "agent/c_string.h"

static enum err copy(const struct doc *value, const char *path, struct arena *arena,
    const char **out_text, struct error *error)
{
    enum err err;

    if (value->type != DOC_STRING) {
        return error_set(error, ERR_MALFORMED, "%s: not a string", path);
    }
    err = c_string_copy(doc_bytes(value), path, arena, out_text, NULL);
    if (err == ERR_INVALID) {
        return error_set(error, ERR_MALFORMED, "%s: contains a NUL byte", path);
    }
    return err == ERR_OK ? ERR_OK : error_set(error, err, "%s: too long", path);
}

enum err plain_text_get(const struct doc *doc, const char *path, struct arena *arena,
    const char **out_text, struct error *error)
{
    const struct doc *value = doc_lookup(doc, path);

    if (value == NULL || value->type == DOC_NULL) {
        *out_text = NULL;
        return ERR_OK;
    }
    return copy(value, path, arena, out_text, error);
}

/* Room for the texts of `value`, which has as many members; with its end. */
static enum err make_list(const struct doc *value, const char *path, size_t count_max,
    struct arena *arena, const char ***out_texts, struct error *error)
{
    const char **texts;

    if (value->count > count_max) {
        return error_set(error, ERR_TOO_BIG, "%s: more than %zu elements", path, count_max);
    }
    texts = arena_alloc_array(arena, (size_t)value->count + 1, sizeof *texts);
    if (texts == NULL) {
        return error_set(error, arena_refusal(arena, sizeof *texts), "%s: too long", path);
    }
    texts[value->count] = NULL;
    *out_texts = texts;
    return ERR_OK;
}

enum err plain_text_list(const struct doc *doc, const char *path, size_t count_max,
    struct arena *arena, const char *const **out_texts, struct error *error)
{
    const struct doc *value = doc_lookup(doc, path);
    const char **texts = NULL;
    enum err err = ERR_OK;

    if (value != NULL && value->type != DOC_NULL) {
        err = value->type != DOC_ARRAY ? error_set(error, ERR_MALFORMED, "%s: not an array", path)
                                       : make_list(value, path, count_max, arena, &texts, error);
    }
    for (uint32_t i = 0; err == ERR_OK && texts != NULL && i < value->count; i++) {
        err = copy(&value->elements[i], path, arena, &texts[i], error);
    }
    if (err == ERR_OK) {
        *out_texts = texts;
    }
    return err;
}

enum err plain_text_keys(const struct doc *doc, const char *path, size_t count_max,
    struct arena *arena, const char *const **out_texts, struct error *error)
{
    const struct doc *value = doc_lookup(doc, path);
    const char **texts = NULL;
    enum err err = ERR_OK;

    if (value != NULL && value->type != DOC_NULL) {
        err = value->type != DOC_OBJECT ? error_set(error, ERR_MALFORMED, "%s: not an object", path)
                                        : make_list(value, path, count_max, arena, &texts, error);
    }
    for (uint32_t i = 0; err == ERR_OK && texts != NULL && i < value->count; i++) {
        struct doc key = doc_string(doc_key(&value->members[i]));
        err = copy(&key, path, arena, &texts[i], error);
    }
    if (err == ERR_OK) {
        *out_texts = texts;
    }
    return err;
}
