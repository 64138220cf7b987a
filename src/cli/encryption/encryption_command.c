/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Subcommands that list, rotate and export the keys that encrypt Secrets at rest.
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/auto.h"
#include "base/try.h"
#include "cli/audit/audit_note.h"
#include "cli/console_query.h"
#include "cli/encryption/seal_query.h"
#include "cli/output/text_table.h"
#include "cli/progress.h"
#include "server/data_dir.h"
#include "server/seal_file.h"

enum { POLL_MS = 200, BODY_MAX = 256 };

/* -- List -------------------------------------------------------------------------------------- */

static void add_counts(
    struct text_table *table, const struct seal_query *query, uint64_t secrets, uint64_t others)
{
    text_table_format(table, "%" PRIu64, secrets);
    if (query->others > 0) {
        text_table_format(table, "%" PRIu64, others);
    }
}

static enum err print_table(const struct seal_query *query)
{
    AUTO(text_table_deinit) struct text_table table = {0};

    text_table_init(&table);
    text_table_add_line(&table, (const char *const[]){"KEY", "REVISION", "SECRETS",
                                    query->others > 0 ? "OTHERS" : NULL, NULL});
    for (unsigned i = 0; i < query->count; i++) {
        char name[SEAL_KEYS_NAME_MAX];

        seal_keys_name(query->keys[i].id, name);
        text_table_format(&table, "%s", name);
        text_table_format(&table, "%" PRIu64, query->keys[i].revision);
        add_counts(&table, query, query->keys[i].secrets, query->keys[i].others);
        text_table_add_line(
            &table, (const char *const[]){query->keys[i].is_made ? NULL : "(being created)", NULL});
    }
    if (query->plain + query->plain_others > 0) {
        text_table_add(&table, bytes_of_string("none"));
        text_table_add(&table, bytes_of_string(""));
        add_counts(&table, query, query->plain, query->plain_others);
        text_table_end_line(&table);
    }
    return text_table_print(&table);
}

enum exit_code run_seal_list(const struct arguments *arguments)
{
    AUTO(console_close) struct console console = {0};
    struct seal_query query;
    struct error error = {0};
    enum err err = console_open(&console, arguments, &error);

    if (err != ERR_OK) {
        return console_fail(&console, "encryption list", &error);
    }
    err = seal_query_keys(&console, NULL, &query, &error);
    if (err != ERR_OK) {
        return console_fail(&console, "encryption list", &error);
    }
    err = seal_query_secrets(&console, &query, &error);
    if (err != ERR_OK) {
        return console_fail(&console, "encryption list", &error);
    }
    err = print_table(&query);
    if (err != ERR_OK) {
        (void)error_set(&error, err, "%s", err_text(err));
        return console_fail(&console, "encryption list", &error);
    }
    return EXIT_CODE_OK;
}

/* -- Rotation ---------------------------------------------------------------------------------- */

/* Request a new key by creating an empty key object, which the leader fills in. */
static enum err request_key(struct console *console, uint8_t id[SEAL_ID_SIZE], struct error *error)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = BODY_MAX};
    char name[SEAL_KEYS_NAME_MAX];
    struct console_object known;
    struct console_outcome outcome;
    struct operation operation = {.kind = OPERATION_PUT, .is_expecting = true};
    enum err err;

    env_random(console->env, id, SEAL_ID_SIZE);
    seal_keys_name(id, name);
    operation.key = object_key_of(SEAL_KEYS_GROUP, SEAL_KEYS_RESOURCE, "", name);
    err = seal_keys_encode(&(struct seal_keys_record){0}, &body);
    if (err != ERR_OK) {
        return error_set(error, err, "%s", err_text(err));
    }
    TRY(console_query_find(console, &operation.key, &known, error));
    operation.uid = known.uid;
    operation.payload = buffer_bytes(&body);
    return console_write(console, &operation, 1, &outcome, error);
}

/* Sleep for one polling interval. */
static enum err pause_polling(struct console *console, struct error *error)
{
    const enum err err = env_posix_pause(console->env, POLL_MS);

    return err == ERR_OK || err == ERR_CANCELED ? ERR_OK
                                                : error_set(error, err, "%s", err_text(err));
}

/* Wait until all objects are encrypted with key `id`. Fails after --timeout without progress. */
static enum err wait_for_key(struct console *console, const uint8_t id[SEAL_ID_SIZE],
    struct seal_query *query, struct error *error)
{
    AUTO(progress_deinit) struct progress progress = {0};
    uint64_t changed_ms = env_now_ms(console->env);
    uint64_t done = 0;

    for (;;) {
        const struct seal_query_key *newest;

        TRY(seal_query_keys(console, NULL, query, error));
        TRY(seal_query_secrets(console, query, error));
        newest = seal_query_newest(query);
        if (newest != NULL && memcmp(newest->id, id, SEAL_ID_SIZE) == 0) {
            uint64_t count = newest->secrets + newest->others;

            if (count == query->secrets + query->others) {
                return ERR_OK;
            }
            if (progress.total == 0) {
                progress_init(&progress, "encrypting", query->secrets + query->others);
            }
            changed_ms = count != done ? env_now_ms(console->env) : changed_ms;
            done = count;
            progress_step(&progress, done);
        }
        if (env_now_ms(console->env) - changed_ms > console->timeout_ms) {
            return error_set(error, ERR_TIMEOUT,
                "the leader continues in the background; %" PRIu64 " of %" PRIu64
                " objects are re-encrypted so far, see reckon encryption list",
                done, query->secrets + query->others);
        }
        TRY(pause_polling(console, error));
    }
}

enum exit_code run_seal_rotate(const struct arguments *arguments)
{
    AUTO(console_close) struct console console = {0};
    uint8_t id[SEAL_ID_SIZE];
    char name[SEAL_KEYS_NAME_MAX];
    struct seal_query query;
    struct error error = {0};
    enum err err = console_open(&console, arguments, &error);

    if (err != ERR_OK) {
        return console_fail(&console, "encryption rotate", &error);
    }
    err = request_key(&console, id, &error);
    if (err != ERR_OK) {
        return console_fail(&console, "encryption rotate", &error);
    }
    err = wait_for_key(&console, id, &query, &error);
    if (err != ERR_OK) {
        return console_fail(&console, "encryption rotate", &error);
    }
    seal_keys_name(id, name);
    printf("%" PRIu64 " Secrets", query.secrets);
    if (query.others > 0) {
        printf(" and %" PRIu64 " other objects", query.others);
    }
    printf(
        " are encrypted with key %s: save it to restore backups (reckon encryption key)\n", name);
    return EXIT_CODE_OK;
}

/* -- Export ------------------------------------------------------------------------------------ */

static enum err print_keys(
    const struct seal_query *query, struct seal_keys *keys, struct error *error)
{
    AUTO(pki_secret_deinit) struct buffer text = {.size_max = DATA_FILE_SIZE_MAX};
    enum err err = ERR_OK;

    for (unsigned i = 0; err == ERR_OK && i < query->count; i++) {
        const struct seal_key *key = seal_keys_find(keys, NULL, query->keys[i].id);
        if (key != NULL) {
            err = seal_file_encode(key, &text);
        } else if (query->keys[i].is_made) {
            return error_set(error, ERR_INVALID,
                "this directory cannot decrypt the cluster's encryption keys: set --data to the "
                "data directory of one of its servers");
        }
    }
    if (err != ERR_OK) {
        return error_set(error, err, "cannot write the encryption keys: %s", err_text(err));
    }
    printf("%.*s", (int)text.size, (const char *)text.base);
    return ERR_OK;
}

enum exit_code run_seal_key(const struct arguments *arguments)
{
    AUTO(console_close) struct console console = {0};
    AUTO(seal_keys_deinit) struct seal_keys keys = {0};
    struct seal_query query;
    struct arguments local;
    struct error error = {0};

    if (arguments->data == NULL) {
        (void)fprintf(stderr, "reckon encryption key: --data is required\n");
        return EXIT_CODE_USAGE;
    }
    if (console_open(&console, arguments, &error) != ERR_OK ||
        seal_file_load(console.env, arguments->data, &keys, &error) != ERR_OK ||
        console_query_allow_local(&console, &local, &error) != ERR_OK ||
        seal_query_keys(&console, &keys, &query, &error) != ERR_OK) {
        return console_fail(&console, "encryption key", &error);
    }
    audit_note_key(&console, "encryption");
    return print_keys(&query, &keys, &error) == ERR_OK
               ? EXIT_CODE_OK
               : console_fail(&console, "encryption key", &error);
}
