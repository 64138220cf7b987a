/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A server or a node of `reckon up`: where its things lie, and the words that start it.
 *
 * Owner    the caller's storage; init/deinit. The texts that `words` point to live in the member,
 *          in the options and in the record.
 * Thread   loop thread.
 */
#ifndef CLI_UP_MEMBER_H
#define CLI_UP_MEMBER_H

#include "base/env.h"
#include "cli/up_record.h"

#define UP_MEMBER_PATH_MAX 1280
#define UP_MEMBER_WORDS_MAX 32

enum up_member_kind { UP_MEMBER_SERVER, UP_MEMBER_NODE };

struct up_member {
    enum up_member_kind kind;
    unsigned number;                 /* From 1 on. */
    char name[24];                   /* "server1". */
    char dir[UP_MEMBER_PATH_MAX];    /* Its data directory. */
    char output[UP_MEMBER_PATH_MAX]; /* Its standard output. */
    char trace[UP_MEMBER_PATH_MAX];  /* Its standard error. */
    char token[UP_MEMBER_PATH_MAX];
    char fresh[UP_MEMBER_PATH_MAX]; /* A token that is being made. */
    char listen[64];
    char api[300];
    char registry[8];
    char certificate_minutes[24];
    const char *words[UP_MEMBER_WORDS_MAX]; /* NULL-ended. */
    const char *ready;                      /* How the line begins that says it is ready. */
};

struct up_member_options {
    struct env *env;
    const char *program; /* Path of reckon. */
    const char *dir;     /* Of `reckon up`, whole. */
    const struct up_record *record;
    uint16_t registry;            /* 0: none. */
    const char *service_cidr;     /* NULL: the usual one. */
    const char *backup_to;        /* NULL: no continuous backup. */
    uint64_t certificate_minutes; /* 0: as of servers. */
};

/* ERR_TOO_BIG: the path is too long. */
MUST_USE enum err up_member_init(struct up_member *member, const struct up_member_options *options,
    enum up_member_kind kind, unsigned number, struct error *error);

/* The words for its next start: a server keeps the addresses that it was given at the first. */
void up_member_say(struct up_member *member, const struct up_member_options *options);

/* It cannot begin without a token: it neither founds the cluster nor has one yet. */
bool up_member_needs_token(const struct up_member *member, struct env *env);

/* The last line that it said on standard error, "" where there is none. */
void up_member_last_words(const struct up_member *member, struct env *env, char out[200]);

#endif
