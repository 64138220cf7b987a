/* SPDX-License-Identifier: Apache-2.0 */
/* Whether an author is an operator: by its ServiceAccount's annotation, or else by its writes. */
#include "history/rollback/plan/rollback_authors.h"

#include "base/pack.h"
#include "base/text.h"
#include "controllers/lookup.h"
#include "history/rollback/rollback_impl.h"
#include "history/rollback/scope/rollback_filter.h"
#include "history/rollback/scope/rollback_owner.h"
#include "schema/field/field.h"
#include "state/view_resource.h"

static struct bytes read_annotation(const struct object *account)
{
    const struct bytes packed = object_peek_value(account, "metadata", "annotations");
    struct pack_reader reader;

    pack_reader_init(&reader, packed);
    for (uint32_t left = packed.size > 0 ? pack_read_map(&reader, UINT32_MAX) : 0;
         left > 0 && reader.err == ERR_OK; left--) {
        const struct bytes name = pack_read_str(&reader, SIZE_MAX);
        const struct bytes value = pack_read_str(&reader, SIZE_MAX);

        if (text_is(name, ACCOUNT_PROFILE_ANNOTATION)) {
            return value;
        }
    }
    return bytes_of(NULL, 0);
}

/* The annotation of the author's ServiceAccount, or of its old version if that is deleted. */
static struct bytes annotation_of(
    const struct rollback_source *source, const struct rollback_author *author)
{
    struct bytes namespace;
    const struct bytes name = authorship_account(author->name, &namespace);
    const struct view *views[] = {source->now, source->then};

    for (size_t i = 0; i < 2 && name.size > 0 && !author->is_assumed; i++) {
        const struct object *account =
            view_get_named(views[i], "", "serviceaccounts", namespace, name);

        if (account != NULL) {
            return read_annotation(account);
        }
    }
    return bytes_of(NULL, 0);
}

struct account_role rollback_authors_role(
    const struct rollback_source *source, struct rollback_author *author)
{
    const struct bytes annotation = annotation_of(source, author);
    struct account_role role = {0};

    if (author->kind != AUTHORSHIP_ACCOUNT) {
        return role;
    }
    FOR_EACH (name, source->filter != NULL ? source->filter->included : NULL) {
        if (rollback_filter_is_author(author->name, doc_bytes(name))) {
            return (struct account_role){.why = "included"};
        }
    }
    if (text_is(annotation, "false")) {
        return (struct account_role){.why = "its annotation says that it is no operator"};
    }
    author->needs_profile = true;
    author->profile.needs_objects = text_is(annotation, "true");
    if (author->profile.needs_objects) {
        return (struct account_role){true, "an operator, by its annotation", false};
    }
    if (author->has_profile) {
        role = account_profile_role(&author->profile);
    }
    if (annotation.size > 0) {
        role.why = "its writes decide, because its annotation is neither true nor false";
    }
    return role;
}

const struct rollback_author *rollback_authors_only_operator(
    const struct rollback_planner *planner, const struct object *object)
{
    const struct rollback_source *source = planner->source;
    const struct rollback_author *found = NULL;
    struct object_key key;

    if (source->history == NULL || object == NULL) {
        return NULL;
    }
    key = lookup_key(object);
    if (rollback_scope_names(planner->scope, &key) ||
        (planner->scope->kind != NULL && text_is(key.resource, "namespaces"))) {
        return NULL;
    }
    for (const struct rollback_writes *writes =
             rollback_history_record(source->history, object)->writes;
         writes != NULL; writes = writes->next) {
        if (!rollback_authors_role(source, writes->author).is_operator) {
            return NULL;
        }
        found = writes->author;
    }
    return found;
}
