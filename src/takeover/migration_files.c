/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The files and the progress record of a migration.
 */
#include "takeover/migration.h"

#include "base/auto.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "base/try.h"
#include "server/data_dir.h"

const char *migration_format(struct migration *migration, const char *format, ...)
{
    struct bytes text;
    va_list arguments;
    enum err err;

    va_start(arguments, format);
    err = text_vformat(&migration->arena, &text, format, arguments);
    va_end(arguments);
    CHECK(err == ERR_OK); /* Only short names and paths are formatted here. */
    return (const char *)text.base;
}

void migration_print(struct migration *migration, const char *format, ...)
{
    struct bytes line;
    va_list arguments;
    enum err err;

    va_start(arguments, format);
    err = text_vformat(&migration->arena, &line, format, arguments);
    va_end(arguments);
    migration->ops->print(err == ERR_OK ? line : bytes_of_string(err_text(err)));
}

const char *migration_path(struct migration *migration, const char *name)
{
    return migration_format(migration, "%s/%s", migration->dir, name);
}

enum err migration_read(struct migration *migration, const char *path, struct bytes *out_text)
{
    AUTO(pki_secret_deinit) struct buffer text = {.size_max = DOC_SIZE_MAX};

    TRY(data_dir_read_path(migration->env, path, &text, &migration->error));
    *out_text = bytes_of(arena_copy(&migration->arena, buffer_bytes(&text)), text.size);
    return out_text->base != NULL ? ERR_OK : ERR_NO_MEMORY;
}

enum err migration_read_json(struct migration *migration, const char *name, struct doc *out_doc)
{
    const char *path = migration_path(migration, name);
    struct bytes text;
    enum err err;

    TRY(migration_read(migration, path, &text));
    err = doc_json_decode(text, &migration->arena, out_doc, &migration->error);
    error_prefix(&migration->error, "%s", path);
    return err;
}

enum err migration_write_json(struct migration *migration, const char *name, const struct doc *doc)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = DOC_SIZE_MAX};

    TRY(doc_json_encode(doc, DOC_JSON_NARROW, &text));
    return data_dir_write_path(
        migration->env, migration_path(migration, name), buffer_bytes(&text), &migration->error);
}

enum err migration_copy_file(struct migration *migration, const char *from, const char *to)
{
    struct bytes text;

    TRY(migration_read(migration, from, &text));
    return data_dir_write_path(migration->env, to, text, &migration->error);
}

const char *migration_get(struct migration *migration, const char *key)
{
    struct bytes text = tree_text(&migration->progress, key);

    return text.size > 0 ? migration_format(migration, "%.*s", TEXT_OF(text)) : "";
}

bool migration_is(struct migration *migration, const char *key, const char *value)
{
    return text_is(tree_text(&migration->progress, key), value);
}

void migration_set(struct migration *migration, const char *key, const char *value)
{
    tree_set(&migration->findings.tree, &migration->progress, key,
        doc_text(migration_format(migration, "%s", value)));
}

enum err migration_save(struct migration *migration, const char *key, const char *value)
{
    migration_set(migration, "format", "1");
    migration_set(migration, key, value);
    TRY(migration->findings.tree.err);
    return migration_write_json(migration, "progress.json", &migration->progress);
}

enum err migration_report(struct migration *migration, enum finding first)
{
    bool is_blocked = migration->findings.lines[FINDING_BLOCKER].count > 0;
    bool has_losses = migration->findings.lines[FINDING_LOSS].count > 0;

    findings_flush(&migration->findings, first, migration->ops->print);
    if (is_blocked) {
        return error_set(&migration->error, ERR_REFUSED, "resolve the blockers, and try again");
    }
    if (has_losses && !migration->options->accepts_losses && !migration->options->is_check) {
        return error_set(
            &migration->error, ERR_REFUSED, "to proceed without the listed items, add --yes");
    }
    return migration->findings.tree.err;
}
