/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/audit/audit_note.h"

#include <limits.h>
#include <stdio.h>

#include "base/auto.h"
#include "base/doc_msgpack.h"
#include "base/try.h"
#include "cli/access/admin_api.h"
#include "security/issued_credential.h"
#include "server/data_dir.h"

enum { NOTE_MAX = 64 << 10, ARENA_MAX = 1 << 20, STOPPED_MS = 1000 };

static enum err on_recorded(void *data, struct bytes payload, struct error *error)
{
    (void)data;
    (void)payload;
    (void)error;
    return ERR_OK;
}

enum err audit_note_send(struct console *console, struct admin_action action, struct error *error)
{
    AUTO(buffer_deinit) struct buffer arguments = {.size_max = NOTE_MAX};
    const struct doc none = doc_object();
    struct error failure = {0};
    struct pack_writer writer;
    enum err err;

    if (console->arguments->data != NULL && !admin_api_is_running(console->arguments->data)) {
        console->timeout_ms = STOPPED_MS; /* Only another server can answer. */
    }
    pack_writer_init(&writer, &arguments);
    pack_write_array(&writer, 4);
    pack_write_str(&writer, bytes_of_string(action.verb));
    pack_write_str(&writer, bytes_of_string(action.resource));
    pack_write_str(&writer, action.name);
    TRY(pack_writer_result(&writer));
    TRY(doc_msgpack_encode(action.annotations.type == DOC_OBJECT ? &action.annotations : &none,
        DOC_WALK_AS_IS, &arguments));
    err = console_ask(console, VERB_RECORD, buffer_bytes(&arguments), on_recorded, NULL, &failure);
    return err == ERR_OK
               ? err
               : error_set(error, err, "cannot record this in the audit log: %s", failure.text);
}

enum err audit_note_certificate(struct console *console, struct error *error)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    struct admin_action action = {.verb = "create", .resource = "certificates"};
    struct tree tree = {.arena = &arena};
    struct pki_identity identity;

    TRY(pki_identity_read(buffer_bytes(&console->certificate), &identity, error));
    action.name = bytes_of_string(identity.common_name);
    issued_credential_annotate(
        &tree, issued_credential_of_certificate(&tree, &identity), &action.annotations);
    TRY(tree.err);
    return audit_note_send(console, action, error);
}

static void send_or_warn(struct console *console, struct admin_action action)
{
    struct error error = {0};

    if (console->client == NULL || audit_note_send(console, action, &error) != ERR_OK) {
        (void)fprintf(stderr, "Warning: no server answers, so the audit log will not show this.\n");
    }
}

void audit_note_key(struct console *console, const char *name)
{
    send_or_warn(console,
        (struct admin_action){.verb = "get", .resource = "keys", .name = bytes_of_string(name)});
}

void audit_note_backup_read(const char *key_path)
{
    AUTO(console_close) struct console console = {0};
    const char *name = data_dir_name(DATA_FILE_AUTHORITY_KEY);
    const size_t size = strlen(key_path) - strlen(name);
    char dir[PATH_MAX];
    const struct arguments arguments = {.data = dir};

    if (strlen(key_path) < strlen(name) || strcmp(key_path + size, name) != 0) {
        return;
    }
    (void)snprintf(dir, sizeof dir, "%.*s.", (int)size, key_path);
    if (admin_api_is_running(dir)) {
        (void)!console_open(&console, &arguments, &(struct error){0});
        send_or_warn(&console, (struct admin_action){.verb = "list", .resource = "backupentries"});
    }
}
