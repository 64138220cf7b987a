/* SPDX-License-Identifier: Apache-2.0 */
#include "history/replay/authors/impersonation.h"

#include "base/text.h"
#include "schema/history/history_field.h"

struct doc impersonation_find(
    struct tree *tree, const struct actor *actor, const struct doc *details)
{
    const struct doc *recorded = tree_at(details, "impersonator");
    struct doc impersonator;

    recorded = recorded != NULL && recorded->type == DOC_OBJECT ? recorded : NULL;
    if (!text_is(actor->method, "impersonation")) {
        return recorded != NULL ? *recorded : doc_null();
    }
    impersonator = recorded != NULL ? tree_shallow(tree, recorded) : doc_object();
    if (impersonation_name(actor).size > 0) {
        tree_set_some(tree, &impersonator, "username", impersonation_name(actor));
    }
    return impersonator;
}

struct bytes impersonation_name(const struct actor *actor)
{
    struct bytes name = actor->credential, word; /* "METHOD as NAME" */

    return text_is(actor->method, "impersonation") && text_next(&name, ' ', &word) &&
                   text_next(&name, ' ', &word)
               ? name
               : bytes_of_string("");
}

struct bytes impersonation_format(struct arena *arena, struct bytes impersonator, struct bytes user)
{
    return impersonator.size > 0
               ? text_format(arena, "%.*s as %.*s", TEXT_OF(impersonator), TEXT_OF(user))
               : user;
}

struct bytes impersonation_add_hints(struct arena *arena, struct bytes name, const struct doc *who)
{
    const struct doc *candidates = GET(who, Author.candidates);
    const struct bytes session_name = GET_TEXT(who, Author.sessionName);

    if (session_name.size > 0) {
        name = text_format(arena, "%.*s (session %.*s)", TEXT_OF(name), TEXT_OF(session_name));
    }
    for (uint32_t i = 0; i < tree_count(candidates) && candidates->type == DOC_ARRAY; i++) {
        const struct doc *candidate = &candidates->elements[i];

        name = text_format(arena, "%.*s%s%.*s%s", TEXT_OF(name), i == 0 ? " (possibly " : " or ",
            TEXT_OF(candidate->type == DOC_STRING ? doc_bytes(candidate) : bytes_of_string("")),
            i + 1 == candidates->count ? ")" : "");
    }
    return name;
}

struct bytes impersonation_author(struct arena *arena, const struct doc *who)
{
    const struct bytes controller = GET_TEXT(who, Author.reactor);

    if (controller.size > 0) {
        return controller;
    }
    return impersonation_add_hints(arena,
        impersonation_format(arena, GET_TEXT(who, Author.impersonator), GET_TEXT(who, Author.user)),
        who);
}
