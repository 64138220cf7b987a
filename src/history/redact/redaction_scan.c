/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the copies of a redaction's values, and makes the replacements and masks that erase them.
 */
#include "history/redact/redaction_impl.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"
#include "history/replay/entries/redacted.h"
#include "log/purge.h"
#include "state/mirror.h"
#include "state/origin.h"

enum {
    REMAINS_MAX = ENTRY_BODY_MAX - (64 << 10), /* A replacement must fit into one log entry. */
    COPY_COST = 512 /* Estimated bytes for the records of one copy: its holder, mask and entry. */
};

static const uint8_t no_operations[] = {0x90}, no_origin[] = {0x80};
static const uint8_t failing_delta[] = {0x81, 0xa0, 0x91, EDIT_REMOVE}; /* Of the key "". */

/* An object that contains, or once contained, a value to redact. */
struct holder {
    /* The mask for the object's current version; `strings` is empty if there is nothing to
     * redact. */
    struct tombstone_mask mask;
    struct bytes fields;
    unsigned reported; /* Bit set of the kinds of copy already reported. */
};

/* Why the current entry needs a replacement. */
struct rewrite {
    bool is_masked;   /* An operation has a value, or a part of one. */
    bool is_restored; /* An operation has the first version of a string after the values. */
    bool lacks_base;  /* See struct redaction_entry. */
};

struct scan {
    struct redaction_pass pass;
    struct redacted redacted;
    struct map holders;    /* struct holder, by encoded key. */
    struct map entries;    /* struct redaction_entry, by index. */
    struct value_set seen; /* The mirrors already reported. */
    struct redaction_lines lines;
    struct buffer operations, replacement;
    uint64_t index, time_ms; /* The current entry; 0 while scanning the oldest state. */
    size_t size;             /* Bytes of this round's replacements and copies. */
    bool is_full;            /* The current entry belongs to a later round. */
    bool has_first;
};

static void scan_deinit(struct scan *scan)
{
    redaction_pass_deinit(&scan->pass);
    redacted_deinit(&scan->redacted);
    map_deinit(&scan->holders);
    map_deinit(&scan->entries);
    value_set_deinit(&scan->seen);
    value_set_deinit(&scan->lines.set);
    buffer_deinit(&scan->operations);
    buffer_deinit(&scan->replacement);
}

/* -- The plan ---------------------------------------------------------------------------------- */

static bool keep(struct scan *scan, struct bytes *bytes)
{
    bytes->base = bytes->size == 0 ? NULL : arena_copy(&scan->pass.redaction->arena, *bytes);
    return bytes->size == 0 || bytes->base != NULL;
}

static enum err report(struct scan *scan, struct redaction_copy copy)
{
    struct redaction *redaction = scan->pass.redaction;

    if (copy.place < REDACTION_LIVE && scan->is_full) {
        return ERR_OK;
    }
    scan->size += copy.place < REDACTION_LIVE ? COPY_COST + copy.key.size + copy.fields.size : 0;
    if (!scan->has_first && copy.place < REDACTION_LIVE) {
        scan->has_first = true;
        redaction->first_index = scan->index;
        redaction->first_ms = scan->time_ms;
    }
    copy.index = copy.index != 0 ? copy.index : scan->index;
    return keep(scan, &copy.key) && keep(scan, &copy.fields)
               ? buffer_append(&redaction->copies, &copy, sizeof copy)
               : ERR_TOO_BIG;
}

static struct holder *get_or_add_holder(struct scan *scan, struct bytes key)
{
    struct holder *holder = map_get(&scan->holders, key);

    if (holder != NULL) {
        return holder;
    }
    holder = arena_alloc(&scan->pass.redaction->arena, sizeof *holder);
    if (holder == NULL || !keep(scan, &key)) {
        return NULL;
    }
    *holder = (struct holder){.mask.key = key};
    return map_set(&scan->holders, key, holder) == ERR_OK ? holder : NULL;
}

static enum err report_once(struct scan *scan, enum redaction_copy_kind place, struct bytes key)
{
    struct holder *holder = get_or_add_holder(scan, key);

    if (holder == NULL || holder->reported >> place & 1) {
        return holder == NULL ? ERR_TOO_BIG : ERR_OK;
    }
    holder->reported |= 1u << place;
    return report(scan, (struct redaction_copy){.place = place, .key = key});
}

static struct redaction_entry *find_entry(const struct scan *scan, uint64_t index)
{
    return map_get(&scan->entries, bytes_of(&index, sizeof index));
}

static int compare_indexes(const void *a, const void *b)
{
    const uint64_t *first = a, *second = b;

    return (*first > *second) - (*first < *second);
}

static enum err add_entry(struct scan *scan, struct redaction_entry entry, bool can_wait)
{
    struct redaction *redaction = scan->pass.redaction;
    const struct buffer *sources = &redaction->sources;
    struct redaction_entry *kept;

    if (scan->is_full && can_wait) {
        redaction->unlisted++;
        redaction->unlisted_stripped += entry.is_stripped;
        return ERR_OK;
    }
    scan->size += entry.remains.size;
    entry.is_last |= can_wait && sources->size > 0 &&
                     bsearch(&entry.index, sources->base, sources->size / sizeof entry.index,
                         sizeof entry.index, compare_indexes) != NULL;
    kept = arena_alloc(&redaction->arena, sizeof *kept);
    if (kept == NULL || !keep(scan, &entry.remains)) {
        return ERR_TOO_BIG;
    }
    *kept = entry;
    return map_set(&scan->entries, bytes_of(&kept->index, sizeof kept->index), kept);
}

/* Plan to erase the whole body of the current entry, which has no readable operations. */
static enum err add_bare_entry(struct scan *scan, enum redaction_copy_kind place)
{
    const struct redaction_entry entry = {.index = scan->index,
        .remains = bytes_of(no_operations, 1),
        .has_body = true,
        .is_last = place == REDACTION_EARLIER};

    TRY(report(scan, (struct redaction_copy){.place = place}));
    return add_entry(scan, entry, true);
}

/* -- Objects ----------------------------------------------------------------------------------- */

static bool is_dependent(const struct redaction *redaction, struct bytes packed)
{
    struct string_walk walk;

    string_walk_init(&walk, packed);
    while (redaction->uids.values.count > 0 && string_walk_next(&walk)) {
        if (value_set_has(&redaction->uids, walk.text)) {
            return true;
        }
    }
    return false;
}

/* Mask a body or delta of the object `key`. The result is empty if it is not to be erased. */
static enum err mask_object(struct scan *scan, struct bytes key, const uint8_t *uid,
    struct bytes packed, struct redaction_masking *out_masking)
{
    struct redaction *redaction = scan->pass.redaction;
    struct object_key parts = {0};
    bool is_erasable;

    TRY(object_key_decode(key, &parts));
    if (is_dependent(redaction, packed)) {
        TRY(value_set_add(&redaction->dependents, key));
        TRY(redaction_add_uid(redaction, uid));
    }
    is_erasable = redaction_may_erase(redaction, key);
    *out_masking = (struct redaction_masking){
        .uid = uid, .is_outside = !is_erasable && !redaction_is_specific(redaction)};
    TRY(redaction_mask(&scan->pass, packed, out_masking));
    /* Internal objects hold encrypted keys. They are not Secret values, so do not report them as
     * unsearched. */
    if (out_masking->is_partial && !text_is(parts.group, "reckon.dev")) {
        TRY(report_once(scan, REDACTION_UNSEARCHED, key));
    }
    if (!redaction_may_show(redaction, key)) {
        TRY(report_once(scan, REDACTION_PERMANENT, key));
    }
    if (!is_erasable && out_masking->masked.size > 0) {
        *out_masking = (struct redaction_masking){0};
        TRY(report_once(scan, REDACTION_OUTSIDE, key));
    }
    return ERR_OK;
}

/* Record that from `revision` on the object is `after`, or deleted if that is NULL. */
static enum err track(struct scan *scan, struct bytes key, const struct object *after,
    uint64_t revision, struct redaction_masking *out_masking)
{
    struct redaction *redaction = scan->pass.redaction;
    struct holder *holder = map_get(&scan->holders, key);
    enum err err = ERR_OK;

    *out_masking = (struct redaction_masking){0};
    if (after != NULL) {
        err = mask_object(scan, key, object_uid(after), object_body(after), out_masking);
    }
    if (err != ERR_OK || bytes_are_equal(out_masking->strings,
                             holder != NULL ? holder->mask.strings : bytes_of(NULL, 0))) {
        return err;
    }
    if (scan->is_full && (holder == NULL || holder->mask.strings.size == 0)) {
        return ERR_OK; /* A later round finds this version. */
    }
    holder = get_or_add_holder(scan, key);
    if (holder == NULL || entry_filter_watch(&scan->pass.filter, key) != ERR_OK) {
        return ERR_TOO_BIG;
    }
    if (holder->mask.strings.size > 0) {
        struct tombstone_mask mask = holder->mask;

        mask.to = revision - 1;
        err = buffer_append(&redaction->masks, &mask, sizeof mask);
    }
    holder->mask.from = revision;
    holder->mask.strings = out_masking->strings;
    holder->fields = out_masking->fields;
    return keep(scan, &holder->mask.strings) && keep(scan, &holder->fields) ? err : ERR_TOO_BIG;
}

/* The selected values may be known only from the oldest state, which therefore gets a mask of
 * its own. */
static void split_source_mask(struct scan *scan, struct holder *holder)
{
    struct redaction *redaction = scan->pass.redaction;
    AUTO(partial_view_deinit) struct partial_view view = replay_view(scan->pass.replay);

    redaction->source_mask = holder->mask;
    redaction->source_mask.to = view_stat(view.known)->revision;
    holder->mask.from = redaction->source_mask.to + 1;
}

static enum err on_oldest(struct redaction_pass *pass, const struct object *object)
{
    struct scan *scan = (struct scan *)(void *)pass;
    struct redaction_masking masking;
    const struct redaction_options *options;

    pass->redaction->has_stubs |= redacted_is_partial(object);
    if (object_revision(object) < pass->redaction->purge.revision) {
        return ERR_OK;
    }
    TRY(track(scan, object_key_encoded(object), object, object_revision(object), &masking));
    options = &pass->redaction->options;
    if (masking.masked.size > 0 && !pass->redaction->is_backup &&
        bytes_are_equal(object_key_encoded(object), options->key)) {
        split_source_mask(scan, map_get(&scan->holders, options->key));
    }
    return masking.masked.size > 0 ? report(scan, (struct redaction_copy){.place = REDACTION_OLDEST,
                                                      .key = object_key_encoded(object),
                                                      .fields = masking.fields,
                                                      .revision = object_revision(object)})
                                   : ERR_OK;
}

/* -- Commands ---------------------------------------------------------------------------------- */

static const uint8_t *find_uid(
    const struct scan *scan, const struct operation *operation, struct bytes key)
{
    AUTO(partial_view_deinit) struct partial_view view = {0};
    const struct object *object;

    if (operation->uid != NULL || operation->payload.size == 0) {
        return operation->uid;
    }
    view = replay_view(scan->pass.replay);
    object = object_map_get(view_map(view.known), key);
    return object != NULL ? object_uid(object) : NULL; /* The replay keeps the object alive. */
}

static bool is_holding(const struct holder *holder)
{
    return holder != NULL && holder->mask.strings.size > 0;
}

static void put_whole(struct operation *operation, const struct change *change, struct bytes masked)
{
    operation->kind = OPERATION_PUT;
    operation->uid = object_uid(change->after);
    operation->payload = masked.size > 0 ? masked : object_body(change->after);
}

/* Whether the edit of a string may hold a part of a value, without a known result that shows it. */
static enum err find_part(struct scan *scan, struct bytes key, struct bytes delta,
    const struct change *change, bool *out_is_found)
{
    const struct redaction *redaction = scan->pass.redaction;

    if (!redaction_may_erase(redaction, key) ||
        (change != NULL && !redacted_is_partial(change->before) &&
            !redaction_has_lost_text(change))) {
        return ERR_OK;
    }
    /* The versions from which the values were selected may be erased already. */
    *out_is_found = redaction_has_lost_text(change) && bytes_are_equal(key, redaction->options.key);
    return *out_is_found ? ERR_OK
                         : redaction_lines_find(&scan->lines, redaction, delta, out_is_found);
}

/* Whether some string may have lost its last value. Its later versions build on this one. */
static bool may_be_cleared(const struct holder *before, const struct redaction_masking *after)
{
    return is_holding(before) && (!bytes_are_equal(before->fields, after->fields) ||
                                     tombstone_measure(after->strings).count <
                                         tombstone_measure(before->mask.strings).count);
}

/* A purge spares earlier entries, and later ones once the object has lost the values. */
static bool is_spared(const struct scan *scan, const struct holder *holder)
{
    const uint64_t purged = scan->pass.redaction->options.purged_index;

    return purged != 0 && scan->index != purged &&
           (scan->index < purged ||
               (scan->index == replay_index(scan->pass.replay) && !is_holding(holder)));
}

/* Mask the operation's payload. `change` is its effect; NULL: it had none, or none is known. */
static enum err mask_operation(struct scan *scan, struct operation *operation,
    const struct change *change, struct rewrite *rewrite)
{
    struct redaction *redaction = scan->pass.redaction;
    const bool is_text_edit = redaction_edits_text(operation);
    const bool is_replayed = scan->index == replay_index(scan->pass.replay);
    const bool is_stub =
        change != NULL && change->after != NULL && redacted_is_partial(change->after);
    struct redaction_masking payload, after = {0};
    struct object_key_bytes encoded;
    const struct holder *holder;
    struct holder before;
    struct bytes key;
    bool has_part = false, is_restored, needs_put, may_be_edited;

    TRY(object_key_encode(&operation->key, &encoded));
    key = object_key_bytes_of(&encoded);
    holder = map_get(&scan->holders, key);
    before = holder != NULL ? *holder : (struct holder){0};
    redaction->has_stubs |=
        redaction_is_purged(operation) || (is_text_edit && redaction_has_lost_text(change));
    if (is_spared(scan, holder)) {
        return ERR_OK;
    }
    TRY(mask_object(scan, key, find_uid(scan, operation, key), operation->payload, &payload));
    if (change != NULL && (payload.masked.size > 0 || is_text_edit || is_holding(&before))) {
        TRY(track(scan, key, change->after, change->revision, &after));
    }
    if (is_text_edit) {
        TRY(find_part(scan, key, operation->payload, change, &has_part));
        has_part |= after.masked.size > 0;
    }
    is_restored = change != NULL && is_text_edit && !is_stub && may_be_cleared(&before, &after);
    rewrite->is_restored |= is_restored;
    if (payload.masked.size == 0 && !has_part) {
        if (is_restored) {
            put_whole(operation, change, bytes_of(NULL, 0));
        }
        return ERR_OK;
    }
    rewrite->is_masked = true;
    needs_put = payload.has_key || is_text_edit; /* A masked delta would fail. */
    may_be_edited = tombstone_measure(payload.strings).size_max >= DELTA_SEQUENCE_SIZE_MIN / 4;
    if (change != NULL ? is_stub && (needs_put || may_be_edited) : is_text_edit && !is_replayed) {
        rewrite->lacks_base = true; /* A backup would apply a put of the stub to the real object. */
    } else if (change != NULL && needs_put) {
        put_whole(operation, change, after.masked);
    } else {
        operation->payload =
            has_part ? bytes_of(failing_delta, sizeof failing_delta) : payload.masked;
    }
    return report(
        scan, (struct redaction_copy){
                  .place = change == NULL && is_replayed ? REDACTION_REFUSED : REDACTION_VERSION,
                  .key = key,
                  .fields = after.fields,
                  .revision = change != NULL ? change->revision : 0});
}

static enum err make_replacement(
    struct scan *scan, struct bytes guards, struct bytes origin, struct buffer *out)
{
    const struct operation *operations = (const void *)scan->operations.base;
    struct buffer *body = &scan->replacement;

    buffer_clear(body);
    TRY(command_encode(operations, (uint32_t)(scan->operations.size / sizeof *operations), body));
    TRY(buffer_append(body, guards.base, guards.size));
    TRY(buffer_append(body, origin.base, origin.size));
    return command_body_make_replacement(buffer_bytes(body), out);
}

static enum err replace_command(struct scan *scan, const struct command_body *body,
    struct bytes guards, struct bytes origin, struct redaction_entry entry, bool can_wait)
{
    AUTO(buffer_deinit) struct buffer remains = {.size_max = COMMAND_WHOLE_MAX};

    entry.is_stripped = entry.lacks_base ||
                        make_replacement(scan, guards, origin, &remains) != ERR_OK ||
                        remains.size > REMAINS_MAX;
    if (entry.is_stripped) {
        buffer_clear(&remains);
        TRY(command_body_strip(body, &remains));
    }
    entry.remains = buffer_bytes(&remains);
    return add_entry(scan, entry, can_wait);
}

/* Whether all of entry `index` is to be erased. A backup gets that replacement from the log. */
static bool is_purged_whole(const struct scan *scan, uint64_t index)
{
    return index == scan->pass.redaction->options.purged_index && !scan->pass.redaction->is_backup;
}

static bool has_erasable(const struct scan *scan)
{
    const struct operation *operations = (const void *)scan->operations.base;
    bool is_erasable = redaction_is_specific(scan->pass.redaction);

    for (size_t i = 0; !is_erasable && i < scan->operations.size / sizeof *operations; i++) {
        struct object_key_bytes key;

        is_erasable = object_key_encode(&operations[i].key, &key) == ERR_OK &&
                      redaction_may_erase(scan->pass.redaction, object_key_bytes_of(&key));
    }
    return is_erasable;
}

/* ERR_MALFORMED, ERR_TOO_DEEP: the body is unreadable. */
static enum err scan_command(struct scan *scan, const struct command_body *body,
    const struct change_list *changes, struct redaction_entry entry)
{
    struct redaction_masking origin = {.text_max = ORIGIN_TEXT_MAX};
    struct command_reader reader;
    struct operation operation;
    struct rewrite rewrite = {0};

    buffer_clear(&scan->operations);
    command_body_read(body, &reader);
    for (uint32_t i = 0; command_reader_next(&reader, &operation); i++) {
        TRY(mask_operation(
            scan, &operation, i < changes->count ? &changes->items[i] : NULL, &rewrite));
        TRY(buffer_append(&scan->operations, &operation, sizeof operation));
    }
    if (command_reader_end(&reader) != ERR_OK) {
        return ERR_MALFORMED;
    }
    if (is_purged_whole(scan, entry.index)) {
        TRY(redaction_purge_origin(&scan->pass, reader.origin, &origin.masked));
        if (!entry.has_body &&
            (reader.is_stripped || bytes_are_equal(origin.masked, reader.origin))) {
            origin.masked.size = 0;
        }
    } else if (!redaction_is_purge(scan->pass.redaction) && has_erasable(scan)) {
        TRY(redaction_mask(&scan->pass, reader.origin, &origin));
    }
    if (origin.masked.size > 0) {
        reader.origin = origin.masked;
        TRY(report(
            scan, (struct redaction_copy){.place = REDACTION_REQUEST, .index = entry.index}));
    }
    if (!rewrite.is_masked && !rewrite.is_restored && origin.masked.size == 0) {
        return ERR_OK;
    }
    entry.is_first = rewrite.is_restored;
    entry.lacks_base = rewrite.lacks_base;
    return replace_command(scan, body, reader.guards,
        reader.origin.size > 0 ? reader.origin : bytes_of(no_origin, 1), entry,
        !rewrite.is_restored);
}

/* Whether the entry's effect matters, or a payload cannot be decrypted with the state so far. */
static bool needs_state(struct scan *scan, const struct command_body *body)
{
    struct command_reader reader;
    struct operation operation;

    command_body_read(body, &reader);
    while (command_reader_next(&reader, &operation)) {
        struct redaction_masking masking = {0};
        struct object_key_bytes encoded;
        const struct holder *holder;
        struct bytes key;

        if (object_key_encode(&operation.key, &encoded) != ERR_OK) {
            return true;
        }
        key = object_key_bytes_of(&encoded);
        holder = map_get(&scan->holders, key);
        masking.uid = find_uid(scan, &operation, key);
        if (is_holding(holder) || redaction_edits_text(&operation) ||
            redaction_mask(&scan->pass, operation.payload, &masking) != ERR_OK ||
            masking.is_partial ||
            (masking.masked.size > 0 && redaction_may_erase(scan->pass.redaction, key))) {
            return true;
        }
    }
    return false;
}

static enum err scan_operations(struct scan *scan, const struct archive_entry *entry, uint32_t kind)
{
    AUTO(command_body_deinit) struct command_body body = {0};
    struct redaction *redaction = scan->pass.redaction;
    enum err err = redacted_open(&scan->redacted, redaction->options.log, entry, kind, &body);

    if (err == ERR_OK && replay_index(scan->pass.replay) < entry->index &&
        needs_state(scan, &body)) {
        arena_reset(&scan->pass.scratch);
        TRY(redaction_pass_catch_up(&scan->pass));
    }
    if (err == ERR_OK) {
        err = scan_command(scan, &body, &scan->pass.changes,
            (struct redaction_entry){.index = entry->index, .has_body = !entry->is_purged});
    }
    if (err != ERR_MALFORMED && err != ERR_TOO_DEEP) {
        return err;
    }
    return redaction_may_show(redaction, body.bytes) &&
                   (entry->is_purged || !is_purged_whole(scan, entry->index))
               ? ERR_OK
               : add_bare_entry(scan, REDACTION_REFUSED);
}

/* -- Other entries ----------------------------------------------------------------------------- */

/* Scan the replacement body of an entry that this server has dropped, because other servers may
 * still retain the entry. */
static enum err scan_dropped(struct scan *scan, uint64_t index, struct bytes remains)
{
    AUTO(command_body_deinit) struct command_body body = {0};
    enum err err;

    TRY(redaction_pass_catch_up(&scan->pass));
    command_body_open_stripped(&body, remains);
    err = scan_command(
        scan, &body, &(struct change_list){0}, (struct redaction_entry){.index = index});
    return err == ERR_MALFORMED || err == ERR_TOO_DEEP ? ERR_OK : err;
}

/*
 * Whether the current entry must be erased because of the `remains` that it records for entry
 * `index`. Only an interrupted redaction leaves a superseded replacement, which has its value.
 */
static enum err scan_remains(struct scan *scan, uint64_t index, struct bytes remains,
    bool *out_is_superseded, bool *has_value)
{
    bool is_replacement = command_body_is_replacement(remains);
    struct redaction_entry *entry;
    enum err err = redacted_is_superseded(
        &scan->redacted, scan->pass.redaction->options.log, index, scan->index, out_is_superseded);

    if (err == ERR_OK && is_replacement && !*out_is_superseded && index < scan->pass.first) {
        err = scan_dropped(scan, index, remains);
    }
    entry = find_entry(scan, index);
    if (entry != NULL) {
        entry->is_pending = entry->has_body;
    }
    *has_value |= is_replacement && (entry != NULL || *out_is_superseded);
    return err;
}

/* If the replacement bodies of an earlier redaction contain a value, erase that entry too, and
 * carry everything that it recorded over to this redaction. */
static enum err scan_purge(struct scan *scan, struct bytes body, bool has_taken)
{
    struct purge purge;
    bool has_value = false, is_superseded[PURGE_MAX] = {0};

    if (purge_decode(body, has_taken, &purge) != ERR_OK ||
        purge.indices[purge.count - 1] >= scan->index) {
        return ERR_OK; /* The servers rejected this purge. */
    }
    for (uint32_t i = 0; i < purge.count; i++) {
        TRY(scan_remains(scan, purge.indices[i], purge.taken[i], &is_superseded[i], &has_value));
    }
    for (uint32_t i = 0; has_value && i < purge.count; i++) {
        if (!is_superseded[i] && find_entry(scan, purge.indices[i]) == NULL) {
            TRY(add_entry(scan,
                (struct redaction_entry){.index = purge.indices[i], .remains = purge.taken[i]},
                true));
        }
    }
    return has_value ? add_bare_entry(scan, REDACTION_EARLIER) : ERR_OK;
}

/* Move `out_reader` to the member `key` of an access record; false: it has none. */
static bool find_member(struct bytes access, const char *key, struct pack_reader *out_reader)
{
    pack_reader_init(out_reader, access);
    pack_read_skip(out_reader);
    return pack_enter(out_reader, key);
}

/* Whether the request got an error, and so no data. */
static bool has_failed(struct bytes access)
{
    struct pack_reader reader;

    return find_member(access, "refused", &reader) ||
           (find_member(access, "code", &reader) && pack_read_uint(&reader, UINT32_MAX) >= 400);
}

static bool is_fork(struct bytes access)
{
    struct pack_reader reader;

    return find_member(access, "path", &reader) &&
           text_begins(pack_read_str(&reader, access.size), "/record/fork");
}

static enum err scan_access(
    struct scan *scan, const struct actor *actor, const uint8_t *salt, struct bytes body)
{
    struct redaction_masking masking = {
        .uid = salt, .is_outside = !redaction_is_specific(scan->pass.redaction)};
    struct bytes who = text_format(
        &scan->pass.scratch, "%.*s from %.*s", TEXT_OF(actor->user), TEXT_OF(actor->source));

    TRY(redaction_mask(&scan->pass, body, &masking));
    if (masking.is_partial && !masking.is_outside &&
        scan->index > replay_index(scan->pass.replay)) {
        /* The key of a session's arguments is in the state of its time. */
        TRY(redaction_pass_catch_up(&scan->pass));
        masking.is_partial = false;
        TRY(redaction_mask(&scan->pass, body, &masking));
    }
    if (masking.is_partial && !masking.is_outside && masking.masked.size == 0) {
        TRY(report(scan, (struct redaction_copy){.place = REDACTION_UNSEARCHED}));
    }
    if (masking.masked.size > 0) {
        TRY(masking.is_outside ? report(scan, (struct redaction_copy){.place = REDACTION_OUTSIDE})
                               : add_bare_entry(scan, REDACTION_REQUEST));
    }
    if (has_failed(body)) {
        return ERR_OK;
    }
    if (scan->has_first && is_fork(body)) {
        TRY(report(scan, (struct redaction_copy){.place = REDACTION_FORK, .fields = who}));
    }
    if (!text_begins(actor->agent, "reckon-mirror/") || value_set_has(&scan->seen, who)) {
        return ERR_OK;
    }
    TRY(value_set_add(&scan->seen, who));
    return report(scan, (struct redaction_copy){.place = REDACTION_MIRROR, .fields = who});
}

static enum err on_entry(struct redaction_pass *pass, const struct archive_entry *entry)
{
    struct scan *scan = (struct scan *)(void *)pass;
    const size_t round_size = pass->redaction->options.round_size;
    struct bytes body = entry->entry.body;
    struct entry_header header;

    if (entry->entry.type != ENTRY_COMMAND) {
        return ERR_OK;
    }
    if (entry_header_decode(entry->entry.header, &header) != ERR_OK) {
        return ERR_CORRUPT;
    }
    scan->index = entry->index;
    scan->time_ms = header.time_ms;
    scan->is_full = round_size > 0 && scan->size >= round_size && scan->entries.count > 0;
    if (!redaction_may_show(pass->redaction, entry->entry.header)) {
        TRY(report(scan, (struct redaction_copy){.place = REDACTION_PERMANENT}));
    }
    if (entry->operations > 0 && command_body_is(header.kind)) {
        return scan_operations(scan, entry, header.kind);
    }
    if (body.size < ENTRY_SALT_SIZE) {
        return ERR_OK;
    }
    if (is_purged_whole(scan, entry->index)) {
        return add_bare_entry(scan, REDACTION_REQUEST);
    }
    body = bytes_of(body.base + ENTRY_SALT_SIZE, body.size - ENTRY_SALT_SIZE);
    if (header.kind == COMMAND_PURGE || header.kind == COMMAND_REDACTION) {
        return scan_purge(scan, body, header.kind == COMMAND_REDACTION);
    }
    return header.kind == COMMAND_ACCESS
               ? scan_access(scan, &header.actor, entry->entry.body.base, body)
               : ERR_OK;
}

/* -- Live objects ------------------------------------------------------------------------------ */

static enum err scan_live(struct scan *scan, const struct object *live)
{
    struct redaction_masking masking;

    arena_reset(&scan->pass.scratch);
    return track(scan, object_key_encoded(live), live, object_revision(live), &masking);
}

/* An earlier redaction left only a stub in the replayed state, so read the live object instead. */
static enum err scan_stub(struct scan *scan, struct bytes key)
{
    const struct redaction_options *options = &scan->pass.redaction->options;
    AUTO(object_release) struct object *live = NULL;

    TRY(options->read_live(options->data, key, &live));
    return live != NULL ? scan_live(scan, live) : ERR_OK;
}

static enum err report_live(struct scan *scan)
{
    AUTO(partial_view_deinit) struct partial_view view = replay_view(scan->pass.replay);
    struct object_map_cursor cursor;
    const struct object *object;

    scan->is_full = false;
    scan->index = scan->pass.index;
    scan->pass.redaction->is_mirror = view_is_mirror(view.known);
    object_map_seek(&cursor, view_map(view.known), bytes_of(NULL, 0));
    while ((object = object_map_next(&cursor)) != NULL) {
        struct bytes key = object_key_encoded(object);
        const struct holder *holder;

        /* Objects of later rounds were not tracked, nor values whose entry was purged. */
        TRY(redacted_is_partial(object) ? scan_stub(scan, key) : scan_live(scan, object));
        holder = map_get(&scan->holders, key);
        if (is_holding(holder)) {
            TRY(report(scan, (struct redaction_copy){
                                 .place = REDACTION_LIVE, .key = key, .fields = holder->fields}));
        }
    }
    return ERR_OK;
}

/* End the masks of the objects that have a value in the last state. */
static enum err mask_last_state(struct scan *scan)
{
    AUTO(partial_view_deinit) struct partial_view view = replay_view(scan->pass.replay);
    uint32_t cursor = 0;
    struct bytes key;
    void *holder;

    while (map_next(&scan->holders, &cursor, &key, &holder)) {
        struct tombstone_mask mask = ((struct holder *)holder)->mask;

        mask.to = view_stat(view.known)->revision;
        if (mask.strings.size > 0) {
            TRY(buffer_append(&scan->pass.redaction->masks, &mask, sizeof mask));
        }
    }
    return ERR_OK;
}

enum err redaction_scan(struct redaction *redaction)
{
    static const uint8_t seed[SIPHASH_KEY_SIZE];
    AUTO(scan_deinit)
    struct scan scan = {
        .pass = {.redaction = redaction, .on_oldest = on_oldest, .on_entry = on_entry},
        .operations.size_max = COMMAND_OPERATIONS_MAX * sizeof(struct operation),
        .replacement.size_max = COMMAND_WHOLE_MAX};
    uint32_t cursor = 0;
    struct bytes key;
    void *entry;

    map_init(&scan.holders, seed, MAP_COUNT_MAX);
    map_init(&scan.entries, seed, MAP_COUNT_MAX);
    value_set_init(&scan.seen, REDACTION_SIZE_MAX);
    TRY(redaction_pass_run(&scan.pass));
    TRY(redaction_pass_catch_up(&scan.pass));
    TRY(redaction->is_backup ? mask_last_state(&scan) : report_live(&scan));
    while (map_next(&scan.entries, &cursor, &key, &entry)) {
        TRY(buffer_append(&redaction->entries, entry, sizeof(struct redaction_entry)));
    }
    return ERR_OK;
}
