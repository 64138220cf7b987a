/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/recovery/stopped_server.h"

#include <inttypes.h>

#include "base/auto.h"
#include "base/try.h"
#include "cli/console.h"
#include "history/replay/replay.h"

enum { PROBE_TIMEOUT_S = 2, CONNECT_TIMEOUT_MS = 4000 };

static enum err read_archived_members(struct stopped_server *server)
{
    AUTO(buffer_deinit) struct buffer encoded = {.size_max = ARCHIVE_CONFIGURATION_MAX};
    struct archive_mark mark;
    struct journal_position journal;
    uint64_t index = 0;

    TRY(server->log.ops->get_marks(server->log.archive, &mark, &journal, &index, &encoded));
    if (index == 0) {
        return ERR_OK;
    }
    return members_decode(buffer_bytes(&encoded), &server->members);
}

static enum err track_entry(void *data, const struct archive_entry *entry, bool is_committed)
{
    struct stopped_server *server = data;

    (void)is_committed;
    server->last_term = entry->entry.term;
    return entry->entry.type == ENTRY_CONFIGURATION
               ? members_decode(entry->entry.body, &server->members)
               : ERR_OK;
}

enum err stopped_server_open(
    struct env *env, const char *dir, struct stopped_server *server, struct error *error)
{
    enum err err;

    *server = (struct stopped_server){0};
    TRY(data_log_open(env, dir, &server->log, error));
    if (server->log.copy != NULL) {
        return error_set(error, ERR_INVALID, "%s is a read-only copy, not a server's data", dir);
    }
    server->last_index = data_log_last(&server->log);
    server->last_term = server->log.mark.term;
    err = read_archived_members(server);
    if (err == ERR_OK) {
        err = data_log_read(
            &server->log, server->log.mark.index + 1, UINT64_MAX, track_entry, server, error);
    }
    if (err != ERR_OK) {
        return error_set(error, ERR_CORRUPT, "%s: cannot read the log: %s", dir, err_text(err));
    }
    if (server->members.count == 0 && server->log.loss.code != ERR_OK) {
        return error_set(error, ERR_CORRUPT,
            "%s: the damaged store was moved to damaged-*, and no other server has replaced it: "
            "start the other servers, recover one of them, or restore a backup",
            dir);
    }
    if (server->members.count == 0) {
        return error_set(
            error, ERR_NOT_FOUND, "%s has no data: the server never finished joining", dir);
    }
    return ERR_OK;
}

void stopped_server_close(struct stopped_server *server)
{
    view_release(&server->view);
    data_log_close(&server->log);
}

struct loading {
    struct replay *replay;
    struct past_log log;
};

static enum err apply_entry(void *data, const struct archive_entry *entry)
{
    AUTO(change_list_deinit) struct change_list changes = {0};
    struct loading *loading = data;
    struct replay_step step;

    return replay_apply(loading->replay, &loading->log, entry, &changes, &step);
}

enum err stopped_server_replay(struct past_log log, bool has_image, struct view **out_view)
{
    AUTO(replay_destroy) struct replay *replay = NULL;
    struct loading loading = {.log = log};

    TRY(replay_create(false, &replay));
    if (has_image) {
        TRY(replay_load_image(replay, &loading.log));
    }
    loading.replay = replay;
    TRY(past_log_read(&loading.log, replay_index(replay) + 1, apply_entry, &loading));
    return replay_complete_view(replay, out_view, NULL);
}

enum err stopped_server_load(struct stopped_server *server, struct error *error)
{
    enum err err = stopped_server_replay(
        data_log_read_past(&server->log), server->log.image.index != 0, &server->view);

    if (err != ERR_OK) {
        return error_set(
            error, err, "%s: cannot replay the log: %s", server->log.dir, err_text(err));
    }
    return ERR_OK;
}

static bool responds(const char *dir, const char *address, struct status_record *out_record)
{
    AUTO(console_close) struct console console = {0};
    const struct arguments arguments = {.data = dir, .server = address, .timeout = PROBE_TIMEOUT_S};
    struct error ignored = {0};

    return console_open(&console, &arguments, &ignored) == ERR_OK &&
           console_status(&console, out_record, &ignored) == ERR_OK;
}

const struct member *stopped_server_find_running(
    const struct stopped_server *server, bool *out_has_leader)
{
    for (uint32_t i = 0; i < server->members.count; i++) {
        const struct member *member = &server->members.items[i];
        struct status_record record;

        if (member->id != server->log.identity.server_id &&
            responds(server->log.dir, member->address, &record)) {
            *out_has_leader = record.replica.leader_id != 0;
            return member;
        }
    }
    return NULL;
}

struct connecting {
    struct env *env;
    enum err result;
};

static void on_connected(void *data, enum err result)
{
    struct connecting *connecting = data;

    connecting->result = result;
    env_posix_stop(connecting->env);
}

static void on_connect_expired(void *data)
{
    env_posix_stop(((struct connecting *)data)->env);
}

/* The result of a TCP connection attempt. */
static enum err try_connect(const char *address)
{
    AUTO(env_posix_destroy) struct env *env = NULL;
    AUTO(env_timer_destroy) struct env_timer *timer = NULL;
    AUTO(env_stream_destroy) struct env_stream *stream = NULL;
    struct connecting connecting = {.result = ERR_TIMEOUT};
    struct error ignored = {0};

    TRY(env_posix_create(&env));
    connecting.env = env;
    TRY(env_timer_create(env, on_connect_expired, &connecting, &timer));
    TRY(env_connect(env, address, on_connected, &connecting, &stream, &ignored));
    env_timer_start(timer, CONNECT_TIMEOUT_MS, 0);
    env_posix_run(env);
    return connecting.result;
}

enum err stopped_server_check_unreachable(const struct stopped_server *server, struct error *error)
{
    for (uint32_t i = 0; i < server->members.count; i++) {
        const struct member *member = &server->members.items[i];
        enum err err;

        if (member->id == server->log.identity.server_id) {
            continue;
        }
        err = try_connect(member->address);
        if (err == ERR_OK) {
            return error_set(error, ERR_BUSY,
                "server %" PRIu64 " at %s accepts connections and may still be running; stop it",
                member->id, member->address);
        }
        if (err != ERR_REFUSED && err != ERR_CONNECTION && err != ERR_TIMEOUT) {
            return error_set(error, ERR_BUSY,
                "cannot check that server %" PRIu64 " at %s is down: %s", member->id,
                member->address,
                err == ERR_NOT_FOUND || err == ERR_UNAVAILABLE
                    ? "its name does not resolve; add it to /etc/hosts"
                    : err_text(err));
        }
    }
    return ERR_OK;
}
