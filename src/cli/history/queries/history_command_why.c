/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reckon why: shows the chain of log entries that led to an object's state.
 */
#include "base/text.h"
#include "cli/history/history_command.h"
#include "history/replay/authors/impersonation.h"
#include "schema/field/field.h"

enum { FIELDS_MAX = 4 };

/* Messages for the reasons why a causal chain can end. */
static const struct {
    const char *end, *message;
} ends[] = {
    {"request", "origin: an API request"},
    {"report", "origin: a node's status report"},
    {"time", "origin: a timer"},
    {"kept", "its cause is no longer retained"},
    {"unrecorded", "Kubernetes does not record its cause"},
    {"hidden", "you may not read its cause"},
};

static const char *describe_end(const struct doc *step)
{
    struct bytes end = tree_text(step, "end");

    for (size_t i = 0; i < sizeof ends / sizeof ends[0]; i++) {
        if (text_is(end, ends[i].end)) {
            return ends[i].message;
        }
    }
    return NULL;
}

/* The name of the step's object, or "it" if that is the object that the user asked about. */
static struct bytes object_of(struct history_printer *writing, const struct doc *step)
{
    struct bytes name = history_command_name(writing, doc_get(step, bytes_of_string("object")));
    const char *operand = writing->arguments->operands[0];
    const char *slash = strchr(operand, '/');

    return slash != NULL &&
                   text_is(
                       tree_text(doc_get(step, bytes_of_string("object")), "name"), slash + 1) &&
                   schema_kind_named(bytes_of(operand, (size_t)(slash - operand))) ==
                       schema_kind_named(
                           tree_text(doc_get(step, bytes_of_string("object")), "type"))
               ? bytes_of_string("it")
               : name;
}

/* The node's name if the change only binds a pod to a node; otherwise empty. */
static struct bytes node_of_binding(const struct doc *fields)
{
    const struct doc *first = tree_count(fields) == 1 ? &fields->elements[0] : NULL;

    return text_is(tree_text(first, "path"), "spec.nodeName") ? tree_text(first, "after")
                                                              : bytes_of(NULL, 0);
}

/* Describe a step: "created it", "bound it to node1" or "changed deployment/web: FIELDS". */
static struct bytes describe_change(struct history_printer *writing, const struct doc *step)
{
    const struct doc *fields = doc_get(step, bytes_of_string("fields"));
    struct bytes object = object_of(writing, step), node = node_of_binding(fields);
    struct arena *arena = writing->tree.arena;

    if (node.size > 0) {
        return text_format(arena, "bound %.*s to %.*s", TEXT_OF(object), TEXT_OF(node));
    }
    if (tree_count(fields) == 0) {
        return text_format(arena, "%.*s %.*s", TEXT_OF(tree_text(step, "change")), TEXT_OF(object));
    }
    return text_format(arena, "changed %.*s: %.*s", TEXT_OF(object),
        TEXT_OF(history_command_fields(writing, fields, DIFF_SENTENCE, FIELDS_MAX)));
}

/* Describe a step in full, with the client command, field manager and reason if they are known. */
static struct bytes describe_step(struct history_printer *writing, const struct doc *step)
{
    const struct doc *who = doc_get(step, bytes_of_string("who"));
    struct bytes what = describe_change(writing, step), with = history_command_client(writing, who);
    struct bytes reason = tree_text(who, "reason"), manager = tree_text(step, "manager");
    struct arena *arena = writing->tree.arena;
    const char *end = describe_end(step);

    if (tree_text(who, "reactor").size == 0 && with.size > 0) {
        what = text_format(arena, "%.*s: %.*s", TEXT_OF(with), TEXT_OF(what));
    }
    if (manager.size > 0) {
        what = text_format(arena, "%.*s (field manager %.*s)", TEXT_OF(what), TEXT_OF(manager));
    }
    if (tree_is_true(step, "inferred")) {
        what = text_format(arena, "%.*s (inferred)", TEXT_OF(what));
    }
    if (reason.size > 0) {
        what = text_format(arena, "%.*s, \"%.*s\"", TEXT_OF(what), TEXT_OF(reason));
    }
    return end == NULL ? what : text_format(arena, "%.*s; %s", TEXT_OF(what), end);
}

static void write_why(struct history_printer *writing, const struct doc *answer)
{
    const struct doc *steps = doc_get(answer, bytes_of_string("steps"));
    const char *number = terminal_style_of(stdout).columns > 0 ? "revision" : "entry";
    struct text_table *table = &writing->table;

    writing->names_releases = terminal_style_of(stdout).columns > 0;
    FOR_EACH (step, steps) {
        const struct doc *who = doc_get(step, bytes_of_string("who"));
        struct bytes controller = tree_text(who, "reactor"), address = tree_text(who, "address");

        /* Scripts may rely on the entry, but the other commands take a revision. */
        text_table_format(table, "%s %lld", number, (long long)tree_int(who, number));
        if (controller.size > 0 || address.size == 0) {
            text_table_add(table, impersonation_author(writing->tree.arena, who));
        } else {
            text_table_format(table, "%.*s from %.*s",
                TEXT_OF(impersonation_author(writing->tree.arena, who)), TEXT_OF(address));
        }
        text_table_add(table, describe_step(writing, step));
        text_table_end_line(table);
    }
}

enum exit_code run_why(const struct arguments *arguments)
{
    return history_command_run(arguments, QUERY_WHY, NULL, arguments->operands[0], write_why);
}
