/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/up_member.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/auto.h"
#include "base/check.h"
#include "cli/up_host_linux.h"
#include "server/data_dir.h"

enum { LAST_WORDS_MAX = 200 };

static bool is_there(struct env *env, const char *path)
{
    AUTO(env_file_close) struct env_file *file = NULL;

    return env_file_open(env, path, ENV_FILE_READ_ONLY, &file, NULL) == ERR_OK;
}

bool up_member_needs_token(const struct up_member *member, struct env *env)
{
    return !(member->kind == UP_MEMBER_SERVER && member->number == 1) &&
           !is_there(env, member->token);
}

/* -- Words ------------------------------------------------------------------------------------- */

struct words {
    struct up_member *member;
    size_t count;
};

static void add(struct words *words, const char *first, const char *second)
{
    CHECK(words->count + 3 <= UP_MEMBER_WORDS_MAX);
    words->member->words[words->count++] = first;
    if (second != NULL) {
        words->member->words[words->count++] = second;
    }
    words->member->words[words->count] = NULL;
}

/* A server keeps the addresses that it had: its first ones are at a host with ports that are free.
 * Servers of a cluster without nodes need no bridge. */
static void find_addresses(struct up_member *member, const struct up_member_options *options)
{
    AUTO(buffer_deinit) struct buffer api = {0};
    char host[UP_HOST_ADDRESS_MAX] = "127.0.0.1";

    if (options->record->nodes > 0) {
        up_host_gateway(options->record, host);
    }
    snprintf(member->listen, sizeof member->listen, "%s:0", host);
    snprintf(member->api, sizeof member->api, "%s:0", host);
    buffer_init(&api, sizeof member->api - 1);
    if (data_dir_read(options->env, member->dir, DATA_FILE_API_ADDRESS, &api, NULL) == ERR_OK) {
        snprintf(member->api, sizeof member->api, "%.*s", (int)api.size, (const char *)api.base);
    }
}

static bool has_addresses(const struct up_member *member, struct env *env)
{
    AUTO(buffer_deinit) struct buffer addresses = {0};

    buffer_init(&addresses, DATA_FILE_SIZE_MAX);
    return data_dir_read(env, member->dir, DATA_FILE_ADDRESSES, &addresses, NULL) == ERR_OK;
}

/* setpriv(1) has the server end when we end, however that is. */
static void say_server(struct up_member *member, const struct up_member_options *options)
{
    struct words words = {.member = member};

    find_addresses(member, options);
    add(&words, "setpriv", NULL);
    add(&words, "--pdeathsig", "TERM");
    add(&words, options->program, "server");
    add(&words, "--data", member->dir);
    if (!has_addresses(member, options->env)) {
        add(&words, "--listen", member->listen);
    }
    add(&words, "--api", member->api);
    if (options->service_cidr != NULL) {
        add(&words, "--service-cidr", options->service_cidr);
    }
    if (options->backup_to != NULL) {
        add(&words, "--backup-to", options->backup_to);
    }
    if (options->certificate_minutes != 0) {
        snprintf(member->certificate_minutes, sizeof member->certificate_minutes, "%" PRIu64,
            options->certificate_minutes);
        add(&words, "--certificate-ttl-minutes", member->certificate_minutes);
    }
    if (member->number > 1) {
        add(&words, "--token-file", member->token);
    }
    member->ready = "API at ";
}

static void say_node(struct up_member *member, const struct up_member_options *options)
{
    struct words words = {.member = member};

    add(&words, options->program, "up");
    add(&words, "node", member->name);
    add(&words, "--data", options->dir);
    if (options->registry != 0) {
        snprintf(member->registry, sizeof member->registry, "%u", options->registry);
        add(&words, "--registry", member->registry);
    }
    member->ready = "node ";
}

void up_member_say(struct up_member *member, const struct up_member_options *options)
{
    if (member->kind == UP_MEMBER_SERVER) {
        say_server(member, options);
    } else {
        say_node(member, options);
    }
}

enum err up_member_init(struct up_member *member, const struct up_member_options *options,
    enum up_member_kind kind, unsigned number, struct error *error)
{
    const struct {
        char *path;
        const char *end;
    } paths[] = {{member->dir, ""}, {member->output, ".out"}, {member->trace, ".trace"},
        {member->token, ".token"}, {member->fresh, ".token.new"}};

    *member = (struct up_member){.kind = kind, .number = number};
    snprintf(member->name, sizeof member->name, "%s%u",
        kind == UP_MEMBER_SERVER ? "server" : "node", number);
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        int size = snprintf(
            paths[i].path, UP_MEMBER_PATH_MAX, "%s/%s%s", options->dir, member->name, paths[i].end);
        if (size < 0 || size >= UP_MEMBER_PATH_MAX) {
            return error_set(error, ERR_TOO_BIG, "%s: the path is too long", options->dir);
        }
    }
    up_member_say(member, options);
    return ERR_OK;
}

/* -- Last words -------------------------------------------------------------------------------- */

void up_member_last_words(const struct up_member *member, struct env *env, char out[LAST_WORDS_MAX])
{
    AUTO(env_file_close) struct env_file *file = NULL;
    char text[2 * LAST_WORDS_MAX + 1] = {0};
    uint64_t size;
    size_t got = 0;
    char *line;

    out[0] = '\0';
    if (env_file_open(env, member->trace, ENV_FILE_READ_ONLY, &file, NULL) != ERR_OK ||
        env_file_size(file, &size) != ERR_OK ||
        env_file_read(file, size > sizeof text - 1 ? size - (sizeof text - 1) : 0, text,
            sizeof text - 1, &got) != ERR_OK) {
        return;
    }
    while (got > 0 && (text[got - 1] == '\n' || text[got - 1] == '\0')) {
        text[--got] = '\0';
    }
    line = strrchr(text, '\n');
    snprintf(out, LAST_WORDS_MAX, "%.*s", LAST_WORDS_MAX - 1, line != NULL ? line + 1 : text);
}
