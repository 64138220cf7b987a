/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Prints a release: as a row of reckon history, and whole for reckon show.
 */
#include "base/text.h"
#include "cli/history/change_print.h"
#include "cli/history/history_command.h"
#include "cli/output/word_wrap.h"
#include "schema/field/field.h"

/* "helm upgrade", "argocd sync" or "reckon apply". */
static struct bytes action_of(struct arena *arena, const struct doc *release)
{
    const struct bytes tool = tree_text(release, "tool");

    return text_format(arena, "%.*s %.*s",
        TEXT_OF(text_is(tool, "apply") ? bytes_of_string("reckon") : tool),
        TEXT_OF(tree_text(release, "action")));
}

/* Whoever writes an Application's operation can name anybody in it, so that writer is shown too.
 * Empty if the release was started by `user`, or by the tool itself. */
static struct bytes describe_start(
    struct arena *arena, const struct doc *release, struct bytes user)
{
    const struct bytes initiator = tree_text(release, "initiator");
    const struct bytes requester = tree_text(release, "requester");

    if (requester.size == 0 || bytes_are_equal(requester, initiator.size > 0 ? initiator : user)) {
        return initiator.size > 0 && !bytes_are_equal(initiator, user)
                   ? text_format(arena, "by %.*s", TEXT_OF(initiator))
                   : bytes_of(NULL, 0);
    }
    return text_format(arena, "%s%.*s, according to %.*s",
        initiator.size > 0 ? "by " : "automatically", TEXT_OF(initiator), TEXT_OF(requester));
}

void history_command_add_release(struct history_printer *writing, const struct doc *item)
{
    const struct doc *release = tree_at(item, "release"), *who = tree_at(item, "who");
    const struct bytes result = tree_text(release, "result"), reason = tree_text(who, "reason");
    const struct bytes other = history_command_other_client(who, tree_text(release, "title"));
    struct bytes text = tree_text(tree_at(release, "summary"), "text");
    struct doc author = tree_shallow(&writing->tree, who);
    struct arena *arena = writing->tree.arena;
    const struct bytes start = describe_start(arena, release, tree_text(who, "user"));

    tree_set(&writing->tree, &author, "with",
        doc_string(other.size > 0 ? other : action_of(arena, release)));
    (void)doc_object_remove(&author, bytes_of_string("release"));
    history_command_add_author(writing, &author);
    text_table_add(&writing->table, tree_text(release, "title"));
    if (!text_is(result, "succeeded") || tree_is_true(release, "repeat")) {
        text = text_format(arena, "%.*s: %.*s",
            TEXT_OF(text_is(result, "succeeded") ? bytes_of_string("repeated") : result),
            TEXT_OF(text));
    }
    if (start.size > 0) {
        text = text_format(arena, "%.*s; started %.*s", TEXT_OF(text), TEXT_OF(start));
    }
    text_table_add(&writing->table,
        reason.size > 0 ? text_format(arena, "%.*s, \"%.*s\"", TEXT_OF(text), TEXT_OF(reason))
                        : text);
}

/* -- reckon show ------------------------------------------------------------------------------- */

static void print_line(const char *label, struct bytes text)
{
    if (text.size > 0) {
        word_wrap_print(stdout, label, text, WORD_WRAP_TEXT);
    }
}

static void print_header(struct arena *arena, const struct doc *release, const struct doc *who)
{
    const struct doc *start = tree_at(release, "start"), *end = tree_at(release, "end");
    const struct bytes user = tree_text(release, "user");
    const struct bytes started = describe_start(arena, release, user);
    const bool has_commit = text_is(tree_text(release, "action"), "sync");

    print_line("release ", tree_text(release, "id"));
    print_line(
        "Action:   ", text_format(arena, "%.*s, %.*s%s", TEXT_OF(action_of(arena, release)),
                          TEXT_OF(tree_text(release, "result")),
                          tree_is_true(release, "repeat") ? ", of what was already deployed" : ""));
    print_line("Author:   ", user.size > 0 ? user : bytes_of_string("unknown"));
    print_line("Client:   ", history_command_other_client(who, tree_text(release, "title")));
    print_line("Started:  ", started.size == 0 && tree_is_true(release, "automated")
                                 ? bytes_of_string("automatically")
                                 : started);
    print_line("Date:     ", tree_text(start, "time"));
    print_line("Ended:    ", tree_text(end, "time"));
    print_line("Commit:   ", has_commit ? tree_text(release, "version") : bytes_of(NULL, 0));
    print_line(
        "Source:   ", tree_text(release, tree_at(release, "link") != NULL ? "link" : "repository"));
    print_line("Previous: ", tree_text(release, "previous"));
    print_line("Reason:   ", tree_text(who, "reason"));
}

static void print_summary(struct history_printer *writing, const struct doc *summary)
{
    static const struct {
        const char *key, *label;
    } lists[] = {{"images", "Image:    "}, {"settings", "Setting:  "}};
    static const char *const counted[][2] = {{"metadata", "other labels and annotations"},
        {"versionLabels", "version labels"}, {"checksums", "checksums"}};
    const struct doc *counts = tree_at(summary, "counts");
    struct arena *arena = writing->tree.arena;
    struct bytes rest = bytes_of_string("");

    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        const struct doc *list = tree_at(summary, lists[i].key);
        const long long more = tree_int(counts, lists[i].key) - tree_count(list);

        FOR_EACH (entry, list) {
            const struct doc *object = tree_at(entry, "object");

            print_line(lists[i].label,
                text_format(arena, "%.*s/%.*s: %.*s", TEXT_OF(tree_text(object, "type")),
                    TEXT_OF(tree_text(object, "name")), TEXT_OF(tree_text(entry, "text"))));
        }
        print_line(
            lists[i].label, more > 0 ? text_format(arena, "%lld more", more) : bytes_of(NULL, 0));
    }
    for (size_t i = 0; i < sizeof counted / sizeof counted[0]; i++) {
        const long long count = tree_int(counts, counted[i][0]);

        if (count > 0) {
            rest = text_format(arena, "%.*s%s%s (%lld)", TEXT_OF(rest), rest.size > 0 ? ", " : "",
                counted[i][1], count);
        }
    }
    print_line("Also:     ", rest);
}

static bool is_hook(const struct doc *item)
{
    return text_is(tree_text(tree_at(item, "who.release"), "role"), "hook");
}

/* Print the changes of the hooks or of the other objects, oldest first. */
static void print_changes(struct tree *tree, const struct doc *items, bool are_hooks)
{
    struct doc chosen = doc_array();

    for (uint32_t i = tree_count(items); i > 0; i--) {
        if (is_hook(&items->elements[i - 1]) == are_hooks) {
            tree_append(tree, &chosen, items->elements[i - 1]);
        }
    }
    if (chosen.count > 0 && tree->err == ERR_OK) {
        (void)printf("%s\n", are_hooks ? "\nHooks:\n" : "");
        tree->err = change_print_all((struct change_print){.has_namespaces = true}, &chosen,
            !are_hooks && chosen.count >= CHANGE_PRINT_STAT_MIN);
    }
}

void history_command_write_release(struct history_printer *writing, const struct doc *answer)
{
    const struct doc *release = tree_at(answer, "release"), *items = tree_at(answer, "items");

    print_header(writing->tree.arena, release, tree_at(items, "0.who"));
    print_summary(writing, tree_at(release, "summary"));
    print_changes(&writing->tree, items, false);
    print_changes(&writing->tree, items, true);
}
