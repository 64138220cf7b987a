/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/up.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/sha256.h"
#include "base/trace.h"
#include "cli/errand.h"
#include "cli/keeper.h"
#include "cli/kubeconfig.h"
#include "cli/local/bridge_owner_linux.h"
#include "cli/local/cluster_name_linux.h"
#include "cli/local/host_monitor.h"
#include "cli/up_dir.h"
#include "cli/up_host_linux.h"
#include "cli/up_member.h"
#include "security/pki.h"
#include "server/data_dir.h"

enum {
    START_MS = 180000, /* For everything, on a slow machine. */
    LOOK_MS = 15000,   /* Between looks at the administrator's certificate. */
    GRACE_MS = 10000,
    NODE_GRACE_MS = 30000, /* Its pods stop first. */
    ASK_DELAY_MS = 20,
    ASK_TRIES = 500,
    OUTPUT_MAX = 64 << 10,
    NODES_DEFAULT = 1,
};

enum member_phase { WAITING, ASKING, STARTING, UP };

struct running {
    struct up *up;
    struct up_member member;
    enum member_phase phase;
    struct keeper *keeper;
    struct errand *asking; /* For a token. */
    const char *asking_words[12];
    unsigned failures; /* Before it was ever ready. */
    bool was_ready;
    bool is_told; /* To stop. */
    bool is_stopped;
};

enum phase { STARTING_ALL, RUNNING, LEAVING, GONE };

struct up {
    struct env *env;
    struct up_options options;
    enum phase phase;
    char dir[PATH_MAX];
    char program[PATH_MAX];
    char kubeconfig[PATH_MAX];
    char fresh[PATH_MAX]; /* Output of `errand`. */
    char trace[PATH_MAX];
    struct env_file *lock;
    struct bridge_lock bridge_lock;
    struct up_record record;
    unsigned servers, nodes; /* This time. */
    bool is_host_open;
    struct host_monitor monitor;
    bool is_new; /* The directory: where the beginning fails it goes again. */
    struct up_member_options member_options;
    struct running *members[UP_SERVERS_MAX + UP_NODES_MAX];
    unsigned members_count;
    struct errand *errand; /* Looks at the voters, then writes the kubeconfig. */
    const char *errand_words[8];
    char others[UP_SERVERS_MAX * ENV_ADDRESS_MAX]; /* The API of all servers but the first. */
    bool are_voters;
    uint8_t shown[SHA256_SIZE]; /* Of what the kubeconfig was made of. */
    struct env_timer *timer;    /* Ends the start; later looks for what is new, or ends all. */
    struct error error;         /* Why it stops. */
};

static void advance(struct up *up);

__attribute__((format(printf, 2, 3))) static void tell(struct up *up, const char *format, ...);

static void tell(struct up *up, const char *format, ...)
{
    char text[ERROR_TEXT_MAX + 32];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    up->options.on_progress(up->options.data, text);
}

/* -- The end ----------------------------------------------------------------------------------- */

static void finish(struct up *up)
{
    struct error error = {0};

    if (up->is_host_open && up_host_close(&up->record, &error) != ERR_OK &&
        up->error.code == ERR_OK) {
        up->error = error;
    }
    up->is_host_open = false;
    if (up_dir_sweep(up->env, up->dir, &error) != ERR_OK) {
        trace(TRACE_WARNING, "up", "%s", error.text);
    }
    bridge_owner_unlock(&up->bridge_lock);
    env_file_close(&up->lock);
    up->phase = GONE;
    up->options.on_stopped(up->options.data, &up->error);
}

/* Nodes go first: their agents say good-bye to the servers. */
static void leave_next(struct up *up)
{
    bool are_nodes_gone = true;
    bool are_all_gone = true;

    for (unsigned i = 0; i < up->members_count; i++) {
        const struct running *running = up->members[i];
        are_all_gone = are_all_gone && running->is_stopped;
        are_nodes_gone =
            are_nodes_gone && (running->is_stopped || running->member.kind != UP_MEMBER_NODE);
    }
    for (unsigned i = 0; i < up->members_count && are_nodes_gone; i++) {
        struct running *running = up->members[i];
        if (!running->is_stopped && !running->is_told) {
            running->is_told = true;
            keeper_stop(running->keeper);
        }
    }
    if (are_all_gone) {
        env_timer_start(up->timer, 0, 0);
    }
}

static void leave(struct up *up)
{
    if (up->phase == LEAVING || up->phase == GONE) {
        return;
    }
    up->phase = LEAVING;
    env_timer_stop(up->timer);
    host_monitor_stop(&up->monitor);
    errand_destroy(&up->errand);
    for (unsigned i = 0; i < up->members_count; i++) {
        struct running *running = up->members[i];
        errand_destroy(&running->asking);
        if (running->keeper == NULL) {
            running->is_stopped = true;
        } else if (running->member.kind == UP_MEMBER_NODE) {
            running->is_told = true;
            keeper_stop(running->keeper);
        }
    }
    leave_next(up);
}

void up_stop(struct up *up)
{
    leave(up);
}

static void fail(struct up *up, const struct error *error)
{
    if (up->error.code == ERR_OK) {
        up->error = *error;
    }
    leave(up);
}

static void look(struct up *up);

/* The start takes too long, or everything has ended; in between it is time to look. */
static void on_expired(void *data)
{
    struct up *up = data;
    struct error error = {0};

    if (up->phase == LEAVING) {
        finish(up);
        return;
    }
    if (up->phase == RUNNING) {
        look(up);
        return;
    }
    error_set(&error, ERR_TIMEOUT, "the cluster was not ready after %d s; see %s/*.trace",
        START_MS / 1000, up->options.dir);
    for (unsigned i = 0; i < up->members_count; i++) {
        if (up->members[i]->phase != UP) {
            error_set(&error, ERR_TIMEOUT, "%s was not ready after %d s; see %s",
                up->members[i]->member.name, START_MS / 1000, up->members[i]->member.trace);
            break;
        }
    }
    fail(up, &error);
}

/* -- Members ----------------------------------------------------------------------------------- */

static void on_member_ready(void *data, const char *rest)
{
    struct running *running = data;
    struct up *up = running->up;

    running->phase = UP;
    up->monitor.awaits_node &= running->member.kind != UP_MEMBER_NODE;
    running->failures = 0;
    running->was_ready = true;
    if (running->member.kind == UP_MEMBER_SERVER) {
        tell(up, "%s: the API is at %s", running->member.name, rest);
    } else {
        tell(up, "%s: %s", running->member.name, rest);
    }
    advance(up);
}

static void ask_token(struct running *running);

static void on_member_ended(void *data, const struct error *error, int exit_code, int signal)
{
    struct running *running = data;
    struct up *up = running->up;
    struct error failure = *error;
    char last_words[200];

    if (up->phase == LEAVING || up->phase == GONE) {
        return;
    }
    /* It has addresses by now that it must keep. */
    up_member_say(&running->member, &up->member_options);
    up_member_last_words(&running->member, up->env, last_words);
    if (error->code == ERR_OK) {
        error_set(&failure, ERR_UNAVAILABLE, "%s exited (%s %d): %s", running->member.name,
            signal != 0 ? "signal" : "exit code", signal != 0 ? signal : exit_code, last_words);
    }
    running->phase = STARTING;
    /* Restarts must not use up the attempts before the new token is there. */
    running->failures += !running->was_ready && running->asking == NULL;
    if (running->failures >= UP_TRIES_MAX) {
        fail(up, &failure);
        return;
    }
    tell(up, "%s; restarting it", failure.text);
    if (!running->was_ready && running->asking == NULL && running != up->members[0]) {
        /* Its token may have been used by a run that was interrupted. */
        ask_token(running);
    }
}

static void on_member_stopped(void *data)
{
    struct running *running = data;

    running->is_stopped = true;
    leave_next(running->up);
}

static void start_member(struct running *running)
{
    const struct keeper_options options = {.env = running->up->env,
        .args = running->member.words,
        .output = running->member.output,
        .trace = running->member.trace,
        .ready = running->member.ready,
        .grace_ms = running->member.kind == UP_MEMBER_NODE ? NODE_GRACE_MS : GRACE_MS,
        .on_ready = on_member_ready,
        .on_ended = on_member_ended,
        .on_stopped = on_member_stopped,
        .data = running};
    struct error error = {0};
    enum err err = ERR_OK;

    running->phase = STARTING;
    err = keeper_create(&options, &running->keeper);
    if (err != ERR_OK) {
        error_set(&error, err, "%s: %s", running->member.name, err_text(err));
        fail(running->up, &error);
        return;
    }
    keeper_start(running->keeper);
}

/* -- Tokens ------------------------------------------------------------------------------------ */

static void on_asked(void *data, const struct error *outcome)
{
    struct running *running = data;
    struct up *up = running->up;
    struct error error = *outcome;
    char last_words[200];

    errand_destroy(&running->asking);
    if (error.code == ERR_OK) {
        enum err err = env_path_rename(up->env, running->member.fresh, running->member.token);
        if (err != ERR_OK) {
            error_set(&error, err, "%s: %s", running->member.token, err_text(err));
        }
    } else {
        up_member_last_words(&running->member, up->env, last_words);
        error_set(&error, error.code, "cannot create a join token for %s: %s", running->member.name,
            last_words);
    }
    if (error.code != ERR_OK) {
        fail(up, &error);
    } else if (running->keeper == NULL) {
        start_member(running); /* Else it finds the new token by itself. */
    }
}

static void ask_token(struct running *running)
{
    struct up *up = running->up;
    bool is_server = running->member.kind == UP_MEMBER_SERVER;
    const char *const words[] = {up->program, is_server ? "member" : "token",
        is_server ? "add" : "create", "--data", up->members[0]->member.dir,
        is_server ? NULL : "--node", running->member.name, NULL};
    const struct errand_options options = {.env = up->env,
        .args = running->asking_words,
        .output = running->member.fresh,
        .trace = running->member.trace,
        .delay_ms = ASK_DELAY_MS,
        .tries_max = ASK_TRIES,
        .on_done = on_asked,
        .data = running};
    struct error error = {0};
    enum err err;

    memcpy(running->asking_words, words, sizeof words);
    running->phase = running->keeper == NULL ? ASKING : running->phase;
    err = errand_create(&options, &running->asking);
    if (err != ERR_OK) {
        error_set(&error, err, "%s: %s", running->member.name, err_text(err));
        fail(up, &error);
    }
}

/* -- The steps --------------------------------------------------------------------------------- */

static bool are_up(const struct up *up, enum up_member_kind kind)
{
    for (unsigned i = 0; i < up->members_count; i++) {
        if (up->members[i]->member.kind == kind && up->members[i]->phase != UP) {
            return false;
        }
    }
    return true;
}

static void begin_errand(struct up *up, const char *const *words, size_t size,
    bool (*is_good)(void *data), void (*on_done)(void *data, const struct error *error))
{
    const struct errand_options options = {.env = up->env,
        .args = up->errand_words,
        .output = up->fresh,
        .trace = up->trace,
        .delay_ms = ASK_DELAY_MS,
        .tries_max = START_MS / ASK_DELAY_MS,
        .is_good = is_good,
        .on_done = on_done,
        .data = up};
    struct error error = {0};
    enum err err;

    CHECK(size <= sizeof up->errand_words);
    memcpy(up->errand_words, words, size);
    err = errand_create(&options, &up->errand);
    if (err != ERR_OK) {
        error_set(&error, err, "%s", err_text(err));
        fail(up, &error);
    }
}

static bool do_all_vote(void *data)
{
    static const char voter[] = "\"role\":\"voter\"";
    struct up *up = data;
    AUTO(buffer_deinit) struct buffer text = {0};
    unsigned voters = 0;

    buffer_init(&text, OUTPUT_MAX);
    if (data_dir_read_path(up->env, up->fresh, &text, NULL) != ERR_OK ||
        buffer_append(&text, "", 1) != ERR_OK) {
        return false;
    }
    for (const char *at = (const char *)text.base; (at = strstr(at, voter)) != NULL; at++) {
        voters++;
    }
    return voters >= up->servers;
}

static void on_voting(void *data, const struct error *error)
{
    struct up *up = data;

    errand_destroy(&up->errand);
    if (error->code != ERR_OK) {
        fail(up, error);
        return;
    }
    up->are_voters = true;
    up->monitor.awaits_node = up->nodes > 0;
    tell(up, up->servers > 1 ? "all %u servers are voting members" : "the server is the leader",
        up->servers);
    advance(up);
}

/* Add the kubeconfig to the file that the user named, where the cluster may still have an authority
 * of some steps before. It goes on where that fails: the one in the data directory is there. */
static bool add_kubeconfig(struct up *up)
{
    AUTO(pki_secret_deinit) struct buffer made = {.size_max = KUBECONFIG_SIZE_MAX};
    AUTO(buffer_deinit) struct buffer former = {.size_max = DATA_FILE_SIZE_MAX};
    struct error error = {0};
    enum err err = data_dir_read(
        up->env, up->members[0]->member.dir, DATA_FILE_FORMER_AUTHORITIES, &former, &error);

    if (err == ERR_OK || err == ERR_NOT_FOUND) {
        err = data_dir_read_path(up->env, up->kubeconfig, &made, &error);
    }
    if (err == ERR_OK) {
        const struct kubeconfig added = {buffer_bytes(&made), buffer_bytes(&former)};
        err = kubeconfig_add(up->env, up->options.kubeconfig, &added, &error);
    }
    if (err != ERR_OK) {
        tell(up, "the kubeconfig was not modified: %s", error.text);
        return false;
    }
    return true;
}

/* What the kubeconfig is made of: its certificate, and the authorities that it trusts. */
static void hash_certificates(struct up *up, uint8_t out_hash[SHA256_SIZE])
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = 2 * DATA_FILE_SIZE_MAX};
    const char *dir = up->members[0]->member.dir;

    if (data_dir_read(up->env, dir, DATA_FILE_ADMIN_CERTIFICATE, &text, NULL) != ERR_OK ||
        data_dir_read(up->env, dir, DATA_FILE_AUTHORITY_CERTIFICATE, &text, NULL) != ERR_OK) {
        buffer_clear(&text);
    }
    sha256_of(buffer_bytes(&text), out_hash);
}

/* The cluster runs, and its server has renewed the certificate that is in our kubeconfigs. */
static void on_renewed(struct up *up, const struct error *error)
{
    if (error->code != ERR_OK) {
        tell(up, "cannot renew the kubeconfig: %s", error->text);
    } else if (up->options.kubeconfig == NULL || add_kubeconfig(up)) {
        tell(up, "updated the kubeconfig with the new certificate");
    }
}

static void on_configured(void *data, const struct error *error)
{
    struct up *up = data;
    struct error failure = *error;

    errand_destroy(&up->errand);
    if (failure.code == ERR_OK) {
        enum err err = env_path_rename(up->env, up->fresh, up->kubeconfig);
        if (err != ERR_OK) {
            error_set(&failure, err, "%s: %s", up->kubeconfig, err_text(err));
        }
    }
    if (up->phase == RUNNING) {
        on_renewed(up, &failure);
        return;
    }
    if (failure.code != ERR_OK) {
        fail(up, &failure);
        return;
    }
    up->phase = RUNNING;
    env_timer_start(up->timer, LOOK_MS, 0);
    up->options.on_ready(up->options.data, up->options.kubeconfig != NULL && add_kubeconfig(up)
                                               ? up->options.kubeconfig
                                               : up->kubeconfig);
}

/* Each has written where its API is into its data directory; without that it has no context. */
static void find_others(struct up *up)
{
    size_t size = 0;

    up->others[0] = '\0';
    for (unsigned i = 1; i < up->servers; i++) {
        AUTO(buffer_deinit) struct buffer api = {.size_max = ENV_ADDRESS_MAX - 1};

        if (data_dir_read(up->env, up->members[i]->member.dir, DATA_FILE_API_ADDRESS, &api, NULL) ==
            ERR_OK) {
            size += (size_t)snprintf(up->others + size, sizeof up->others - size, "%s%.*s",
                size > 0 ? "," : "", (int)api.size, (const char *)api.base);
        }
    }
}

static void ask_kubeconfig(struct up *up)
{
    find_others(up);
    hash_certificates(up, up->shown);
    const char *const words[] = {up->program, "kubeconfig", "--data", up->members[0]->member.dir,
        up->others[0] != '\0' ? "--others" : NULL, up->others, NULL};

    begin_errand(up, words, sizeof words, NULL, on_configured);
}

static void look(struct up *up)
{
    uint8_t hash[SHA256_SIZE];

    hash_certificates(up, hash);
    if (up->errand == NULL && memcmp(hash, up->shown, sizeof hash) != 0) {
        ask_kubeconfig(up);
    }
    if (up->phase == RUNNING) {
        env_timer_start(up->timer, LOOK_MS, 0);
    }
}

/* Start what can be started; see what is still missing. */
static void advance(struct up *up)
{
    const char *const members[] = {
        up->program, "member", "list", "--json", "--data", up->members[0]->member.dir, NULL};

    for (unsigned i = 0; i < up->members_count && up->phase == STARTING_ALL; i++) {
        struct running *running = up->members[i];
        bool is_node = running->member.kind == UP_MEMBER_NODE;
        if (running->phase != WAITING || (is_node && !up->are_voters)) {
            continue;
        }
        if (!up_member_needs_token(&running->member, up->env)) {
            start_member(running);
        } else if (up->members[i - 1]->phase == UP || is_node) {
            ask_token(running);
        }
    }
    if (up->phase != STARTING_ALL || !are_up(up, UP_MEMBER_SERVER) || up->errand != NULL) {
        return;
    }
    if (!up->are_voters) {
        begin_errand(up, members, sizeof members, do_all_vote, on_voting);
    } else if (are_up(up, UP_MEMBER_NODE)) {
        ask_kubeconfig(up);
    }
}

/* -- The beginning ----------------------------------------------------------------------------- */

static enum err write_record(struct up *up, struct error *error)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = UP_RECORD_TEXT_MAX};
    enum err err;

    err = up_record_encode(&up->record, &text);
    return err == ERR_OK
               ? data_dir_write(up->env, up->dir, DATA_FILE_UP_RECORD, buffer_bytes(&text), error)
               : error_set(error, err, "%s", err_text(err));
}

static enum err make_record(struct up *up, struct error *error)
{
    uint16_t chance[2];

    env_random(up->env, chance, sizeof chance);
    up->servers = up->options.servers != 0 ? (unsigned)up->options.servers : 1;
    up->nodes = up->options.has_nodes ? (unsigned)up->options.nodes : NODES_DEFAULT;
    up->record = (struct up_record){.name = cluster_name_choose(chance[0]),
        .subnet = (uint8_t)chance[1],
        .servers = up->servers,
        .nodes = up->nodes};
    return up->nodes > 0 ? up_host_choose(&up->record.subnet, error) : ERR_OK;
}

/* What was there before must fit what is wanted now. */
static enum err continue_record(struct up *up, struct error *error)
{
    struct up_record *record = &up->record;

    up->servers = up->options.servers != 0 ? (unsigned)up->options.servers : record->servers;
    up->nodes = up->options.has_nodes ? (unsigned)up->options.nodes : record->nodes;
    if (up->servers < record->servers) {
        return error_set(error, ERR_INVALID,
            "the cluster in %s has %" PRIu32 " servers and needs a quorum: use --servers %" PRIu32
            " or more",
            up->options.dir, record->servers, record->servers);
    }
    if (record->nodes == 0 && up->nodes > 0) {
        return error_set(error, ERR_INVALID,
            "the servers in %s listen on loopback, which nodes cannot reach: use --nodes with a "
            "new directory",
            up->options.dir);
    }
    record->servers = up->servers;
    record->nodes = up->nodes > record->nodes ? up->nodes : record->nodes;
    return ERR_OK;
}

static enum err take_dir(struct up *up, struct error *error)
{
    char path[PATH_MAX];
    char pid[16];
    struct bytes text;
    enum err err = env_dir_make(up->env, up->options.dir);

    if (err != ERR_OK && err != ERR_EXISTS) {
        return error_set(error, err, "%s: cannot create: %s", up->options.dir, err_text(err));
    }
    err = up_host_resolve(up->options.dir, up->dir, error);
    if (err == ERR_OK && strlen(up->dir) > UP_DIR_MAX) {
        err = error_set(error, ERR_TOO_BIG, "%s: the path is too long", up->dir);
    }
    if (err != ERR_OK) {
        return err;
    }
    snprintf(path, sizeof path, "%.*s/" UP_DIR_LOCK, UP_DIR_MAX, up->dir);
    err = env_file_open(up->env, path, ENV_FILE_CREATE | ENV_FILE_LOCK, &up->lock, error);
    if (err == ERR_BUSY) {
        return error_set(error, err,
            "reckon up is already running in %s; stop it with reckon up --down --data %s",
            up->options.dir, up->options.dir);
    }
    if (err != ERR_OK) {
        return err;
    }
    snprintf(pid, sizeof pid, "%d\n", up_host_pid());
    text = bytes_of_string(pid);
    err = env_file_truncate(up->lock, 0);
    if (err == ERR_OK) {
        err = env_file_write(up->lock, 0, &text, 1);
    }
    return err == ERR_OK ? ERR_OK : error_set(error, err, "%s: %s", path, err_text(err));
}

static enum err open_host(struct up *up, struct error *error)
{
    bool is_routed = false;
    enum err err;

    if (up->record.nodes == 0) {
        return ERR_OK;
    }
    err = up_host_open(&up->record, &is_routed, error);
    if (err != ERR_OK) {
        return err;
    }
    up->is_host_open = true;
    cluster_name_reserve((uint16_t)up->record.name);
    err = bridge_owner_mark(&up->record, up->dir, error);
    if (err != ERR_OK) {
        return err;
    }
    if (!is_routed) {
        tell(up, "10.244.0.0/16 has a conflicting route: pods are reachable only from nodes");
        bridge_owner_explain_route(up->options.on_progress, up->options.data);
    }
    up->monitor = (struct host_monitor){
        .record = &up->record, .on_progress = up->options.on_progress, .data = up->options.data};
    return host_monitor_start(&up->monitor, up->env, error);
}

static enum err add_member(
    struct up *up, enum up_member_kind kind, unsigned number, struct error *error)
{
    struct running *running = calloc(1, sizeof *running);

    if (running == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    running->up = up;
    up->members[up->members_count++] = running;
    return up_member_init(&running->member, &up->member_options, kind, number, error);
}

static enum err begin(struct up *up, struct error *error)
{
    enum err err = take_dir(up, error);

    if (err == ERR_OK && up->options.program == NULL) {
        err = up_host_program(up->program, error);
    } else if (err == ERR_OK) {
        snprintf(up->program, sizeof up->program, "%s", up->options.program);
    }
    if (err != ERR_OK) {
        return err;
    }
    snprintf(up->fresh, sizeof up->fresh, "%.*s/up.new", UP_DIR_MAX, up->dir);
    snprintf(up->trace, sizeof up->trace, "%.*s/up.trace", UP_DIR_MAX, up->dir);
    snprintf(up->kubeconfig, sizeof up->kubeconfig, "%.*s/kubeconfig", UP_DIR_MAX, up->dir);
    err = up_dir_read(up->env, up->dir, &up->record, error);
    if (err == ERR_NOT_FOUND) {
        *error = (struct error){0};
        up->is_new = true;
        err = make_record(up, error);
    } else if (err == ERR_OK) {
        err = continue_record(up, error);
    }
    if (err == ERR_OK && up->record.nodes > 0) {
        err = bridge_owner_lock(&up->record, &up->bridge_lock, error);
    }
    if (up->bridge_lock.is_held) {
        err = bridge_owner_remove_dead(up->options.on_progress, up->options.data, error);
    }
    up->record.forwards = up->record.forwards || (up->record.nodes > 0 && !up_host_forwards());
    /* From here on there is something to remove: remember how it is named. */
    if (err == ERR_OK) {
        err = write_record(up, error);
    }
    if (err == ERR_OK) {
        err = open_host(up, error);
    }
    up->member_options = (struct up_member_options){.env = up->env,
        .program = up->program,
        .dir = up->dir,
        .record = &up->record,
        .registry = up->options.registry,
        .service_cidr = up->options.service_cidr,
        .backup_to = up->options.backup_to,
        .certificate_minutes = up->options.certificate_minutes};
    for (unsigned i = 1; i <= up->servers && err == ERR_OK; i++) {
        err = add_member(up, UP_MEMBER_SERVER, i, error);
    }
    for (unsigned i = 1; i <= up->nodes && err == ERR_OK; i++) {
        err = add_member(up, UP_MEMBER_NODE, i, error);
    }
    return err;
}

/* As if nothing had been asked: the folder goes where it was made for this alone. */
static void undo(struct up *up)
{
    char path[PATH_MAX];
    struct error error = {0};

    if (up->is_host_open && up_host_close(&up->record, &error) != ERR_OK) {
        trace(TRACE_WARNING, "up", "%s", error.text);
    }
    if (up->is_new) {
        snprintf(path, sizeof path, "%.*s/up", UP_DIR_MAX, up->dir);
        up_dir_remove(up->env, path);
        snprintf(path, sizeof path, "%.*s/" UP_DIR_LOCK, UP_DIR_MAX, up->dir);
        up_dir_remove(up->env, path);
    }
    if (up->is_new && env_path_remove(up->env, up->dir) != ERR_OK) {
        trace(TRACE_INFO, "up", "%s contains other files and was not removed", up->dir);
    }
}

enum err up_create(
    struct env *env, const struct up_options *options, struct up **out_up, struct error *error)
{
    struct up *up = calloc(1, sizeof *up);
    enum err err;

    if (up == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    up->env = env;
    up->options = *options;
    err = env_timer_create(env, on_expired, up, &up->timer);
    if (err == ERR_OK) {
        err = begin(up, error);
    }
    if (err != ERR_OK) {
        undo(up);
        up_destroy(&up);
        return err;
    }
    env_timer_start(up->timer, START_MS, 0);
    advance(up);
    *out_up = up;
    return ERR_OK;
}

void up_destroy(struct up **pointer)
{
    struct up *up = *pointer;

    *pointer = NULL;
    if (up == NULL) {
        return;
    }
    errand_destroy(&up->errand);
    for (unsigned i = 0; i < up->members_count; i++) {
        errand_destroy(&up->members[i]->asking);
        keeper_destroy(&up->members[i]->keeper);
        free(up->members[i]);
    }
    bridge_owner_unlock(&up->bridge_lock);
    env_file_close(&up->lock);
    env_timer_destroy(&up->timer);
    host_monitor_stop(&up->monitor);
    free(up);
}
