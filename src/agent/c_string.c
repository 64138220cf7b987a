/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/c_string.h"

#include <string.h>

#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"

enum { PATH_SIZE_MAX = 400 };

static bool has_nul(struct bytes text)
{
    return text.size > 0 && memchr(text.base, '\0', text.size) != NULL;
}

enum err c_string_copy(struct bytes text, const char *name, struct arena *arena,
    const char **out_string, struct error *error)
{
    char *copy = (char *)arena_alloc_text(arena, text.size + 1);

    if (copy == NULL) {
        return error_set(error, arena_refusal(arena, text.size + 1), "%s: out of memory", name);
    }
    if (!c_string_fill(text, copy, text.size + 1)) {
        return error_set(error, ERR_INVALID, "%s contains a NUL byte", name);
    }
    *out_string = copy;
    return ERR_OK;
}

const char *c_string_of(struct arena *arena, struct bytes text)
{
    const char *string = NULL;

    return c_string_copy(text, "", arena, &string, NULL) == ERR_OK ? string : NULL;
}

bool c_string_fill(struct bytes text, char *out, size_t size)
{
    if (text.size >= size || has_nul(text)) {
        return false;
    }
    if (text.size > 0) {
        memcpy(out, text.base, text.size);
    }
    out[text.size] = '\0';
    return true;
}

static enum err refuse(const struct location *at, const char *prefix, struct error *error)
{
    AUTO(buffer_deinit) struct buffer path = {.size_max = PATH_SIZE_MAX};

    if (location_write(at, &path) != ERR_OK || path.size == 0) {
        return error_set(error, ERR_INVALID, "%sa field contains a NUL byte", prefix);
    }
    return error_set(
        error, ERR_INVALID, "%s%.*s contains a NUL byte", prefix, TEXT_OF(buffer_bytes(&path)));
}

/* The decoders limit the recursion to DOC_DEPTH_MAX. */
enum err c_string_check(const struct doc *doc, const struct location *at, struct error *error)
{
    if (doc == NULL) {
        return ERR_OK;
    }
    if (doc->type == DOC_STRING) {
        return has_nul(doc_bytes(doc)) ? refuse(at, "", error) : ERR_OK;
    }
    for (uint32_t i = 0; doc->type == DOC_ARRAY && i < doc->count; i++) {
        const struct location element = location_index(at, i);

        TRY(c_string_check(&doc->elements[i], &element, error));
    }
    for (uint32_t i = 0; doc->type == DOC_OBJECT && i < doc->count; i++) {
        const struct location member = {
            .above = at, .name = doc_key(&doc->members[i]), .kind = LOCATION_FIELD};

        TRY(has_nul(member.name) ? refuse(at, "a key of ", error)
                                 : c_string_check(&doc->members[i].value, &member, error));
    }
    return ERR_OK;
}
