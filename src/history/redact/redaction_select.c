/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Selects the values of a redaction from the versions of one object.
 */
#include "history/redact/redaction_impl.h"

#include "base/auto.h"
#include "base/base64.h"
#include "base/text.h"
#include "base/text_match.h"
#include "base/try.h"
#include "base/uuid.h"
#include "history/replay/entries/redacted.h"
#include "state/registry/type_registry.h"

struct selection {
    struct redaction_pass pass;
    struct object_key key;
    struct value_set past, current;
    struct buffer path, decoded;
    uint64_t fields_found; /* A bit for each of the options' fields. */
    bool has_version;
    bool has_placeholder; /* A selected field has been redacted before. */
    bool has_lost_text;   /* A version has a placeholder, because it edits an erased string. */
};

static void selection_deinit(struct selection *selection)
{
    redaction_pass_deinit(&selection->pass);
    value_set_deinit(&selection->past);
    value_set_deinit(&selection->current);
    buffer_deinit(&selection->path);
    buffer_deinit(&selection->decoded);
}

static bool drop_suffix(struct bytes *text, struct bytes suffix)
{
    bool has_suffix =
        text->size >= suffix.size &&
        bytes_are_equal(bytes_of(text->base + text->size - suffix.size, suffix.size), suffix);

    text->size -= has_suffix ? suffix.size : 0;
    return has_suffix;
}

/* `field` may be a path suffix, a map key, or the name of a name/value item such as an env
 * variable. */
static bool is_field(struct bytes path, struct bytes field)
{
    struct bytes rest = path;

    if (drop_suffix(&rest, field) && (rest.size == 0 || rest.base[rest.size - 1] == '.')) {
        return true;
    }
    return (drop_suffix(&path, bytes_of_string("].value")) ||
               drop_suffix(&path, bytes_of_string("]"))) &&
           drop_suffix(&path, field) && drop_suffix(&path, bytes_of_string("["));
}

static bool is_named(struct selection *selection, struct bytes path)
{
    struct bytes rest = selection->pass.redaction->options.fields, field;
    uint64_t found = 0;

    for (int i = 0; i < REDACTION_FIELDS_MAX && text_next(&rest, ',', &field); i++) {
        found |= (uint64_t)is_field(path, field) << i;
    }
    selection->fields_found |= found;
    return found != 0;
}

static bool is_below(struct bytes path, const char *parent)
{
    size_t size = strlen(parent);

    return text_begins(path, parent) && path.size > size &&
           (path.base[size] == '.' || path.base[size] == '[');
}

bool redaction_is_from_schema(const struct object_key *key, const struct string_walk *walk)
{
    const struct schema_kind *kind = registry_kind_of(NULL, key);
    const struct schema_struct *object = kind != NULL ? kind->object : NULL;
    const struct schema_field *field = NULL;

    for (int i = 0; i < walk->depth; i++) {
        if (walk->frames[i].is_map) {
            field = schema_field_find(object, walk->frames[i].key);
            object = field != NULL && field->shape != SCHEMA_MAP ? field->object : NULL;
        }
    }
    return field != NULL &&
           (field->values != NULL ||
               schema_list_has((const char *[]){"apiGroup", "apiVersion", "kind", NULL},
                   bytes_of_string(field->name)) ||
               (field->fallback != NULL && field->fallback->type == DOC_STRING &&
                   bytes_are_equal(doc_bytes(field->fallback), walk->text)));
}

/* Whether the path holds user data, as opposed to names, the status and most metadata. */
static bool is_user_data(struct bytes path)
{
    if (is_below(path, "metadata")) {
        return is_below(path, "metadata.labels") ||
               (is_below(path, "metadata.annotations") &&
                   !text_begins(path, "metadata.annotations[deployment.kubernetes.io/") &&
                   !text_begins(path, "metadata.annotations[deprecated.daemonset."));
    }
    return !(is_below(path, "status") || text_is(path, "kind") || text_is(path, "apiVersion") ||
             drop_suffix(&path, bytes_of_string("].name")));
}

/* A value that was read from a file also counts without its line ending. */
static enum err add_value(struct selection *selection, struct value_set *set, struct bytes text)
{
    struct bytes path = buffer_bytes(&selection->path);
    bool is_secret = selection->key.group.size == 0 && text_is(selection->key.resource, "secrets");

    buffer_clear(&selection->decoded);
    if (text_is(text, REDACTED_VALUE)) {
        selection->has_placeholder = true;
        return ERR_OK;
    }
    if (is_below(path, is_secret ? "data" : "binaryData") &&
        base64_decode(text, &selection->decoded) == ERR_OK) {
        text = buffer_bytes(&selection->decoded);
    }
    TRY(value_set_add(set, text));
    if (!drop_suffix(&text, bytes_of_string("\n"))) {
        return ERR_OK;
    }
    (void)drop_suffix(&text, bytes_of_string("\r"));
    return value_set_add(set, text);
}

static enum err add_values(
    struct selection *selection, const struct object *object, struct value_set *set)
{
    bool has_fields = selection->pass.redaction->options.fields.size > 0;
    struct string_walk walk;

    string_walk_init(&walk, object_body(object));
    while (string_walk_next(&walk)) {
        struct bytes path, text;

        buffer_clear(&selection->path);
        if (!walk.is_key) {
            TRY(string_walk_path(&walk, &selection->path));
        }
        path = buffer_bytes(&selection->path);
        if (!walk.is_key &&
            (has_fields ? is_named(selection, path)
                        : set == &selection->current ||
                              (is_user_data(path) &&
                                  !redaction_is_from_schema(&selection->key, &walk)))) {
            /* If it cannot be decrypted, search for the ciphertext, which is the same in all
             * versions. */
            (void)redaction_pass_open(&selection->pass, &walk, object_uid(object), &text);
            TRY(add_value(selection, set, text));
        }
    }
    return pack_reader_result(&walk.reader);
}

enum err redaction_add_uid(struct redaction *redaction, const uint8_t *uid)
{
    char text[UUID_TEXT_SIZE + 1];

    if (uid == NULL || redaction_is_specific(redaction)) {
        return ERR_OK;
    }
    uuid_write(uid, text);
    return value_set_add(&redaction->uids, bytes_of_string(text));
}

static enum err on_version(struct redaction_pass *pass, const struct object *object)
{
    struct selection *selection = (struct selection *)(void *)pass;
    struct redaction *redaction = pass->redaction;
    const struct redaction_options *options = &redaction->options;

    if (object == NULL || !bytes_are_equal(object_key_encoded(object), options->key) ||
        (options->to != 0 && object_revision(object) > options->to)) {
        return ERR_OK;
    }
    if (redaction->partial_version == NULL && !redaction->is_backup &&
        redacted_is_partial(object)) {
        redaction->partial_version = redacted_copy(object, bytes_of(NULL, 0));
    }
    if (redacted_is_bare(object)) {
        return ERR_OK;
    }
    selection->has_version = true;
    TRY(redaction_add_uid(redaction, object_uid(object)));
    return add_values(selection, object, &selection->past);
}

/* `out_text_edit` gets the position of the operation if it edits a string. */
static bool may_change(const struct archive_entry *entry, struct bytes key, uint32_t *out_text_edit)
{
    AUTO(command_body_deinit) struct command_body body = {0};
    struct object_key_bytes encoded;
    struct command_reader reader;
    struct operation operation;

    if (entry->operations == 0 || entry->is_purged) {
        return entry->operations > 0;
    }
    command_body_open_entry(&body, entry_header_kind(entry->entry.header), entry);
    command_body_read(&body, &reader);
    for (uint32_t i = 0; command_reader_next(&reader, &operation); i++) {
        if (object_key_encode(&operation.key, &encoded) == ERR_OK &&
            bytes_are_equal(object_key_bytes_of(&encoded), key)) {
            *out_text_edit = redaction_edits_text(&operation) ? i : *out_text_edit;
            return true;
        }
    }
    return false;
}

static enum err on_entry(struct redaction_pass *pass, const struct archive_entry *entry)
{
    struct selection *selection = (struct selection *)(void *)pass;
    const uint32_t before = selection->past.values.count;
    uint32_t text_edit = UINT32_MAX;

    if (may_change(entry, pass->redaction->options.key, &text_edit)) {
        TRY(redaction_pass_catch_up(pass));
    }
    for (uint32_t i = 0; i < pass->changes.count; i++) {
        const struct change *change = &pass->changes.items[i];

        selection->has_lost_text |= i == text_edit && redaction_has_lost_text(change);
        TRY(on_version(pass, change->after));
    }
    if (selection->past.values.count > before) {
        TRY(buffer_append(&pass->redaction->sources, &entry->index, sizeof entry->index));
    }
    return ERR_OK;
}

static enum err check_fields(const struct selection *selection, struct error *error)
{
    struct bytes rest = selection->pass.redaction->options.fields, field;

    for (int i = 0; rest.size > 0 && text_next(&rest, ',', &field); i++) {
        if (i == REDACTION_FIELDS_MAX) {
            return error_set(
                error, ERR_INVALID, "at most %d fields can be named", REDACTION_FIELDS_MAX);
        }
        if (!(selection->fields_found >> i & 1)) {
            return error_set(error, ERR_NOT_FOUND,
                "no retained version of the object has a string in the field %.*s", TEXT_OF(field));
        }
    }
    return ERR_OK;
}

static bool is_in_name(const struct selection *selection, struct bytes value)
{
    struct bytes name = selection->key.name;

    return bytes_are_equal(value, selection->key.namespace) ||
           memmem(name.base, name.size, value.base, value.size) != NULL;
}

static enum err take_past(struct selection *selection, bool skips_current)
{
    struct redaction *redaction = selection->pass.redaction;
    uint32_t cursor = 0;
    struct bytes value;
    void *unused;

    while (map_next(&selection->past.values, &cursor, &value, &unused)) {
        if (!(skips_current && value_set_has(&selection->current, value)) &&
            (redaction_is_specific(redaction) || !is_in_name(selection, value))) {
            TRY(value_set_add(&redaction->values, value));
        }
    }
    return ERR_OK;
}

static enum err choose(struct selection *selection, struct error *error)
{
    struct redaction *redaction = selection->pass.redaction;
    bool has_fields = redaction->options.fields.size > 0;
    bool skips_current = !has_fields || redaction->options.to == 0;
    enum err err = take_past(selection, skips_current);

    redaction->has_current = has_fields && skips_current && redaction->values.values.count > 0 &&
                             selection->current.values.count > 0;
    TRY(err);
    if (selection->has_lost_text) { /* The scan erases the edits of those. */
        return ERR_OK;
    }
    if (selection->has_placeholder && redaction->values.values.count == 0 &&
        !redaction->is_backup) {
        redaction->was_erased = true;
        return error_set(error, ERR_NOT_FOUND,
            "the past values were erased already; the current ones are not searched for");
    }
    if (has_fields && redaction->values.values.count == 0 && !redaction->is_backup) {
        /* The fields have no former values, so select the current ones. The plan will report them
         * as still live. */
        TRY(take_past(selection, false));
    }
    return redaction->values.values.count == 0
               ? error_set(error, ERR_NOT_FOUND,
                     "the log has no value that the object no longer has: change the object first")
               : ERR_OK;
}

/* ERR_STALE: repeat it with `is_exhaustive`, because an interrupted redaction may have erased the
 * string only from a snapshot so far. */
static enum err select_once(struct redaction *redaction, struct error *error)
{
    const struct redaction_options *options = &redaction->options;
    AUTO(object_release) struct object *live = NULL;
    AUTO(selection_deinit)
    struct selection selection = {
        .pass = {.redaction = redaction, .on_oldest = on_version, .on_entry = on_entry},
        .path.size_max = REDACTION_SIZE_MAX,
        .decoded.size_max = REDACTION_SIZE_MAX};
    enum err err = object_key_decode(options->key, &selection.key);

    value_set_init(&selection.past, REDACTION_SIZE_MAX);
    value_set_init(&selection.current, REDACTION_SIZE_MAX);
    TRY(err);
    TRY(redaction_pass_run(&selection.pass));
    if (selection.has_lost_text && !options->is_exhaustive) {
        return ERR_STALE;
    }
    if (!selection.has_version) {
        return error_set(error, ERR_NOT_FOUND, "the log has no version of the object%s",
            options->to != 0 ? " up to that revision" : "");
    }
    TRY(check_fields(&selection, error));
    TRY(options->read_live(options->data, options->key, &live));
    if (live != NULL) {
        TRY(add_values(&selection, live, &selection.current));
    }
    TRY(redaction_lines_add(&redaction->current_lines, &selection.current, NULL));
    return choose(&selection, error);
}

enum err redaction_select(struct redaction *redaction, struct error *error)
{
    enum err err = select_once(redaction, error);

    if (err != ERR_STALE) {
        return err;
    }
    redaction->options.is_exhaustive = true;
    buffer_clear(&redaction->sources);
    return select_once(redaction, error);
}
