/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Prints a release: as a row of reckon history, and whole for reckon show.
 */
#include "base/text.h"
#include "cli/history/change_print.h"
#include "cli/history/history_command.h"
#include "cli/output/word_wrap.h"
#include "schema/history/history_field.h"

/* "helm upgrade", "argocd sync" or "reckon apply". */
static struct bytes action_of(struct arena *arena, const struct doc *release)
{
    const struct bytes tool = GET_TEXT(release, Release.tool);

    return text_format(arena, "%.*s %.*s",
        TEXT_OF(text_is(tool, "apply") ? bytes_of_string("reckon") : tool),
        TEXT_OF(GET_TEXT(release, Release.action)));
}

/* Whoever writes an Application's operation can name anybody in it, so that writer is shown too.
 * Empty if the release was started by `user`, or by the tool itself. */
static struct bytes describe_start(
    struct arena *arena, const struct doc *release, struct bytes user)
{
    const struct bytes initiator = GET_TEXT(release, Release.initiator);
    const struct bytes requester = GET_TEXT(release, Release.requester);
    const struct bytes claimed = initiator.size > 0 ? initiator : user;
    const bool is_unverified = requester.size > 0 && !bytes_are_equal(requester, claimed);

    if (is_unverified && initiator.size == 0) {
        return text_format(arena, "automatically, according to %.*s", TEXT_OF(requester));
    }
    if (is_unverified) {
        return text_format(
            arena, "by %.*s, according to %.*s", TEXT_OF(initiator), TEXT_OF(requester));
    }
    if (bytes_are_equal(claimed, user)) {
        return bytes_of(NULL, 0);
    }
    return text_format(arena, "by %.*s", TEXT_OF(initiator));
}

void history_command_add_release(struct history_printer *writing, const struct doc *item)
{
    const struct doc *release = GET(item, HistoryItem.release), *who = GET(item, HistoryItem.who);
    const struct bytes result = GET_TEXT(release, Release.result),
                       reason = GET_TEXT(who, Author.reason);
    const struct bytes other = history_command_other_client(who, GET_TEXT(release, Release.title));
    struct bytes text = GET_TEXT(release, Release.summary.text);
    struct doc author = tree_shallow(&writing->tree, who);
    struct arena *arena = writing->tree.arena;
    const struct bytes start = describe_start(arena, release, GET_TEXT(who, Author.user));

    SET_FIELD(&writing->tree, &author, Author.with,
        doc_string(other.size > 0 ? other : action_of(arena, release)));
    (void)doc_object_remove(&author, KEY_BYTES(Author.release));
    history_command_add_author(writing, &author);
    text_table_add(&writing->table, GET_TEXT(release, Release.title));
    if (!text_is(result, "succeeded") || GET_BOOL(release, Release.repeat)) {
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
    const struct doc *start = GET(release, Release.start), *end = GET(release, Release.end);
    const struct bytes user = GET_TEXT(release, Release.user);
    const struct bytes started = describe_start(arena, release, user);
    const bool has_commit = TEXT_IS(release, Release.action, "sync");

    print_line("release ", GET_TEXT(release, Release.id));
    print_line("Action:   ",
        text_format(arena, "%.*s, %.*s%s", TEXT_OF(action_of(arena, release)),
            TEXT_OF(GET_TEXT(release, Release.result)),
            GET_BOOL(release, Release.repeat) ? ", of what was already deployed" : ""));
    print_line("Author:   ", user.size > 0 ? user : bytes_of_string("unknown"));
    print_line("Client:   ", history_command_other_client(who, GET_TEXT(release, Release.title)));
    print_line("Started:  ", started.size == 0 && GET_BOOL(release, Release.automated)
                                 ? bytes_of_string("automatically")
                                 : started);
    print_line("Date:     ", GET_TEXT(start, HistoryPoint.time));
    print_line("Ended:    ", GET_TEXT(end, HistoryPoint.time));
    print_line("Commit:   ", has_commit ? GET_TEXT(release, Release.version) : bytes_of(NULL, 0));
    print_line("Source:   ",
        field_get_text(
            release, HAS(release, Release.link) ? FIELD(Release.link) : FIELD(Release.repository)));
    print_line("Previous: ", GET_TEXT(release, Release.previous));
    print_line("Reason:   ", GET_TEXT(who, Author.reason));
}

static void print_summary(struct history_printer *writing, const struct doc *summary)
{
    static const struct {
        field_id list, count;
        const char *label;
    } lists[] = {{FIELD(ReleaseSummary.images), FIELD(ReleaseCounts.images), "Image:    "},
        {FIELD(ReleaseSummary.settings), FIELD(ReleaseCounts.settings), "Setting:  "}};
    static const struct {
        field_id count;
        const char *label;
    } counted[] = {{FIELD(ReleaseCounts.metadata), "other labels and annotations"},
        {FIELD(ReleaseCounts.versionLabels), "version labels"},
        {FIELD(ReleaseCounts.checksums), "checksums"}};
    const struct doc *counts = GET(summary, ReleaseSummary.counts);
    struct arena *arena = writing->tree.arena;
    struct bytes rest = bytes_of_string("");

    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        const struct doc *list = field_get(summary, lists[i].list);
        const long long more = field_get_int(counts, lists[i].count) - tree_count(list);

        FOR_EACH (entry, list) {
            const struct doc *object = GET(entry, ReleaseSummaryItem.object);

            print_line(lists[i].label,
                text_format(arena, "%.*s: %.*s", TEXT_OF(change_print_name(object, false, arena)),
                    TEXT_OF(GET_TEXT(entry, ReleaseSummaryItem.text))));
        }
        print_line(
            lists[i].label, more > 0 ? text_format(arena, "%lld more", more) : bytes_of(NULL, 0));
    }
    for (size_t i = 0; i < sizeof counted / sizeof counted[0]; i++) {
        const long long count = field_get_int(counts, counted[i].count);

        if (count > 0) {
            rest = text_format(arena, "%.*s%s%s (%lld)", TEXT_OF(rest), rest.size > 0 ? ", " : "",
                counted[i].label, count);
        }
    }
    print_line("Also:     ", rest);
}

static bool is_hook(const struct doc *item)
{
    return TEXT_IS(item, HistoryItem.who.release.role, "hook");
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
    const struct doc *release = GET(answer, HistoryResult.release),
                     *items = GET(answer, HistoryResult.items);

    print_header(
        writing->tree.arena, release, GET(GET_FIRST(answer, HistoryResult.items), HistoryItem.who));
    print_summary(writing, GET(release, Release.summary));
    print_changes(&writing->tree, items, false);
    print_changes(&writing->tree, items, true);
}
