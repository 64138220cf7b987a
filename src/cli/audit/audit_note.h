/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Has a server record what a command does without one: it signs a certificate, prints a key, or
 * rewrites the backup. A server without a quorum keeps the record until the log takes it.
 *
 * Thread   the console's thread.
 */
#ifndef CLI_AUDIT_AUDIT_NOTE_H
#define CLI_AUDIT_AUDIT_NOTE_H

#include "cli/console.h"
#include "server/audit/admin_log.h"

/* Record `action` in the audit log, or fail. */
MUST_USE enum err audit_note_send(
    struct console *console, struct admin_action action, struct error *error);

/* Record that console->certificate was issued. */
MUST_USE enum err audit_note_certificate(struct console *console, struct error *error);

/* Record that the key `name` is printed. A recovery may need it, so this only warns if no server
 * answers, or if `console` could not be opened. */
void audit_note_key(struct console *console, const char *name);

/* Record that the backup is read, if `key_path` is the CA key in a running server's directory. Any
 * other key names no server, and was recorded when it was printed. */
void audit_note_backup_read(const char *key_path);

#endif
