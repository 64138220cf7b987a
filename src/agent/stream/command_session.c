/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/stream/command_session.h"

#include <stdio.h>
#include <stdlib.h>

#include "agent/runtime/runtime_copy.h"
#include "agent/stream/conversation.h"
#include "agent/stream/relay.h"
#include "agent/stream/stream_status.h"
#include "agent/stream/terminal_size.h"
#include "base/auto.h"
#include "base/check.h"

enum { ARENA_MAX = 4 << 20, EARLY_MAX = 1 << 20 };
/* Since which versions of the protocol there are these. */
enum { RESIZE_VERSION = 3, STATUS_VERSION = 4 };

#define KIND(kind) (1u << (kind))

enum phase { OPENING, STARTING, RUNNING, ENDED };

struct command_session;

/* Something that the command writes. */
struct source {
    struct command_session *session;
    struct relay *relay; /* NULL: there is none. */
    enum channel_kind kind;
    bool has_ended;
};

struct command_session {
    struct session session;
    struct session_shared *shared;
    struct conversation conversation;
    struct env_timer *timer;
    struct session_call *call; /* NULL once nothing will be answered any more. */
    enum phase phase;
    unsigned expected, opened; /* Sets of KIND(). */
    uint32_t ids[CHANNEL_RESIZE + 1];
    bool is_attach;
    bool ends_with_input;     /* The container goes on without this client. */
    bool is_parting;          /* It did end: there is one more moment for output. */
    struct arena arena;       /* Of `exec`. */
    struct runtime_exec exec; /* Also of an attachment, but for the command. */
    struct buffer early;      /* Input before there is somebody to read it. */
    bool has_finished;        /* The client sends no more input. */
    bool is_leaving;          /* It has gone; the command may still read what it sent. */
    struct relay *in;         /* A pipe; NULL: input goes to sources[0]. */
    struct source sources[2]; /* What goes to stdout, or to both; stderr. */
    struct terminal_size size;
    bool has_exited;
    int exit_code, signal;
};

static struct command_session *of(struct session *session)
{
    return LIST_ITEM(session, struct command_session, session);
}

/* -- The end ----------------------------------------------------------------------------------- */

static void destroy(struct session *base)
{
    struct command_session *session = of(base);
    struct runtime *runtime = session->shared->runtime;

    if (session->call != NULL) {
        session->call->session = NULL;
        if (session->phase >= RUNNING && !session->is_attach && runtime != NULL) {
            runtime->ops->exec_hang_up(runtime, session->call);
        }
    }
    list_remove(&base->leaving);
    relay_destroy(&session->in);
    relay_destroy(&session->sources[0].relay);
    relay_destroy(&session->sources[1].relay);
    conversation_deinit(&session->conversation);
    env_timer_destroy(&session->timer);
    buffer_deinit(&session->early);
    arena_deinit(&session->arena);
    free(session);
}

/* Send the last words: `status` on the channel for errors. */
static void conclude(struct command_session *session, struct bytes status)
{
    struct conversation *conversation = &session->conversation;

    session->phase = ENDED;
    env_timer_stop(session->timer);
    if (status.size > 0 && (session->opened & KIND(CHANNEL_ERROR)) != 0) {
        conversation_send(conversation, session->ids[CHANNEL_ERROR], status);
    }
    for (enum channel_kind kind = CHANNEL_STDOUT; kind <= CHANNEL_ERROR; kind++) {
        if ((session->opened & KIND(kind)) != 0) {
            conversation_finish(conversation, session->ids[kind]);
        }
    }
    conversation_end(conversation);
}

static void fail(struct command_session *session, const struct error *error)
{
    AUTO(buffer_deinit) struct buffer status = {0};

    if (session->phase == ENDED) {
        return;
    }
    buffer_init(&status, STREAM_STATUS_SIZE_MAX);
    if (session->conversation.upgrade.version < STATUS_VERSION) {
        conclude(session, bytes_of_string(error->text));
    } else {
        (void)!stream_status_fail(error, &status); /* Half a Status is no worse than none. */
        conclude(session, buffer_bytes(&status));
    }
    if (session->is_leaving) {
        destroy(&session->session);
    }
}

/* Until version 4 success is silence, and a failure a sentence. */
static void tell_exit(struct command_session *session)
{
    AUTO(buffer_deinit) struct buffer status = {0};
    char text[80];

    if (session->conversation.upgrade.version < STATUS_VERSION) {
        snprintf(text, sizeof text, "command terminated with non-zero exit code: exit status %d",
            session->exit_code);
        conclude(
            session, bytes_of_string(session->exit_code == 0 && session->signal == 0 ? "" : text));
        return;
    }
    buffer_init(&status, STREAM_STATUS_SIZE_MAX);
    (void)!stream_status_exit(session->exit_code, session->signal, &status); /* As above. */
    conclude(session, buffer_bytes(&status));
}

/* May destroy a session that leaves: it is not to be used behind it. */
static void end_if_over(struct command_session *session)
{
    bool is_silent = true;

    for (size_t i = 0; i < 2; i++) {
        is_silent =
            is_silent && (session->sources[i].relay == NULL || session->sources[i].has_ended);
    }
    if (session->phase != RUNNING || !session->has_exited) {
        return;
    }
    if (session->is_leaving) {
        destroy(&session->session);
    } else if (is_silent) {
        tell_exit(session);
    } else if (!session->is_parting && !conversation_is_full(&session->conversation)) {
        env_timer_start(session->timer, COMMAND_DRAIN_MS, 0);
    }
}

/* -- Output ------------------------------------------------------------------------------------ */

static void on_output(void *data, struct bytes piece)
{
    struct source *source = data;
    struct command_session *session = source->session;
    enum channel_kind kind = source->kind;

    if (session->phase != RUNNING) {
        return;
    }
    if (session->is_attach) {
        kind = piece.base[0] == RUNTIME_ATTACH_STDERR ? CHANNEL_STDERR : CHANNEL_STDOUT;
        piece = bytes_of(piece.base + 1, piece.size - 1);
    }
    if ((session->opened & KIND(kind)) != 0 && piece.size > 0) {
        conversation_send(&session->conversation, session->ids[kind], piece);
    }
    if (conversation_is_full(&session->conversation)) {
        for (size_t i = 0; i < 2; i++) {
            if (session->sources[i].relay != NULL) {
                relay_stop(session->sources[i].relay);
            }
        }
    }
    end_if_over(session);
}

static void on_output_ended(void *data)
{
    struct source *source = data;

    source->has_ended = true;
    source->session->has_exited = source->session->has_exited || source->session->is_attach;
    end_if_over(source->session);
}

static void on_input_drained(void *data)
{
    struct source *source = data;

    conversation_start(&source->session->conversation);
}

static const struct relay_hooks relay_hooks = {
    .on_data = on_output, .on_ended = on_output_ended, .on_drained = on_input_drained};

/* -- Input ------------------------------------------------------------------------------------- */

static void write_input(struct command_session *session, struct bytes bytes)
{
    struct relay *relay = session->in != NULL ? session->in : session->sources[0].relay;

    if (relay == NULL || bytes.size == 0) {
        return;
    }
    if (relay_write(relay, bytes) != ERR_OK) {
        conversation_cut(&session->conversation);
    } else if (relay_is_full(relay)) {
        conversation_stop(&session->conversation);
    }
}

static void finish_input(struct command_session *session)
{
    struct relay *relay = session->in != NULL ? session->in : session->sources[0].relay;

    if (relay != NULL) {
        relay_finish(relay);
    }
    if (session->ends_with_input && !session->is_leaving && !session->has_exited) {
        session->has_exited = session->is_parting = true;
        env_timer_start(session->timer, COMMAND_DRAIN_MS, 0);
    }
}

static void on_resized(void *data, const struct error *error)
{
    (void)data;
    (void)error; /* Its window stays as it was. */
}

static void resize(struct command_session *session)
{
    struct runtime *runtime = session->shared->runtime;
    const struct terminal_size *size = &session->size;

    if (session->phase != RUNNING || !size->is_known) {
        return;
    }
    if (session->is_attach) {
        runtime->ops->terminal_resize(
            runtime, session->exec.id, size->columns, size->rows, on_resized, NULL);
    } else {
        relay_resize(session->sources[0].relay, size->columns, size->rows);
    }
}

static void read_output(struct command_session *session)
{
    for (size_t i = 0; i < 2; i++) {
        if (session->sources[i].relay != NULL && !session->sources[i].has_ended) {
            relay_start(session->sources[i].relay);
        }
    }
}

/* Whoever reads the input is there now. */
static void begin_running(struct command_session *session)
{
    session->phase = RUNNING;
    read_output(session);
    resize(session);
    conversation_start(&session->conversation);
    write_input(session, buffer_bytes(&session->early));
    buffer_deinit(&session->early);
    if (session->has_finished) {
        finish_input(session);
    }
    if (session->is_leaving) {
        env_timer_start(session->timer, SESSION_LEAVE_MS, 0);
    }
    end_if_over(session);
}

/* -- What the runtime answers ------------------------------------------------------------------ */

/* Have a descriptor of the runtime's as a relay. Takes `fd`; one below 0 is none. */
static enum err adopt(struct command_session *session, enum relay_kind kind, int fd,
    struct source *source, struct relay **out_relay)
{
    return fd < 0 ? ERR_OK
                  : relay_create(session->shared->env, kind, fd, &relay_hooks, source, out_relay);
}

static struct command_session *session_of(struct session_call *call)
{
    return call->session == NULL ? NULL : of(call->session);
}

static void end_call(struct session_call *call)
{
    if (call->session != NULL) {
        of(call->session)->call = NULL;
    }
    list_remove(&call->link);
    free(call);
}

static void on_ready(void *data, const struct error *error, const struct runtime_exec_io *io)
{
    struct session_call *call = data;
    struct command_session *session = session_of(call);
    struct source *out = session == NULL ? NULL : &session->sources[0];
    struct error failure = {0};
    enum err err;

    if (error != NULL) {
        end_call(call);
        if (session != NULL) {
            fail(session, error);
        }
        return;
    }
    if (session == NULL) {
        relay_drop(call->env, io->in);
        relay_drop(call->env, io->out);
        relay_drop(call->env, io->err);
        relay_drop(call->env, io->terminal);
        call->runtime->ops->exec_hang_up(call->runtime, call);
        return;
    }
    err = adopt(session, RELAY_TERMINAL, io->terminal, out, &out->relay);
    if (err == ERR_OK) {
        err = adopt(session, RELAY_PIPE, io->out, out, &out->relay);
    }
    if (err == ERR_OK) {
        err = adopt(session, RELAY_PIPE, io->err, &session->sources[1], &session->sources[1].relay);
    }
    if (err == ERR_OK) {
        err = adopt(session, RELAY_PIPE, io->in, out, &session->in);
    }
    if (err != ERR_OK) {
        error_set(&failure, err, "cannot set up the command's streams: %s", err_text(err));
        fail(session, &failure);
        return;
    }
    begin_running(session);
}

static void on_exec_ended(void *data, int exit_code, int signal)
{
    struct session_call *call = data;
    struct command_session *session = session_of(call);

    end_call(call);
    if (session != NULL) {
        session->has_exited = true;
        session->exit_code = exit_code;
        session->signal = signal;
        end_if_over(session);
    }
}

static void on_attached(void *data, const struct error *error, int socket)
{
    struct session_call *call = data;
    struct command_session *session = session_of(call);
    struct env *env = call->env;
    struct error failure = {0};
    enum err err;

    end_call(call);
    if (session == NULL) {
        relay_drop(env, error == NULL ? socket : -1);
        return;
    }
    if (error != NULL) {
        fail(session, error);
        return;
    }
    err = adopt(session, RELAY_MESSAGES, socket, &session->sources[0], &session->sources[0].relay);
    if (err != ERR_OK) {
        error_set(&failure, err, "cannot attach to the container: %s", err_text(err));
        fail(session, &failure);
        return;
    }
    begin_running(session);
}

static void start(struct command_session *session)
{
    struct runtime *runtime = session->shared->runtime;
    struct session_call *call = calloc(1, sizeof *call);
    const struct error error = {.code = ERR_NO_MEMORY, .text = "out of memory"};

    env_timer_stop(session->timer);
    session->phase = STARTING;
    if (call == NULL) {
        fail(session, &error);
        return;
    }
    call->env = session->shared->env;
    call->runtime = runtime;
    call->session = &session->session;
    list_push_back(&session->shared->calls, &call->link);
    session->call = call;
    if (session->is_attach) {
        runtime->ops->attach(runtime, session->exec.id, on_attached, call);
    } else {
        runtime->ops->exec(runtime, &session->exec, on_ready, on_exec_ended, call);
    }
}

/* -- What the client does ---------------------------------------------------------------------- */

static void on_opened(void *data, const struct channel *channel)
{
    struct command_session *session = data;

    if (channel->kind > CHANNEL_RESIZE || (session->opened & KIND(channel->kind)) != 0) {
        return; /* It is of no use. */
    }
    session->opened |= KIND(channel->kind);
    session->ids[channel->kind] = channel->id;
}

static bool is_kind(const struct command_session *session, uint32_t id, enum channel_kind kind)
{
    return (session->opened & KIND(kind)) != 0 && session->ids[kind] == id;
}

static void on_data(void *data, uint32_t id, struct bytes piece)
{
    struct command_session *session = data;

    if (is_kind(session, id, CHANNEL_RESIZE)) {
        if (terminal_size_feed(&session->size, piece)) {
            resize(session);
        }
    } else if (is_kind(session, id, CHANNEL_STDIN) && session->phase == RUNNING) {
        write_input(session, piece);
    } else if (is_kind(session, id, CHANNEL_STDIN) && session->phase < RUNNING) {
        if (buffer_append(&session->early, piece.base, piece.size) != ERR_OK) {
            conversation_cut(&session->conversation);
        } else if (session->early.size >= RELAY_FULL) {
            conversation_stop(&session->conversation);
        }
    }
}

static void on_finished(void *data, uint32_t id)
{
    struct command_session *session = data;

    if (is_kind(session, id, CHANNEL_STDIN) && !session->has_finished) {
        session->has_finished = true;
        if (session->phase == RUNNING) {
            finish_input(session);
        }
    }
}

static const struct channels_hooks channels_hooks = {.on_opened = on_opened,
    .on_data = on_data,
    .on_finished = on_finished,
    .on_reset = on_finished};

static void on_input(struct session *base, struct bytes chunk)
{
    struct command_session *session = of(base);

    conversation_feed(&session->conversation, chunk);
    if (session->phase == OPENING && session->opened == session->expected) {
        start(session);
    }
}

static void on_drained(struct session *base)
{
    struct command_session *session = of(base);

    if (session->phase == RUNNING) {
        read_output(session);
    }
    end_if_over(session);
}

static void on_timer_expired(void *data)
{
    struct command_session *session = data;
    const struct error error = {
        .code = ERR_TIMEOUT, .text = "timed out waiting for client to create streams"};

    if (session->is_leaving) {
        destroy(&session->session);
    } else if (session->phase == OPENING) {
        fail(session, &error);
    } else if (session->phase == RUNNING && session->has_exited) {
        tell_exit(session); /* Who still holds its output says nothing. */
    }
}

/* -- Life -------------------------------------------------------------------------------------- */

/* What the client has sent still goes to the command, which may read it to its end before it is
 * told to hang up. A terminal is gone with its client. */
static void leave(struct session *base)
{
    struct command_session *session = of(base);
    bool has_input = (session->opened & KIND(CHANNEL_STDIN)) != 0 && !session->exec.has_tty;
    bool is_under_way = session->phase == STARTING || session->phase == RUNNING;

    if (!has_input || !is_under_way || session->has_exited) {
        destroy(base);
        return;
    }
    session->is_leaving = true;
    session->has_finished = true;
    conversation_leave(&session->conversation);
    list_push_back(&session->shared->leaving, &base->leaving);
    if (session->phase == RUNNING) {
        finish_input(session);
        read_output(session);
        env_timer_start(session->timer, SESSION_LEAVE_MS, 0);
    }
}

static const struct session_ops ops = {
    .on_input = on_input, .on_drained = on_drained, .leave = leave, .destroy = destroy};

static unsigned kinds_of(const struct node_request *request, unsigned version)
{
    return KIND(CHANNEL_ERROR) | (request->has_stdin ? KIND(CHANNEL_STDIN) : 0) |
           (request->has_stdout ? KIND(CHANNEL_STDOUT) : 0) |
           (request->has_stderr ? KIND(CHANNEL_STDERR) : 0) |
           (request->has_tty && version >= RESIZE_VERSION ? KIND(CHANNEL_RESIZE) : 0);
}

enum err command_session_create(
    const struct session_options *options, struct session **out_session, struct error *error)
{
    const struct node_request *request = options->request;
    const struct runtime_exec exec = {.id = options->target->container_id,
        .command = request->command,
        .has_stdin = request->has_stdin,
        .has_stdout = request->has_stdout,
        .has_stderr = request->has_stderr,
        .has_tty = request->has_tty};
    struct command_session *session = calloc(1, sizeof *session);
    enum err err;

    if (session == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    session->session.ops = &ops;
    list_init(&session->session.leaving);
    session->shared = options->shared;
    session->is_attach = request->kind == NODE_REQUEST_ATTACH;
    session->ends_with_input =
        session->is_attach && (!options->target->is_stdin_once || options->target->has_tty);
    session->sources[0] = (struct source){.session = session, .kind = CHANNEL_STDOUT};
    session->sources[1] = (struct source){.session = session, .kind = CHANNEL_STDERR};
    buffer_init(&session->early, EARLY_MAX);
    arena_init(&session->arena, ARENA_MAX);
    err = runtime_copy_exec(&session->arena, &exec, &session->exec);
    if (err == ERR_OK) {
        err = env_timer_create(options->shared->env, on_timer_expired, session, &session->timer);
    }
    if (err == ERR_OK) {
        err = conversation_init(&session->conversation, options, &channels_hooks, session, error);
    } else {
        error_set(error, err, "cannot run the command: %s", err_text(err));
    }
    if (err != ERR_OK) {
        destroy(&session->session);
        return err;
    }
    session->expected = kinds_of(request, session->conversation.upgrade.version);
    env_timer_start(session->timer, COMMAND_OPEN_MS, 0);
    if (session->opened == session->expected) {
        start(session);
    }
    *out_session = &session->session;
    return ERR_OK;
}
