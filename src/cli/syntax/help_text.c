/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/syntax/help_text.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/check.h"
#include "base/text.h"
#include "cli/output/word_wrap.h"

#define FLAGS_HINT "Run \"reckon SUBCOMMAND --help\" for its flags and examples.\n"

enum { WIDTH = 80, COMMON_COLUMN = 14, NAME_COLUMN = 21, FLAG_COLUMN = 26 };
enum { SECTION_ROW = -1, UNGROUPED_MAX = 25 };

/* What `reckon --help` lists. It must fit a screen of 40 lines. */
static const struct {
    const char *word; /* A subcommand, or the first word of several. NULL: `text` is a heading. */
    const char *text;
} common[] = {
    {NULL, "Get started"},
    {"up", "run a whole cluster on this machine"},
    {"init", "set up the first machine of a new cluster"},
    {"join", "add this machine to a cluster"},
    {"mirror", "record the history of an existing Kubernetes cluster"},
    {"kubeconfig", "print a kubeconfig for kubectl"},
    {NULL, "Find out what changed"},
    {"incidents", "list outages, the change that caused each, and how to undo it"},
    {"history", "list who changed an object, a type or a namespace"},
    {"show", "show one change or release"},
    {"diff", "show what changed between two revisions or times"},
    {"blame", "show who set each field of an object"},
    {"why", "trace an object's state back to the request that caused it"},
    {"ui", "open the web UI"},
    {NULL, "Make and undo changes"},
    {"apply", "apply manifests atomically"},
    {"revert", "undo one change or release, and keep the later ones"},
    {"rollback", "roll back an object, a namespace or the cluster"},
    {"undelete", "restore a deleted object or namespace"},
    {NULL, "Audit"},
    {"audit", "report on permissions, Secret reads, tokens, images and changes"},
    {"log", "show, export and verify the audit log"},
    {NULL, "Operate a cluster"},
    {"status", "show the status of a server and its cluster"},
    {"doctor", "check this machine and the cluster, and suggest fixes"},
    {"member", "list, add and remove servers"},
    {"token", "create, list and delete join tokens"},
    {"backup", "save a snapshot, or check a continuous backup"},
    {"restore", "restore a cluster from a backup"},
};

/* In a long help text, a flag is in the first group that has a prefix of its name. */
static const struct {
    const char *title, *prefixes;
} flag_groups[] = {{"Flags", ""},
    {"Authentication and authorization",
        "token-auth auth oidc- api-audiences enable-bootstrap service-account- anonymous- "
        "requestheader-"},
    {"Certificates and encryption", "pki- tls- certificate- encrypt"},
    {"Admission", "admission- enable-admission deny- default-not-ready default-unreachable"},
    {"Kubelets", "kubelet-"}, {"Audit log and alerts", "audit- witness incident-"},
    {"Storage and replication", "journal- max-state retention- heartbeat- election-"},
    {"Backup", "backup-"},
    {"Networking", "service- cluster- node-cidr pod-cidr pod-network cni- resolv- disable-kube "
                   "disable-network"},
    {"Node", "node- max-pods pod-max-pids system-reserved kube-reserved eviction- cgroup- "
             "allowed-unsafe "
             "runtime- default-runtime log-links"},
    {"Images", "insecure-registry private-registry disable-default-registry image-"}};

enum { FLAG_GROUPS = sizeof flag_groups / sizeof flag_groups[0] };

/* Headings and subcommands in the order of the table. */
static const struct {
    int subcommand;    /* The subcommand's ID, or SECTION_ROW. */
    const char *title; /* The section title; NULL starts the hidden subcommands. */
} rows[] = {
#define SECTION(title) {SECTION_ROW, title},
#define SUBCOMMAND(function, ...) {SUBCOMMAND_##function, NULL},
#include "cli/subcommand.def"
};

static const struct {
    enum subcommand_id subcommand;
    const char *arguments;
} examples[] = {
#define EXAMPLE(function, arguments) {SUBCOMMAND_##function, arguments},
#include "cli/subcommand.def"
};

enum { ROWS = sizeof rows / sizeof rows[0], EXAMPLES = sizeof examples / sizeof examples[0] };

static const char *const exit_codes[] = {[EXIT_CODE_OK] = "success",
    [EXIT_CODE_FAILED] = "failure",
    [EXIT_CODE_USAGE] = "invalid arguments",
    [EXIT_CODE_UNREACHED] = "no server reachable",
    [EXIT_CODE_DAMAGED] = "corrupt data found"};

enum { EXIT_CODES = sizeof exit_codes / sizeof exit_codes[0] };

struct text {
    struct buffer *out;
    enum err err; /* The first failure. */
};

__attribute__((format(printf, 2, 3))) static void add(struct text *text, const char *format, ...)
{
    char line[1024];
    va_list args;
    int size;

    va_start(args, format);
    size = vsnprintf(line, sizeof line, format, args);
    va_end(args);
    CHECK(size >= 0 && (size_t)size < sizeof line);
    if (text->err == ERR_OK) {
        text->err = buffer_append(text->out, line, (size_t)size);
    }
}

bool help_text_is_hidden(const struct subcommand *subcommand)
{
    const char *title = NULL;

    for (size_t i = 0; rows[i].subcommand != (int)subcommand->id; i++) {
        title = rows[i].subcommand == SECTION_ROW ? rows[i].title : title;
    }
    return title == NULL;
}

/* The flag as it is typed: "-n, --namespace NAME". */
static void write_flag(const struct arguments_flag *flag, char *out, size_t size)
{
    snprintf(out, size, "%s%s--%s%s%s", flag->short_form != NULL ? flag->short_form : "",
        flag->short_form != NULL ? ", " : "", flag->name, flag->placeholder != NULL ? " " : "",
        flag->placeholder != NULL ? flag->placeholder : "");
}

/* -- Help -------------------------------------------------------------------------------------- */

/* Add a term, and its description from `column` on, wrapped at WIDTH. */
static void add_item(struct text *text, const char *term, int column, const char *description)
{
    int at = 2 + (int)strlen(term);

    add(text, "  %s", term);
    if (at + 2 > column) {
        add(text, "\n");
        at = 0;
    }
    while (*description != '\0') {
        int size = (int)strcspn(description, " ");
        if (at > column && at + 1 + size > WIDTH) {
            add(text, "\n");
            at = 0;
        }
        add(text, "%*s%.*s", at < column ? column - at : 1, "", size, description);
        at = (at < column ? column : at + 1) + size;
        description += size + (description[size] == ' ');
    }
    add(text, "\n");
}

/* Add `words` after `label`, wrapped at WIDTH. A command continues on indented lines. */
static void add_wrapped(
    struct text *text, const char *label, const char *words, enum word_wrap kind)
{
    for (struct bytes rest = bytes_of_string(words); rest.size > 0;) {
        const struct bytes line = word_wrap_next(&rest, (unsigned)strlen(label), WIDTH, kind);
        const bool continues = kind == WORD_WRAP_COMMAND && rest.size > 0;

        add(text, "%s%.*s%s\n", label, TEXT_OF(line), continues ? WORD_WRAP_CONTINUATION : "");
        label = continues ? "      " : "";
    }
}

static size_t group_of(const char *name)
{
    for (size_t group = 1; group < FLAG_GROUPS; group++) {
        struct bytes rest = bytes_of_string(flag_groups[group].prefixes), prefix;

        while (text_next(&rest, ' ', &prefix)) {
            if (strncmp(name, (const char *)prefix.base, prefix.size) == 0) {
                return group;
            }
        }
    }
    return 0;
}

static bool sets_up_services(const struct subcommand *subcommand)
{
    return subcommand->id == SUBCOMMAND_init || subcommand->id == SUBCOMMAND_join;
}

static bool is_in_example(const struct subcommand *subcommand, const char *name)
{
    for (size_t i = 0; i < EXAMPLES; i++) {
        struct bytes rest = bytes_of_string(examples[i].arguments), word;

        while (examples[i].subcommand == subcommand->id && text_next(&rest, ' ', &word)) {
            if (text_begins(word, "--") && text_is(bytes_of(word.base + 2, word.size - 2), name)) {
                return true;
            }
        }
    }
    return false;
}

static bool is_described_by(enum subcommand_id id, int flag, const char *help)
{
    const struct subcommand *other = arguments_subcommand(id);

    return other->has[flag] && strcmp(arguments_flag(other, flag).help, help) == 0;
}

/* `init` and `join` leave the flags that they only pass on to the help of the services. */
static bool is_listed(const struct subcommand *subcommand, int flag)
{
    const struct arguments_flag own = arguments_flag(subcommand, flag);

    if (!subcommand->has[flag]) {
        return false;
    }
    if (!sets_up_services(subcommand) || flag == FLAG_help || is_in_example(subcommand, own.name)) {
        return true;
    }
    return !is_described_by(SUBCOMMAND_server, flag, own.help) &&
           !is_described_by(SUBCOMMAND_agent, flag, own.help);
}

static void add_flags(struct text *text, const struct subcommand *subcommand)
{
    unsigned count = 0;

    for (int i = 0; i < FLAG_COUNT; i++) {
        count += is_listed(subcommand, i);
    }
    for (size_t group = 0; group < FLAG_GROUPS; group++) {
        bool has_title = false;

        for (int i = 0; i < FLAG_COUNT; i++) {
            const struct arguments_flag flag = arguments_flag(subcommand, i);
            char term[96];

            if (!is_listed(subcommand, i) ||
                group != (count > UNGROUPED_MAX ? group_of(flag.name) : 0)) {
                continue;
            }
            if (!has_title) {
                add(text, "\n%s:\n", flag_groups[group].title);
                has_title = true;
            }
            write_flag(&flag, term, sizeof term);
            add_item(text, term, FLAG_COLUMN, flag.help);
        }
    }
}

/* Name the flags of the services that `subcommand` does not take. */
static void add_service_note(struct text *text, const struct subcommand *subcommand)
{
    char note[1024] =
        "It also takes the flags of \"reckon server --help\" and \"reckon agent --help\", except";
    const char *separator = "";

    for (int i = 0; i < FLAG_COUNT; i++) {
        const size_t size = strlen(note);

        if (!subcommand->has[i] && (arguments_subcommand(SUBCOMMAND_server)->has[i] ||
                                       arguments_subcommand(SUBCOMMAND_agent)->has[i])) {
            (void)snprintf(note + size, sizeof note - size, "%s --%s", separator,
                arguments_flag(subcommand, i).name);
            separator = ",";
        }
    }
    (void)snprintf(note + strlen(note), sizeof note - strlen(note), ".");
    add(text, "\n");
    add_wrapped(text, "", note, WORD_WRAP_TEXT);
}

/* List the subcommands whose first word is `group`. `heading` precedes them, if there are any. */
static void add_group(struct text *text, const char *heading, const char *group, bool with_hidden)
{
    for (int i = 0; i < SUBCOMMAND_COUNT; i++) {
        const struct subcommand *subcommand = arguments_subcommand((enum subcommand_id)i);
        const char *words = arguments_is_in_group(subcommand->words, group)
                                ? subcommand->words
                                : arguments_alias(subcommand);

        if (arguments_is_in_group(words, group) &&
            (with_hidden || !help_text_is_hidden(subcommand))) {
            add(text, "%s", heading);
            heading = "";
            add_item(text, words, NAME_COLUMN, subcommand->summary);
        }
    }
}

static void add_subcommand_help(struct text *text, const struct subcommand *subcommand)
{
    char summary[256];

    add(text, "usage: reckon %s%s%s [FLAG ...]\n", subcommand->words,
        subcommand->operands[0] != '\0' ? " " : "", subcommand->operands);
    if (arguments_alias(subcommand) != NULL) {
        add(text, "alias: reckon %s\n", arguments_alias(subcommand));
    }
    (void)snprintf(
        summary, sizeof summary, "%c%s.", toupper(subcommand->summary[0]), subcommand->summary + 1);
    add(text, "\n");
    add_wrapped(text, "", summary, WORD_WRAP_TEXT);
    add(text, "\nExamples:\n");
    for (size_t i = 0; i < EXAMPLES; i++) {
        if (examples[i].subcommand == subcommand->id) {
            add_wrapped(text, "  reckon ", examples[i].arguments, WORD_WRAP_COMMAND);
        }
    }
    add_flags(text, subcommand);
    if (sets_up_services(subcommand)) {
        add_service_note(text, subcommand);
    }
    add_group(text, "\nRelated subcommands:\n", subcommand->words, false);
}

static void add_overview(struct text *text)
{
    add(text, "usage: reckon SUBCOMMAND [FLAG ...]\n");
    for (size_t i = 0; i < ROWS && (rows[i].subcommand != SECTION_ROW || rows[i].title != NULL);
         i++) {
        const struct subcommand *subcommand;
        char line[256];
        if (rows[i].subcommand == SECTION_ROW) {
            add(text, "\n%s:\n", rows[i].title);
            continue;
        }
        subcommand = arguments_subcommand((enum subcommand_id)rows[i].subcommand);
        if (arguments_alias(subcommand) != NULL) {
            snprintf(line, sizeof line, "%s (alias: %s)", subcommand->summary,
                arguments_alias(subcommand));
        } else {
            snprintf(line, sizeof line, "%s", subcommand->summary);
        }
        add_item(text, subcommand->words, NAME_COLUMN, line);
    }
}

static void add_common(struct text *text)
{
    add(text, "usage: reckon SUBCOMMAND [FLAG ...]\n");
    for (size_t i = 0; i < sizeof common / sizeof common[0]; i++) {
        if (common[i].word == NULL) {
            add(text, "\n%s:\n", common[i].text);
        } else {
            add_item(text, common[i].word, COMMON_COLUMN, common[i].text);
        }
    }
    add(text, "\n" FLAGS_HINT "Run \"reckon help --all\" for all subcommands.\n");
}

static void add_footer(struct text *text)
{
    add(text, "\n" FLAGS_HINT "Exit codes:");
    for (int i = 0; i < EXIT_CODES; i++) {
        add(text, "%s%d %s%s", i == EXIT_CODE_DAMAGED ? "\n" : " ", i, exit_codes[i],
            i + 1 < EXIT_CODES ? "," : ".\n");
    }
}

enum err help_text_write(const struct subcommand *subcommand, const char *group, struct buffer *out)
{
    struct text text = {.out = out};

    if (subcommand != NULL) {
        add_subcommand_help(&text, subcommand);
    } else if (group != NULL) {
        add(&text, "usage: reckon %s SUBCOMMAND [FLAG ...]\n", group);
        add_group(&text, "\n", group, true);
        add_footer(&text);
    } else {
        add_common(&text);
    }
    return text.err;
}

enum err help_text_write_all(struct buffer *out)
{
    struct text text = {.out = out};

    add_overview(&text);
    add_footer(&text);
    return text.err;
}

/* -- The man page ------------------------------------------------------------------------------ */

/* Add a line of text. In man pages a minus is written as \-. */
static void add_escaped(struct text *text, const char *before, const char *plain)
{
    add(text, "%s", before);
    for (; *plain != '\0'; plain++) {
        add(text, *plain == '-' ? "\\-" : "%c", *plain);
    }
    add(text, "\n");
}

static void add_manual_subcommand(struct text *text, const struct subcommand *subcommand)
{
    add(text, ".SS reckon %s%s%s\n%c", subcommand->words,
        subcommand->operands[0] != '\0' ? " " : "", subcommand->operands,
        toupper(subcommand->summary[0]));
    add_escaped(text, "", subcommand->summary + 1);
    if (arguments_alias(subcommand) != NULL) {
        add(text, "(alias: reckon %s)\n", arguments_alias(subcommand));
    }
    for (size_t i = 0; i < EXAMPLES; i++) {
        if (examples[i].subcommand == subcommand->id) {
            add_escaped(text, ".PP\nExample: reckon ", examples[i].arguments);
        }
    }
    for (int i = 0; i < FLAG_COUNT; i++) {
        if (i != FLAG_help && subcommand->has[i]) {
            const struct arguments_flag flag = arguments_flag(subcommand, i);
            char term[96];
            write_flag(&flag, term, sizeof term);
            add_escaped(text, ".TP\n.B ", term);
            add_escaped(text, "", flag.help);
        }
    }
}

enum err help_text_write_manual(struct buffer *out)
{
    struct text text = {.out = out};

    add(&text,
        ".TH RECKON 1 \"\" \"reckon %s\"\n.SH NAME\n"
        "reckon \\- Kubernetes\\-compatible container orchestrator with history and rollback\n"
        ".SH SYNOPSIS\n.B reckon\n.I SUBCOMMAND\n.RI [ FLAG \" ...]\"\n.SH SUBCOMMANDS\n",
        RECKON_VERSION);
    for (int i = 0; i < SUBCOMMAND_COUNT; i++) {
        const struct subcommand *subcommand = arguments_subcommand((enum subcommand_id)i);
        if (!help_text_is_hidden(subcommand)) {
            add_manual_subcommand(&text, subcommand);
        }
    }
    add(&text,
        ".SH ENVIRONMENT\n.TP\n.B RECKON_DATA\nwhere to look for a data directory when "
        "\\-\\-data is absent (default: /var/lib/reckon)\n"
        ".TP\n.B PAGER\nthe pager for history queries on a terminal (default: less; empty: none)\n"
        ".TP\n.B NO_COLOR\nif not empty, turns colour off\n"
        ".TP\n.B TZ\nthe time zone of times that are typed without one\n.SH EXIT STATUS\n");
    for (int i = 0; i < EXIT_CODES; i++) {
        add(&text, ".TP\n%d\n%s\n", i, exit_codes[i]);
    }
    add(&text, ".SH SECURITY\nRevoke a lost certificate or token with\n.BR \"reckon revoke\" ,\n"
               "and a server's certificate with\n.BR \"reckon member remove\" .\n"
               "All servers and nodes reject it immediately.\n.PP\nAnyone who has\n.I pki/ca.key\n"
               "from a server's data directory can issue certificates that cannot be revoked. "
               "If that file is compromised, replace the CA as described in "
               "docs/security/certificates.md.\n");
    return text.err;
}
