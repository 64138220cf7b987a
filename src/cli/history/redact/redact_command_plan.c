/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Prints the plan of reckon redact.
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/auto.h"
#include "base/shown_text.h"
#include "base/text.h"
#include "cli/history/redact/redact_command.h"
#include "state/registry/type_registry.h"

enum { LINE_SIZE_MAX = 64 << 20, REMAINING_SHOWN = 100 };

size_t redact_command_count(const struct redaction *redaction, enum redaction_copy_kind place)
{
    const struct redaction_copy *copies = (const void *)redaction->copies.base;
    size_t count = 0;

    for (size_t i = 0; i < redaction->copies.size / sizeof *copies; i++) {
        count += copies[i].place == place;
    }
    return count;
}

bool redact_command_leaves_copies(const struct redaction *redaction)
{
    return (!redaction->options.keeps_live &&
               redact_command_count(redaction, REDACTION_OUTSIDE) > 0) ||
           redact_command_count(redaction, REDACTION_PERMANENT) > 0 ||
           redact_command_count(redaction, REDACTION_UNSEARCHED) > 0;
}

/* "configmap/settings -n shop", as kubectl takes it. */
static struct bytes name_of(struct redaction *redaction, const struct view *types,
    struct bytes encoded, struct arena *arena)
{
    const struct schema_kind *kind;
    struct object_key key;
    struct bytes type;

    if (object_key_decode(encoded, &key) != ERR_OK) {
        return bytes_of(NULL, 0);
    }
    kind = registry_kind_of(types, &key);
    type = kind != NULL && kind->custom == NULL
               ? bytes_of_string(kind->singular)
               : text_format(arena, "%.*s.%.*s", TEXT_OF(key.resource), TEXT_OF(key.group));
    if (!redaction_may_show(redaction, encoded)) {
        return text_format(arena, "%.*s/(name not shown)", TEXT_OF(type));
    }
    return text_format(arena, "%.*s/%.*s%s%.*s", TEXT_OF(type), TEXT_OF(key.name),
        key.namespace.size > 0 ? " -n " : "", TEXT_OF(key.namespace));
}

static struct bytes position_of(const struct redaction_copy *copy, struct arena *arena)
{
    switch (copy->place) {
    case REDACTION_VERSION:
        return copy->revision == 0 ? text_format(arena, "entry %" PRIu64, copy->index)
                                   : text_format(arena, "revision %" PRIu64 ", entry %" PRIu64,
                                         copy->revision, copy->index);
    case REDACTION_OLDEST:
        return text_format(
            arena, "revision %" PRIu64 ", older than the oldest retained entry", copy->revision);
    case REDACTION_REFUSED:
        return text_format(arena, "entry %" PRIu64 ", a refused write", copy->index);
    case REDACTION_REQUEST:
        return text_format(arena, "entry %" PRIu64 ", the details of a request", copy->index);
    case REDACTION_EARLIER:
        return text_format(arena, "entry %" PRIu64 ", an earlier redaction", copy->index);
    default:
        return copy->key.size == 0 ? text_format(arena, "entry %" PRIu64, copy->index)
                                   : bytes_of(NULL, 0);
    }
}

static void print_copy(FILE *file, struct redaction *redaction, const struct view *types,
    const struct redaction_copy *copy)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = LINE_SIZE_MAX};
    const struct bytes parts[] = {
        position_of(copy, &arena), name_of(redaction, types, copy->key, &arena), copy->fields};
    const char *separator = "  ";

    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) {
        if (parts[i].size > 0) {
            fprintf(file, "%s%.*s", separator, TEXT_OF(shown_text_make(&arena, parts[i], false)));
            separator = ": ";
        }
    }
    fprintf(file, "\n");
}

void redact_command_print_erased(struct redaction *redaction, const struct view *types)
{
    const struct redaction_copy *copies = (const void *)redaction->copies.base;
    const struct redaction_entry *entries = (const void *)redaction->entries.base;
    size_t count = 0;

    for (size_t i = 0; i < redaction->copies.size / sizeof *copies; i++) {
        if (copies[i].place < REDACTION_LIVE) {
            printf("%s", count++ == 0 ? "Copies to erase:\n" : "");
            print_copy(stdout, redaction, types, &copies[i]);
        }
    }
    if (redaction->unlisted > 0) {
        printf("  and those in %" PRIu64 " more entries\n", redaction->unlisted);
    }
    if (redaction->unlisted_stripped > 0) {
        printf("%" PRIu64 " of these entries lose the data of all their objects.\n",
            redaction->unlisted_stripped);
    }
    for (size_t i = 0; i < redaction->entries.size / sizeof *entries; i++) {
        if (entries[i].lacks_base) {
            printf("Entry %" PRIu64 " loses the data of all its objects: it builds on a purged "
                   "entry. A backup can then not restore the points from there to its next "
                   "snapshot.\n",
                entries[i].index);
        } else if (entries[i].is_stripped) {
            printf("Entry %" PRIu64 " loses the data of all its objects: it is too large to "
                   "rewrite.\n",
                entries[i].index);
        }
    }
    if (redaction->has_current) {
        printf("The current value of each named field is kept.\n");
    }
}

static void print_place(struct redaction *redaction, const struct view *types,
    enum redaction_copy_kind place, const char *heading)
{
    const struct redaction_copy *copies = (const void *)redaction->copies.base;
    size_t count = 0;

    for (size_t i = 0; i < redaction->copies.size / sizeof *copies; i++) {
        if (copies[i].place != place) {
            continue;
        }
        if (count++ == 0) {
            fprintf(stderr, "%s\n", heading);
        }
        if (count <= REMAINING_SHOWN || place == REDACTION_LIVE) {
            print_copy(stderr, redaction, types, &copies[i]);
        }
    }
    if (count > REMAINING_SHOWN && place != REDACTION_LIVE) {
        fprintf(stderr, "  and %zu more\n", count - REMAINING_SHOWN);
    }
}

void redact_command_print_remaining(struct redaction *redaction, const struct view *types)
{
    const struct redaction_copy *live = (const void *)redaction->purge.live.base;

    (void)fflush(stdout);
    for (size_t i = 0; i < redaction->purge.live.size / sizeof *live; i++) {
        if (i == 0) {
            (void)fprintf(stderr,
                "Warning: live objects still have these parts of the entry, which "
                "therefore stay. Change them and repeat the purge, or accept that "
                "with --keep-live:\n");
        }
        print_copy(stderr, redaction, types, &live[i]);
    }
    print_place(redaction, types, REDACTION_OUTSIDE,
        redaction->options.keeps_live
            ? "Warning: copies remain in these objects and their history:"
            : "Warning: copies remain here, unless they match by coincidence. To erase them too, "
              "name what leaked with --field instead, or afterwards with --value-stdin:");
    print_place(redaction, types, REDACTION_PERMANENT,
        "Warning: copies remain in these object names and entry headers, which cannot be erased:");
    print_place(redaction, types, REDACTION_UNSEARCHED,
        "Warning: these objects and entries were searched only in part, because they cannot be "
        "decrypted "
        "(see --encryption-keys) or are too large to decode:");
    print_place(redaction, types, REDACTION_LIVE, "Live objects that still have the value:");
}
