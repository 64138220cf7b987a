/* SPDX-License-Identifier: Apache-2.0 */
#include "server/joining.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/auto.h"
#include "log/client.h"
#include "security/pki.h"
#include "security/tls.h"
#include "server/data_dir.h"

enum { ARGUMENTS_MAX = 128 << 10 };

struct joining {
    struct tls_context *tls;
    struct client *client;
    struct client_request request;
    struct buffer key; /* PEM */
    struct buffer arguments;
    struct buffer former; /* From joining_read_former(). */
    enum err former_result;
    joining_done_fn on_joined;
    void *data;
};

static void on_reply(struct client_request *request, const struct reply *reply)
{
    struct joining *joining = LIST_ITEM(request, struct joining, request);
    struct join_reply answer;
    struct error error = {0};

    if (reply->result == ERR_SHUTDOWN && joining->client == NULL) {
        return; /* We are being destroyed. */
    }
    if (!reply->is_last) {
        buffer_clear(&joining->former);
        joining->former_result =
            buffer_append(&joining->former, reply->payload.base, reply->payload.size);
        return;
    }
    if (reply->result != ERR_OK) {
        error_set(&error, reply->result, "the cluster rejected the join request: %.*s",
            (int)reply->text.size, (const char *)reply->text.base);
    } else if (join_record_decode_reply(reply->payload, &answer) != ERR_OK) {
        error_set(&error, ERR_MALFORMED, "cannot decode the cluster's response");
    }
    joining->on_joined(
        joining->data, error.code == ERR_OK ? &answer : NULL, buffer_bytes(&joining->key), &error);
}

static enum err encode_arguments(struct joining *joining, const struct token *token,
    const char *address, const char *node, struct error *error)
{
    struct buffer request = {0};
    enum err err;

    buffer_init(&request, PKI_PEM_SIZE_MAX);
    err = pki_key_create(&joining->key, error);
    if (err == ERR_OK) {
        err = pki_request_create(buffer_bytes(&joining->key), "server", NULL, &request, error);
    }
    if (err == ERR_OK) {
        err = join_record_encode_request(&(struct join_request){.token_id = token->id,
                                             .token_secret = token->secret,
                                             .address = bytes_of_string(address),
                                             .request = buffer_bytes(&request),
                                             .node = bytes_of_string(node == NULL ? "" : node)},
            &joining->arguments);
    }
    buffer_deinit(&request);
    return err;
}

static enum err ask(
    struct env *env, struct joining *joining, const struct token *token, struct error *error)
{
    const char *addresses[TOKEN_ADDRESSES_MAX];
    struct client_options options = {.purpose = LINK_JOIN, .addresses = addresses};
    struct tls_options tls = {.authority_fingerprint = token->authority_fingerprint,
        .accepts = TLS_ACCEPT(PKI_ROLE_SERVER)};
    enum err err = tls_context_create(&tls, &joining->tls, error);

    if (err != ERR_OK) {
        return err;
    }
    for (size_t i = 0; i < token->addresses_count; i++) {
        addresses[i] = token->addresses[i];
    }
    options.tls = joining->tls;
    options.addresses_count = token->addresses_count;
    err = client_create(env, &options, &joining->client);
    if (err != ERR_OK) {
        return err;
    }
    joining->request = (struct client_request){.verb = VERB_JOIN,
        .arguments = buffer_bytes(&joining->arguments),
        .timeout_ms = JOINING_TIMEOUT_MS,
        .on_reply = on_reply};
    return client_ask(joining->client, &joining->request);
}

enum err joining_create(struct env *env, const char *text, const char *address, const char *node,
    joining_done_fn on_joined, void *data, struct joining **out_joining, struct error *error)
{
    struct token token;
    struct joining *joining;
    enum err err = token_decode(bytes_of_string(text), &token, error);

    if (err != ERR_OK) {
        return err;
    }
    if (token.expires_ms != 0 && env_wall_ms(env) >= token.expires_ms) {
        token_deinit(&token);
        return error_set(error, ERR_GONE, "the token has expired");
    }
    joining = calloc(1, sizeof *joining);
    if (joining == NULL) {
        token_deinit(&token);
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    joining->on_joined = on_joined;
    joining->data = data;
    buffer_init(&joining->key, PKI_PEM_SIZE_MAX);
    buffer_init(&joining->arguments, ARGUMENTS_MAX);
    buffer_init(&joining->former, JOINING_FORMER_MAX);
    err = encode_arguments(joining, &token, address, node, error);
    if (err == ERR_OK) {
        err = ask(env, joining, &token, error);
    }
    token_deinit(&token);
    if (err != ERR_OK) {
        joining_destroy(&joining);
        return err;
    }
    *out_joining = joining;
    return ERR_OK;
}

enum err joining_check(struct env *env, const char *text, const char *dir, struct error *error)
{
    static const enum data_file files[] = {
        DATA_FILE_AUTHORITY_CERTIFICATE, DATA_FILE_FORMER_AUTHORITIES};
    AUTO(buffer_deinit) struct buffer certificates = {.size_max = 2 * DATA_FILE_SIZE_MAX};
    struct bytes rest, block;
    bool is_ours = false;
    struct token token;
    enum err err = token_decode(bytes_of_string(text), &token, error);

    if (err != ERR_OK) {
        return err;
    }
    for (size_t i = 0; err == ERR_OK && i < sizeof files / sizeof files[0]; i++) {
        err = data_dir_read(env, dir, files[i], &certificates, i == 0 ? error : NULL);
        err = err == ERR_NOT_FOUND && i > 0 ? ERR_OK : err; /* There was no other yet. */
    }
    rest = buffer_bytes(&certificates);
    while (err == ERR_OK && pki_next(&rest, &block)) {
        struct pki_identity authority;
        err = pki_identity_read(block, &authority, error);
        is_ours =
            is_ours || (err == ERR_OK && memcmp(authority.fingerprint, token.authority_fingerprint,
                                             sizeof token.authority_fingerprint) == 0);
    }
    if (err == ERR_OK && !is_ours) {
        err = error_set(error, ERR_INVALID,
            "%s belongs to a different cluster than the token, or lacks its CA: if this server has "
            "missed a CA rotation, start it without the token; otherwise move the directory away",
            dir);
    }
    token_deinit(&token);
    return err;
}

void joining_destroy(struct joining **pointer)
{
    struct joining *joining = *pointer;
    struct client *client;

    *pointer = NULL;
    if (joining == NULL) {
        return;
    }
    client = joining->client;
    joining->client = NULL;
    client_destroy(&client);
    tls_context_destroy(&joining->tls);
    pki_secret_deinit(&joining->key);
    pki_secret_deinit(&joining->arguments);
    pki_secret_deinit(&joining->former);
    free(joining);
}

enum err joining_save(struct env *env, const char *dir, const struct join_reply *reply,
    struct bytes key, struct error *error)
{
    const struct data_text files[] = {
        {DATA_FILE_AUTHORITY_KEY, reply->authority_key},
        {DATA_FILE_AUTHORITY_CERTIFICATE, reply->authority_certificate},
        {DATA_FILE_SERVER_KEY, key},
        {DATA_FILE_SERVER_CERTIFICATE, reply->certificate},
    };
    enum err err = ERR_OK;

    for (size_t i = 0; i < sizeof files / sizeof files[0] && err == ERR_OK; i++) {
        err = data_dir_write(env, dir, files[i].file, files[i].content, error);
    }
    return err;
}

/* -- Former keys ------------------------------------------------------------------------------- */

enum { FORMER_FILES = 2 };

static const enum data_file former_files[FORMER_FILES] = {
    DATA_FILE_SEAL_KEYS, DATA_FILE_FORMER_AUTHORITIES};

enum err joining_read_former(
    struct env *env, const char *dir, struct buffer *out, struct error *error)
{
    struct pack_writer writer;
    size_t start = out->size, size = 0;

    pack_writer_init(&writer, out);
    pack_write_array(&writer, FORMER_FILES);
    for (size_t i = 0; i < FORMER_FILES; i++) {
        AUTO(pki_secret_deinit) struct buffer text = {.size_max = DATA_FILE_SIZE_MAX};
        struct error cause = {0};
        enum err err = data_dir_read(env, dir, former_files[i], &text, &cause);

        if (err != ERR_OK && err != ERR_NOT_FOUND) {
            return error_set(error, err, "%s", cause.text);
        }
        pack_write_bin(&writer, buffer_bytes(&text));
        size += text.size;
    }
    out->size = size > 0 ? out->size : start;
    return pack_writer_result(&writer) == ERR_OK ? ERR_OK
                                                 : error_set(error, ERR_NO_MEMORY, "out of memory");
}

enum err joining_save_former(
    const struct joining *joining, struct env *env, const char *dir, struct error *error)
{
    struct bytes texts[FORMER_FILES];
    struct pack_reader reader;
    enum err err = joining->former_result;

    if (err == ERR_OK && joining->former.size == 0) {
        return ERR_OK;
    }
    pack_reader_init(&reader, buffer_bytes(&joining->former));
    pack_read_array_of(&reader, FORMER_FILES);
    for (size_t i = 0; i < FORMER_FILES; i++) {
        texts[i] = pack_read_bin(&reader, DATA_FILE_SIZE_MAX);
    }
    if (err != ERR_OK || pack_reader_end(&reader) != ERR_OK) {
        return error_set(error, ERR_MALFORMED, "cannot decode the cluster's former keys");
    }
    for (size_t i = 0; err == ERR_OK && i < FORMER_FILES; i++) {
        err =
            texts[i].size > 0 ? data_dir_write(env, dir, former_files[i], texts[i], error) : ERR_OK;
    }
    return err;
}
