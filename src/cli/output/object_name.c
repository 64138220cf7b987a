/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/output/object_name.h"

#include <ctype.h>

#include "base/text.h"
#include "cli/output/terminal_style_linux.h"
#include "state/object_doc.h"

static bool has_machine_output;

void object_name_set_machine_output(bool is_machine_output)
{
    has_machine_output = is_machine_output;
}

bool object_name_is_used(FILE *file)
{
    return !has_machine_output && terminal_style_of(file).columns > 0;
}

struct bytes object_name_format(
    struct arena *arena, struct bytes type, struct bytes namespace, struct bytes name)
{
    uint8_t *lower = arena_alloc_text(arena, type.size + 1);

    if (lower == NULL) {
        return bytes_of(NULL, 0);
    }
    for (size_t i = 0; i < type.size; i++) {
        lower[i] = (uint8_t)tolower(type.base[i]);
    }
    return text_format(arena, "%.*s%s%.*s%s%.*s", TEXT_OF(bytes_of(lower, type.size)),
        type.size > 0 && name.size > 0 ? "/" : "", TEXT_OF(name), namespace.size > 0 ? " -n " : "",
        TEXT_OF(namespace));
}

struct bytes object_name_of_key(struct arena *arena, struct object_key key)
{
    const struct schema_kind *kind = object_doc_kind(&key);
    struct bytes type = key.resource;

    if (kind != NULL) {
        type = bytes_of_string(kind->singular);
    } else if (key.group.size > 0) {
        type = text_format(arena, "%.*s.%.*s", TEXT_OF(key.resource), TEXT_OF(key.group));
    }
    return object_name_format(arena, type, key.namespace, key.name);
}

struct bytes object_name_in_sentence(
    struct arena *arena, struct bytes prefix, struct object_key key)
{
    if (object_name_is_used(stdout)) {
        return object_name_of_key(arena, key);
    }
    return text_format(arena, "%.*s%.*s%s%.*s", TEXT_OF(prefix), TEXT_OF(key.namespace),
        key.namespace.size > 0 ? "/" : "", TEXT_OF(key.name));
}
