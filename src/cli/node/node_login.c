/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/node/node_login.h"

#include "base/auto.h"
#include "base/text.h"
#include "cli/access/admin_tls.h"
#include "cli/node/incarnation_file.h"
#include "cli/node/node_settings.h"
#include "security/pki.h"
#include "server/data_dir.h"

#define NODE_PREFIX "system:node:"

enum err node_login_init(
    struct node_login *login, struct env *env, const char *dir, struct error *error)
{
    AUTO(buffer_deinit) struct buffer ca = {.size_max = DATA_FILE_SIZE_MAX};
    AUTO(pki_secret_deinit) struct buffer certificate = {.size_max = DATA_FILE_SIZE_MAX};
    AUTO(pki_secret_deinit) struct buffer key = {.size_max = DATA_FILE_SIZE_MAX};
    enum err err = data_dir_read(env, dir, DATA_FILE_AUTHORITY_CERTIFICATE, &ca, error);

    if (err != ERR_OK) {
        return err;
    }
    err = data_dir_read_node(env, dir, &certificate, &key, error);
    if (err != ERR_OK) {
        return err;
    }
    err = pki_identity_read(buffer_bytes(&certificate), &login->identity, error);
    if (err != ERR_OK) {
        return err;
    }
    if (!text_begins(bytes_of_string(login->identity.common_name), NODE_PREFIX)) {
        return error_set(error, ERR_INVALID, "pki/node.crt is not a node certificate");
    }
    login->node = login->identity.common_name + strlen(NODE_PREFIX);
    return admin_tls_create_from(
        buffer_bytes(&ca), buffer_bytes(&certificate), buffer_bytes(&key), &login->tls, error);
}

/* The certificate is written last, because it marks the join as complete. */
enum err node_login_save(struct env *env, const char *dir, const struct join_reply *reply,
    struct bytes key, struct error *error)
{
    const struct {
        enum data_file file;
        struct bytes content;
    } files[] = {{DATA_FILE_AUTHORITY_CERTIFICATE, reply->authority_certificate},
        {DATA_FILE_NODE_KEY, key}, {DATA_FILE_API_SERVERS, reply->addresses},
        {DATA_FILE_NODE_CERTIFICATE, reply->certificate}};
    enum err err = node_settings_forget(env, dir, error);

    if (err == ERR_OK) {
        err = incarnation_file_reset(env, dir, error);
    }
    for (size_t i = 0; i < sizeof files / sizeof files[0] && err == ERR_OK; i++) {
        err = data_dir_write(env, dir, files[i].file, files[i].content, error);
    }
    return err;
}

void node_login_deinit(struct node_login *login)
{
    tls_context_destroy(&login->tls);
}
