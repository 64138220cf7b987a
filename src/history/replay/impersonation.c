/* SPDX-License-Identifier: Apache-2.0 */
#include "history/replay/impersonation.h"

#include "base/text.h"

struct doc impersonation_find(
    struct tree *tree, const struct actor *actor, const struct doc *details)
{
    const struct doc *recorded = tree_at(details, "impersonator");
    struct bytes name = actor->credential, word; /* "METHOD as NAME" */
    struct doc impersonator;

    recorded = recorded != NULL && recorded->type == DOC_OBJECT ? recorded : NULL;
    if (!text_is(actor->method, "impersonation")) {
        return recorded != NULL ? *recorded : doc_null();
    }
    impersonator = recorded != NULL ? tree_shallow(tree, recorded) : doc_object();
    if (text_next(&name, ' ', &word) && text_next(&name, ' ', &word)) {
        tree_set_some(tree, &impersonator, "username", name);
    }
    return impersonator;
}
