/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/syntax/settings.h"

#include "base/auto.h"
#include "base/doc_yaml.h"
#include "base/env_posix.h"
#include "base/text.h"
#include "base/try.h"
#include "server/data_dir.h"

/* Convert a YAML value to its command-line form. Null gives a NULL `out_text->base`. */
static enum err write_value(
    const struct doc *value, bool is_inside, struct arena *arena, struct bytes *out_text)
{
    enum err err = ERR_OK;

    switch (value->type) {
    case DOC_NULL:
        *out_text = bytes_of(NULL, 0);
        return ERR_OK;
    case DOC_BOOL:
        *out_text = text_format(arena, "%s", value->boolean ? "true" : "false");
        break;
    case DOC_INT:
        *out_text = text_format(arena, "%lld", (long long)value->integer);
        break;
    case DOC_STRING:
        *out_text = text_format(arena, "%.*s", TEXT_OF(doc_bytes(value)));
        break;
    case DOC_ARRAY:
        *out_text = text_format(arena, "%s", "");
        for (uint32_t i = 0; i < value->count && err == ERR_OK && !is_inside; i++) {
            struct bytes item = {0};
            err = write_value(&value->elements[i], true, arena, &item);
            *out_text = text_format(
                arena, "%.*s%s%.*s", TEXT_OF(*out_text), i > 0 ? "," : "", TEXT_OF(item));
        }
        if (is_inside) {
            return ERR_INVALID;
        }
        TRY(err);
        break;
    default:
        return ERR_INVALID;
    }
    return out_text->base == NULL ? ERR_NO_MEMORY : ERR_OK;
}

enum err settings_apply(struct bytes text, const struct subcommand *subcommand,
    struct arguments *arguments, struct arena *arena, struct error *error)
{
    struct doc doc;
    enum err err;

    TRY(doc_yaml_decode(text, arena, &doc, error));
    if (doc.type == DOC_NULL) {
        return ERR_OK;
    }
    if (doc.type != DOC_OBJECT) {
        return error_set(error, ERR_MALFORMED, "expected settings in the form \"name: value\"");
    }
    for (uint32_t i = 0; i < doc.count; i++) {
        struct bytes name = doc_key(&doc.members[i]);
        struct bytes value;
        err = write_value(&doc.members[i].value, false, arena, &value);
        if (err != ERR_OK) {
            return error_set(error, err, "%.*s: expected a string, a number or a list",
                name.size < 64 ? (int)name.size : 64, (const char *)name.base);
        }
        if (value.base != NULL) {
            TRY(arguments_settle(subcommand, arguments, name, (const char *)value.base, error));
        }
    }
    return ERR_OK;
}

enum err settings_read(const struct subcommand *subcommand, struct arguments *arguments,
    struct arena *arena, struct error *error)
{
    AUTO(env_posix_destroy) struct env *env = NULL;
    AUTO(buffer_deinit) struct buffer text = {.size_max = SETTINGS_SIZE_MAX};
    enum err err;

    if (arguments->config == NULL) {
        return ERR_OK;
    }
    err = env_posix_create(&env);
    if (err != ERR_OK) {
        return error_set(error, err, "%s", err_text(err));
    }
    TRY(data_dir_read_path(env, arguments->config, &text, error));
    err = settings_apply(buffer_bytes(&text), subcommand, arguments, arena, error);
    error_prefix(error, "%s", arguments->config);
    return err;
}
