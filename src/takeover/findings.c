/* SPDX-License-Identifier: Apache-2.0 */
#include "takeover/findings.h"

#include "base/text.h"
#include "controllers/lookup.h"

void findings_add(struct findings *findings, enum finding kind, const char *format, ...)
{
    struct doc *lines = &findings->lines[kind];
    struct bytes line;
    va_list arguments;
    enum err err;

    va_start(arguments, format);
    err = text_vformat(findings->tree.arena, &line, format, arguments);
    va_end(arguments);
    if (lines->count == 0) {
        *lines = doc_array();
    }
    if (err != ERR_OK) {
        findings->tree.err = err;
    } else if (lines->count == 0 ||
               !bytes_are_equal(line, doc_bytes(&lines->elements[lines->count - 1]))) {
        tree_append(&findings->tree, lines, doc_string(line));
    }
}

static struct bytes default_name(struct arena *arena, struct object_key key)
{
    return text_format(arena, "%.*s%s%.*s %.*s%s%.*s", TEXT_OF(key.resource),
        key.group.size > 0 ? "." : "", TEXT_OF(key.group), TEXT_OF(key.namespace),
        key.namespace.size > 0 ? "/" : "", TEXT_OF(key.name));
}

const char *findings_name(struct findings *findings, const struct object *object)
{
    const findings_name_fn name_of = findings->name_of != NULL ? findings->name_of : default_name;
    const struct bytes name = name_of(findings->tree.arena, lookup_key(object));

    return name.size > 0 ? (const char *)name.base : "an object";
}

void findings_flush(struct findings *findings, enum finding first, void (*print)(struct bytes line))
{
    static const char *const titles[FINDING_KINDS] = {
        "Writes that reckon would make", "Differences", "Not carried over", "Blockers"};

    for (unsigned kind = first; kind < FINDING_KINDS; kind++) {
        const struct doc *lines = &findings->lines[kind];

        if (lines->count > 0) {
            print(text_format(findings->tree.arena, "%s:", titles[kind]));
        }
        for (uint32_t i = 0; i < lines->count; i++) {
            print(text_format(
                findings->tree.arena, "  %.*s", TEXT_OF(doc_bytes(&lines->elements[i]))));
        }
    }
    memset(findings->lines, 0, sizeof findings->lines);
}
