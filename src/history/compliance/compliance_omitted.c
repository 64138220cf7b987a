/* SPDX-License-Identifier: Apache-2.0 */
/* States what a report could not see. No statement depends on data that the user may not read. */
#include "history/compliance/compliance_impl.h"

#include "base/text.h"
#include "history/replay/entries/redacted.h"
#include "schema/builtin.h"
#include "schema/history/history_field.h"
#include "state/mirror.h"
#include "state/registry/type_registry.h"

enum { NAMES_SHOWN = 5, GAPS_SHOWN = 10 };

void compliance_omit(struct compliance *compliance, const char *reason, struct doc message)
{
    struct doc omission = doc_object();

    SET_FIELD(&compliance->tree, &omission, Omission.reason, doc_text(reason));
    SET_FIELD(&compliance->tree, &omission, Omission.message, message);
    tree_append(&compliance->tree, &compliance->omitted, omission);
}

/* Add a name to a list that shows the first few. */
static void add_name(struct tree *tree, struct compliance_names *names, struct bytes name)
{
    const struct doc text = doc_string(name);

    if (tree_has(&names->shown, &text)) {
        return;
    }
    if (tree_count(&names->shown) == NAMES_SHOWN) {
        names->has_more = true;
        return;
    }
    names->shown = names->shown.type == DOC_ARRAY ? names->shown : doc_array();
    tree_append(tree, &names->shown, tree_copy_text(tree, name));
}

static struct bytes join(struct tree *tree, const struct compliance_names *names)
{
    struct bytes text = bytes_of_string("");

    for (uint32_t i = 0; i < tree_count(&names->shown); i++) {
        text = text_format(tree->arena, "%.*s%s%.*s", TEXT_OF(text), i > 0 ? ", " : "",
            TEXT_OF(doc_bytes(&names->shown.elements[i])));
    }
    return text_format(tree->arena, "%.*s%s", TEXT_OF(text), names->has_more ? " and more" : "");
}

static struct bytes resource_name(struct tree *tree, const struct schema_kind *kind)
{
    return text_format(
        tree->arena, "%s%s%s", kind->plural, kind->group[0] != '\0' ? "." : "", kind->group);
}

/* -- Erased data ------------------------------------------------------------------------------- */

static void add_erased(struct compliance *compliance, struct bytes encoded)
{
    struct object_key key;

    if (!compliance->erased.has_more && object_key_decode(encoded, &key) == ERR_OK) {
        add_name(&compliance->tree, &compliance->erased,
            text_format(compliance->tree.arena, "%.*s/%.*s%s%.*s", TEXT_OF(key.resource),
                TEXT_OF(key.namespace), key.namespace.size > 0 ? "/" : "", TEXT_OF(key.name)));
    }
}

void compliance_check_object(struct compliance *compliance, struct object *object)
{
    if (redacted_is(object) && compliance_may_read(compliance, object)) {
        add_erased(compliance, object_key_encoded(object));
    }
}

void compliance_check_change(struct compliance *compliance, const struct past_change *change)
{
    if (change->is_redacted || (change->after != NULL && redacted_is_stub(change->after))) {
        add_erased(compliance, change->key);
    }
}

/* -- Permissions ------------------------------------------------------------------------------- */

struct access {
    struct compliance *compliance;
    struct compliance_names denied;
    uint32_t denied_count, allowed_count;
    bool is_bounded; /* A permission reaches back only to the creation of the namespace. */
};

static void check_kind(struct access *access, const struct schema_kind *kind)
{
    struct compliance *compliance = access->compliance;
    const struct query_subject *subject = compliance->subject;
    const bool is_own_namespace = kind->builtin == KIND_NAMESPACE && subject->namespace.size > 0;
    const struct object_key key = {.group = bytes_of_string(kind->stored_group),
        .resource = bytes_of_string(kind->plural),
        .namespace = kind->is_namespaced ? subject->namespace : bytes_of(NULL, 0),
        .name = subject->name.size > 0 ? subject->name : bytes_of_string("any")};
    struct object_key_bytes encoded;
    struct past_change change = {.revision = INT64_MAX};

    if ((subject->namespace.size > 0 && !kind->is_namespaced && !is_own_namespace) ||
        object_key_encode(&key, &encoded) != ERR_OK) {
        return;
    }
    change.key = object_key_bytes_of(&encoded);
    if (!compliance->query->is_allowed(compliance->query->data, &change)) {
        add_name(&compliance->tree, &access->denied, resource_name(&compliance->tree, kind));
        access->denied_count++;
        return;
    }
    access->allowed_count++;
    change.revision = compliance->from.revision + 1;
    access->is_bounded |= !compliance->query->is_allowed(compliance->query->data, &change);
}

static void check_all_kinds(struct access *access)
{
    const struct view *types = access->compliance->query->types;
    const struct registry_entry *entry;
    struct registry_walk walk;
    size_t count;
    const struct schema_kind *kinds = schema_kinds(&count);

    for (size_t i = 0; i < count; i++) {
        const struct object_key key = {
            .group = bytes_of_string(kinds[i].group), .resource = bytes_of_string(kinds[i].plural)};

        /* Skip other versions and forms of the same objects. */
        if (kinds[i].list != NULL && strcmp(kinds[i].group, kinds[i].stored_group) == 0 &&
            registry_kind_of(types, &key) == &kinds[i]) {
            check_kind(access, &kinds[i]);
        }
    }
    if (types == NULL) {
        return;
    }
    registry_walk_init(&walk, types, bytes_of(NULL, 0));
    while ((entry = registry_walk_next(&walk)) != NULL) {
        check_kind(access, entry->storage);
    }
    registry_walk_tombstones(&walk, types, bytes_of(NULL, 0));
    while ((entry = registry_walk_next(&walk)) != NULL) {
        if (registry_definition(types, bytes_of_string(entry->storage->group),
                bytes_of_string(entry->storage->plural)) == NULL) {
            check_kind(access, entry->storage);
        }
    }
}

enum err compliance_check_access(struct compliance *compliance, struct error *error)
{
    const struct query_subject *subject = compliance->subject;
    struct access access = {.compliance = compliance};
    struct tree *tree = &compliance->tree;
    const char *where = subject->namespace.size > 0 ? "in this namespace" : "cluster-wide";

    if (compliance->query->is_allowed == NULL) {
        return ERR_OK;
    }
    if (subject->kind != NULL) {
        check_kind(&access, subject->kind);
    } else {
        check_all_kinds(&access);
    }
    compliance->is_restricted = access.denied_count > 0;
    if (access.denied_count > 0 && access.allowed_count == 0) {
        return error_set(error, ERR_FORBIDDEN, "you may not list any resource %s%s", where,
            subject->namespace.size > 0 ? "" : ": choose a namespace with -n");
    }
    if (access.denied_count > 0) {
        compliance_omit(compliance, "permissions",
            tree_format(tree, "you may not list %u of %u resources %s, so they are omitted: %.*s",
                access.denied_count, access.denied_count + access.allowed_count, where,
                TEXT_OF(join(tree, &access.denied))));
    }
    if (access.is_bounded) {
        compliance_omit(compliance, "permissions",
            doc_text("your permissions do not cover the time before this namespace was created"));
    }
    return ERR_OK;
}

enum err compliance_describe_access(const struct history_query *history_query,
    const struct query_subject *subject, uint64_t from, struct arena *arena, struct doc *answer)
{
    struct compliance compliance = {.query = history_query,
        .subject = subject,
        .from.revision = from != 0 ? from : INT64_MAX,
        .tree.arena = arena,
        .omitted = doc_array()};
    struct error error;

    if (compliance_check_access(&compliance, &error) != ERR_OK) {
        compliance_omit(
            &compliance, "permissions", tree_format(&compliance.tree, "%s", error.text));
    }
    if (compliance.is_restricted) {
        SET_FIELD(&compliance.tree, answer, RangeResult.restricted, doc_bool(true));
    }
    if (compliance.omitted.count > 0) {
        SET_FIELD(&compliance.tree, answer, RangeResult.omitted, compliance.omitted);
    }
    return compliance.tree.err;
}

/* -- Mirrors ----------------------------------------------------------------------------------- */

/* Whether the report reads `resource`, which is named as in a mirror's status. */
static bool reads(struct compliance *compliance, struct bytes resource)
{
    const struct schema_kind *kind = compliance->subject->kind;
    struct bytes plural;

    if (kind == NULL || text_is(resource, "*") || text_is(resource, "discovery")) {
        return true;
    }
    if (compliance->question->verb == QUERY_WHO_CAN) {
        return text_next(&resource, '.', &plural) && text_is(resource, kind->group);
    }
    return bytes_are_equal(resource, resource_name(&compliance->tree, kind));
}

static bool affects(struct compliance *compliance, const struct doc *gap)
{
    const struct doc *resources = GET(gap, MirrorGap.resources);
    const uint64_t to_ms = mirror_time_ms(gap, KEY_OF(MirrorGap.to));
    bool is_read = resources == NULL;

    FOR_EACH (resource, resources) {
        is_read = is_read || reads(compliance, doc_bytes(resource));
    }
    return is_read && mirror_time_ms(gap, KEY_OF(MirrorGap.from)) <= compliance->to.time_ms &&
           (to_ms == 0 || to_ms > compliance->from.time_ms);
}

static void describe_gaps(struct compliance *compliance, const struct doc *gaps)
{
    struct tree *tree = &compliance->tree;
    uint32_t count = 0;

    FOR_EACH (gap, gaps) {
        const struct bytes to = GET_TEXT(gap, MirrorGap.to);

        if (affects(compliance, gap) && ++count <= GAPS_SHOWN) {
            compliance_omit(compliance, "mirror",
                tree_format(tree, "the mirror may have missed changes from %.*s to %.*s: %.*s",
                    TEXT_OF(GET_TEXT(gap, MirrorGap.from)),
                    TEXT_OF(to.size > 0 ? to : bytes_of_string("now")),
                    TEXT_OF(GET_TEXT(gap, MirrorGap.reason))));
        }
    }
    if (count > GAPS_SHOWN) {
        compliance_omit(compliance, "mirror",
            tree_format(tree, "further gaps of the mirror in the period: %u", count - GAPS_SHOWN));
    }
}

static void describe_mirror(struct compliance *compliance, const struct doc *status)
{
    const struct doc *problems = GET(status, MirrorStatus.problems),
                     *refused = GET(status, MirrorStatus.refused);
    struct compliance_names names = {0};
    struct tree *tree = &compliance->tree;

    describe_gaps(compliance, GET(status, MirrorStatus.gaps));
    for (uint32_t i = 0; i < tree_count(refused) && refused->type == DOC_OBJECT; i++) {
        if (reads(compliance, doc_key(&refused->members[i]))) {
            add_name(tree, &names, doc_key(&refused->members[i]));
        }
    }
    FOR_EACH (problem, problems) {
        const struct bytes resource = GET_TEXT(problem, MirrorProblem.resource);

        if (!text_is(resource, "audit") && reads(compliance, resource)) {
            add_name(tree, &names, resource);
        }
    }
    if (GET_BOOL(status, MirrorStatus.withoutSecrets) &&
        reads(compliance, bytes_of_string("secrets"))) {
        add_name(tree, &names, bytes_of_string("secrets"));
    }
    if (tree_count(&names.shown) > 0) {
        compliance_omit(compliance, "mirror",
            tree_format(tree,
                "the mirror's copy of these resources is incomplete or out of date: %.*s",
                TEXT_OF(join(tree, &names))));
    }
}

enum err compliance_check_log(struct compliance *compliance)
{
    const struct view *types = compliance->query->types;
    struct tree *tree = &compliance->tree;
    struct doc status;
    enum err err = types != NULL ? mirror_read(types, tree->arena, &status) : ERR_NOT_FOUND;

    if (tree_count(&compliance->erased.shown) > 0) {
        compliance_omit(compliance, "erased",
            tree_format(tree, "data of these objects was erased, so rows may be %s: %.*s",
                compliance->question->verb == QUERY_CHANGES ? "incomplete" : "missing or wrong",
                TEXT_OF(join(tree, &compliance->erased))));
    }
    if (err == ERR_OK) {
        describe_mirror(compliance, &status);
    }
    return err == ERR_OK || err == ERR_NOT_FOUND ? tree->err : err;
}
