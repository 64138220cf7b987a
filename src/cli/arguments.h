/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What was typed on the command line, by the tables flag.def and subcommand.def; from these come
 * the help texts, the completion and the manual page, too.
 *
 * Owner    the caller's storage; texts point into argv.
 * Thread   any: pure functions.
 */
#ifndef CLI_ARGUMENTS_H
#define CLI_ARGUMENTS_H

#include "base/bytes.h"
#include "base/error.h"

#define ARGUMENTS_OPERANDS_MAX 256
#define ARGUMENTS_OBJECT_MAX 640
#define ARGUMENTS_LIST_MAX 4096
#define ARGUMENTS_NUMBER_SIZE 24

/* Exit codes of the program. */
enum exit_code {
    EXIT_CODE_OK = 0,
    EXIT_CODE_FAILED = 1,
    EXIT_CODE_USAGE = 2,
    EXIT_CODE_UNREACHED = 3, /* No server could be reached. */
    EXIT_CODE_DAMAGED = 4,   /* Damage was found. */
};

enum flag {
#define FLAG(field, name, kind, placeholder, min, max, help) FLAG_##field,
#include "cli/flag.def"
#undef FLAG
    FLAG_COUNT
};

/* What the server does with the path in a flag. */
enum path_use {
    PATH_USE_NONE,        /* The flag is no path. */
    PATH_USE_OTHER,       /* The server does not have the flag. */
    PATH_USE_INPUT,       /* It reads the file, which names no other files. */
    PATH_USE_KUBECONFIG,  /* It reads the file with client_config_load(). */
    PATH_USE_ADMISSION,   /* It reads the file with admission_config_load(). */
    PATH_USE_MANIFESTS,   /* It reads the manifests in the directory and below. */
    PATH_USE_PKI_DIR,     /* It reads the directory with adopted_keys_load(). */
    PATH_USE_OUTPUT_FILE, /* It writes the file, and others beside it. */
    PATH_USE_OUTPUT_DIR,  /* It writes in the directory. */
};

/* The values of a flag that may be repeated, with commas between them; "" if it is absent. */
struct flag_list {
    char text[ARGUMENTS_LIST_MAX];
};

struct arguments {
    /* One field per flag, of the type of its kind. */
#define FLAG_TYPE_SWITCH bool
#define FLAG_TYPE_TEXT const char *
#define FLAG_TYPE_LIST struct flag_list
#define FLAG_TYPE_PATH(use) FLAG_TYPE_TEXT
#define FLAG_TYPE_PATHS(use) FLAG_TYPE_LIST
#define FLAG_TYPE_CHOICE const char *
#define FLAG_TYPE_ADDRESS const char *
#define FLAG_TYPE_ADDRESS_OR_OFF const char *
#define FLAG_TYPE_ADDRESSES const char *
#define FLAG_TYPE_TOKEN const char *
#define FLAG_TYPE_NUMBER uint64_t
#define FLAG(field, name, kind, placeholder, min, max, help) FLAG_TYPE_##kind field;
#include "cli/flag.def"
#undef FLAG
    bool given[FLAG_COUNT];
    const char *unknown_flag; /* After a parse error: as typed, without dashes; or NULL. */
    const char *group; /* The word of whose subcommands help is asked for ("member"), or NULL. */
    const char *operands[ARGUMENTS_OPERANDS_MAX];
    int operands_count;
    char object[ARGUMENTS_OBJECT_MAX]; /* The operand TYPE/NAME, if it was typed as two words. */
};

enum subcommand_id {
#define SUBCOMMAND(function, ...) SUBCOMMAND_##function,
#include "cli/subcommand.def"
    SUBCOMMAND_COUNT
};

struct subcommand {
    enum subcommand_id id;
    const char *words;    /* "member add" */
    const char *operands; /* For people. */
    int operands_min;
    int operands_max;
    bool has[FLAG_COUNT]; /* Its flags. */
    const char *summary;
    enum exit_code (*run)(const struct arguments *arguments);
};

/* Find the subcommand and read what follows it. Where there is none `out_subcommand` is NULL:
 * ERR_NOT_FOUND. ERR_INVALID names the argument that is wrong. With --help nothing else is
 * required; ERR_OK without a subcommand is help on a group, or on everything. */
MUST_USE enum err arguments_parse(int argc, char **argv, struct arguments *out_arguments,
    const struct subcommand **out_subcommand, struct error *error);

/* The subcommand that a program of this name is: "rollback" of "kubectl-rollback", as kubectl calls
 * its plugins; NULL where it is none. */
const char *arguments_plugin(const char *program);

/* How many arguments after argv[0] are flags, with their values, that precede the subcommand. */
int arguments_count_leading(int argc, char **argv);

/* The flag that `typed` names, if the next argument is its value; else -1. `subcommand` may be
 * NULL for any. */
int arguments_find_value_flag(const struct subcommand *subcommand, const char *typed);

/* Set the flag `name` of the subcommand as a file of settings says it; one that was typed stays.
 * `value` stays where it is. ERR_INVALID names what is wrong. */
MUST_USE enum err arguments_settle(const struct subcommand *subcommand, struct arguments *arguments,
    struct bytes name, const char *value, struct error *error);

/* The value of a flag that was given, as it would be typed; "true" for a switch. It points into
 * `arguments`, argv or `number`. */
const char *arguments_value(
    const struct arguments *arguments, int flag, char number[ARGUMENTS_NUMBER_SIZE]);

/* The text of a list; NULL if the flag is absent. */
const char *arguments_list(const struct flag_list *list);

const struct subcommand *arguments_subcommand(enum subcommand_id id);

/* The subcommand's second name; NULL if it has none. */
const char *arguments_alias(const struct subcommand *subcommand);

/* Whether `words` ("member add") has several words, of which `group` is the first. Accepts NULL. */
bool arguments_is_in_group(const char *words, const char *group);

/* What a flag is; `placeholder` is NULL where it takes no value. */
struct arguments_flag {
    const char *name;
    const char *short_form; /* "-n", or NULL. */
    const char *placeholder;
    const char *help;
    enum path_use path_use;
};

/* The flag with the help text that fits `subcommand`. */
struct arguments_flag arguments_flag(const struct subcommand *subcommand, int flag);

/* All subcommands: one function each, defined where it is carried out. */
#define SUBCOMMAND(function, words, operands, operands_min, operands_max, flags, summary)          \
    enum exit_code run_##function(const struct arguments *arguments);
#include "cli/subcommand.def"

#endif
