/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/history/rollback/plan_deletions.h"

#include "base/text.h"
#include "cli/history/rollback/plan_print.h"
#include "schema/builtin.h"
#include "schema/history/history_field.h"
#include "state/object_doc.h"

enum { NAMED_MAX = 5 };

static struct object_key key_of(const struct doc *item)
{
    return (struct object_key){GET_TEXT(item, PlanObject.group),
        GET_TEXT(item, PlanObject.resource), GET_TEXT(item, PlanObject.namespace),
        GET_TEXT(item, PlanObject.name)};
}

static const struct schema_kind *kind_of(const struct doc *item)
{
    const struct object_key key = key_of(item);

    return object_doc_kind(&key);
}

/* Whether `items` has one for the object of `item` whose `member` is `value`. */
static bool has_item(
    const struct doc *items, const struct doc *item, field_id member, const char *value)
{
    const struct object_key key = key_of(item);

    FOR_EACH (other, items) {
        const struct object_key found = key_of(other);

        if (bytes_are_equal(found.name, key.name) &&
            bytes_are_equal(found.namespace, key.namespace) &&
            bytes_are_equal(found.resource, key.resource) &&
            bytes_are_equal(found.group, key.group) && field_text_is(other, member, value)) {
            return true;
        }
    }
    return false;
}

/* -- The summary ------------------------------------------------------------------------------- */

struct counts {
    long long objects, pods;
    bool has_operator;
};

static struct counts count_deletions(const struct doc *plan)
{
    const struct doc *changes = GET(plan, Plan.changes);
    struct counts counts = {0};

    FOR_EACH (change, changes) {
        const struct schema_kind *kind = kind_of(change);

        if (TEXT_IS(change, PlanChange.action, "delete")) {
            counts.objects++;
            counts.pods += kind != NULL && kind->builtin == KIND_POD;
        }
    }
    FOR_EACH (consequence, GET_LIST(plan, Plan.consequences)) {
        const struct schema_kind *kind = kind_of(consequence);
        struct bytes effect = GET_TEXT(consequence, Consequence.effect);
        bool is_claim = kind != NULL && kind->builtin == KIND_PERSISTENT_VOLUME_CLAIM;

        counts.has_operator |= text_is(effect, "unknown");
        counts.pods += text_is(effect, "deletePods") ? GET_INT(consequence, Consequence.pods) : 0;
        /* An incomplete prediction also lists the claims that might lose their data. */
        if (text_is(effect, "delete") ||
            (text_is(effect, "deleteData") && !GET_BOOL(plan, Plan.incomplete))) {
            counts.objects +=
                !is_claim || !has_item(changes, consequence, FIELD(PlanChange.action), "delete");
        }
    }
    return counts;
}

static struct bytes append_count(
    struct arena *arena, struct bytes text, const char *lead, long long count, const char *noun)
{
    return text_format(arena, "%.*s%s%s%lld %s%s", TEXT_OF(text), text.size > 0 ? "; " : "", lead,
        count, noun, count == 1 ? "" : "s");
}

struct bytes plan_deletions_summary(const struct doc *plan, struct arena *arena)
{
    const struct counts counts = count_deletions(plan);
    const long long restarts = (long long)GET_INT(plan, Plan.restarts);
    const bool is_partial = GET_BOOL(plan, Plan.incomplete) || GET_INT(plan, Plan.omitted) > 0 ||
                            GET_INT(plan, Plan.refused) > 0 || counts.has_operator;
    const char *lead = is_partial ? "at least " : "";
    struct bytes text = bytes_of_string("");

    if (counts.objects > 0) {
        text = append_count(arena, text, lead, counts.objects, "object");
        text = text_format(arena, "%.*s deleted", TEXT_OF(text));
    }
    if (counts.pods > 0) {
        text = append_count(arena, text, lead, counts.pods, "pod");
        text = text_format(arena, "%.*s stopped", TEXT_OF(text));
    }
    if (restarts > 0) {
        text = append_count(arena, text, "the pods of ", restarts, "workload");
        return text_format(arena, "%.*s restart", TEXT_OF(text));
    }
    return counts.pods > 0
               ? text
               : text_format(arena, "%.*s%s%s", TEXT_OF(text), text.size > 0 ? "; " : "",
                     is_partial ? "the effect on pods is not known" : "no pod restarts");
}

/* -- Deletions that need a confirmation -------------------------------------------------------- */

static bool is_operand(const struct arguments *arguments, const struct doc *item)
{
    for (int i = 0; i < arguments->operands_count; i++) {
        struct bytes name = bytes_of_string(arguments->operands[i]), type;

        /* Only the server resolves custom kinds, so any two of them count as equal. */
        if (text_next(&name, '/', &type) &&
            bytes_are_equal(name, GET_TEXT(item, PlanObject.name))) {
            const struct schema_kind *typed = schema_kind_named(type), *kind = kind_of(item);

            if (typed == NULL || kind == NULL ? typed == kind
                                              : strcmp(typed->plural, kind->plural) == 0) {
                return true;
            }
        }
    }
    return false;
}

static bool is_namespace_or_workload(const struct doc *plan, const struct doc *item)
{
    const struct schema_kind *kind = kind_of(item);

    if (kind == NULL) { /* A custom resource is a workload if it has pods. */
        return has_item(
            GET(plan, Plan.consequences), item, FIELD(Consequence.effect), "deletePods");
    }
    switch (kind->builtin) {
    case KIND_CRON_JOB:
    case KIND_DAEMON_SET:
    case KIND_DEPLOYMENT:
    case KIND_JOB:
    case KIND_NAMESPACE:
    case KIND_POD:
    case KIND_REPLICA_SET:
    case KIND_REPLICATION_CONTROLLER:
    case KIND_STATEFUL_SET:
        return true;
    default:
        return false;
    }
}

static bool is_deletion(const struct doc *item)
{
    struct bytes action = GET_TEXT(item, PlanChange.action);

    return text_is(action, "delete") || text_is(action, "replace") ||
           TEXT_IS(item, Consequence.effect, "delete");
}

struct names {
    struct arena *arena;
    struct bytes text;
    unsigned count;
};

static void add_name(struct names *names, const struct doc *item)
{
    struct bytes namespace = GET_TEXT(item, PlanObject.namespace);

    if (++names->count <= NAMED_MAX) {
        names->text = text_format(names->arena, "%.*s%s%.*s/%.*s%s%.*s", TEXT_OF(names->text),
            names->count > 1 ? ", " : "", TEXT_OF(plan_print_type(item, names->arena)),
            TEXT_OF(GET_TEXT(item, PlanObject.name)), namespace.size > 0 ? " -n " : "",
            TEXT_OF(namespace));
    }
}

struct bytes plan_deletions_critical(
    const struct doc *plan, const struct arguments *arguments, struct arena *arena)
{
    const struct doc *const lists[] = {GET(plan, Plan.changes), GET(plan, Plan.consequences)};
    struct names names = {.arena = arena, .text = bytes_of_string("")};

    /* The operands come first, so that they are always named. */
    for (int pass = 0; pass < 4; pass++) {
        FOR_EACH (item, lists[pass % 2]) {
            if (is_deletion(item) && is_operand(arguments, item) == (pass < 2) &&
                (pass < 2 || is_namespace_or_workload(plan, item))) {
                add_name(&names, item);
            }
        }
    }
    if (names.count > NAMED_MAX) {
        names.text =
            text_format(arena, "%.*s and %u more", TEXT_OF(names.text), names.count - NAMED_MAX);
    }
    return names.count > 0 && names.text.size == 0 ? bytes_of_string("objects") : names.text;
}
