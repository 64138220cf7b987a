/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/syntax/completion.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/check.h"
#include "cli/syntax/help_text.h"

struct script {
    struct buffer *out;
    enum err err;
    struct subcommand subcommands[2 * SUBCOMMAND_COUNT]; /* An alias has its own row. */
    size_t count;
};

__attribute__((format(printf, 2, 3))) static void add(
    struct script *script, const char *format, ...)
{
    char line[1024];
    va_list args;
    int size;

    va_start(args, format);
    size = vsnprintf(line, sizeof line, format, args);
    va_end(args);
    CHECK(size >= 0 && (size_t)size < sizeof line);
    if (script->err == ERR_OK) {
        script->err = buffer_append(script->out, line, (size_t)size);
    }
}

/* Escape `text` for use between single quotes, and put a backslash before each `special`. */
static void add_quoted(struct script *script, const char *text, char special)
{
    for (; *text != '\0'; text++) {
        if (*text == '\'') {
            add(script, "'\\''");
        } else {
            add(script, *text == special ? "\\%c" : "%c", *text);
        }
    }
}

static bool has_flag(const struct subcommand *subcommand, int flag)
{
    return subcommand->has[flag];
}

/* Whether subcommand `at` is the first in the table that starts with its first word. */
static bool is_first_word(const struct script *script, size_t at)
{
    const char *words = script->subcommands[at].words;
    size_t size = strcspn(words, " ");

    for (size_t i = 0; i < at; i++) {
        const char *other = script->subcommands[i].words;
        if (strcspn(other, " ") == size && strncmp(other, words, size) == 0) {
            return false;
        }
    }
    return true;
}

/* -- bash -------------------------------------------------------------------------------------- */

static void write_bash(struct script *script)
{
    add(script, "# bash completion for reckon: source it\n_reckon()\n{\n"
                "    local typed=\"${COMP_WORDS[*]:1:2}\"\n    case $typed in\n");
    for (size_t i = 0; i < script->count; i++) {
        add(script, "    \"%s\"*)\n        COMPREPLY=($(compgen -W \"",
            script->subcommands[i].words);
        for (int flag = 0; flag < FLAG_COUNT; flag++) {
            if (has_flag(&script->subcommands[i], flag)) {
                add(script, "--%s ", arguments_flag(&script->subcommands[i], flag).name);
            }
        }
        add(script, "\" -- \"$2\"))\n        ;;\n");
    }
    add(script, "    *)\n        local words=(");
    for (size_t i = 0; i < script->count; i++) {
        add(script, "\"%s\" ", script->subcommands[i].words);
    }
    add(script,
        ")\n        COMPREPLY=($(printf '%%s\\n' \"${words[@]}\" |\n"
        "            awk -v at=\"$COMP_CWORD\" -v first=\"${COMP_WORDS[1]}\" -v typed=\"$2\" \\\n"
        "                '(at == 1 || $1 == first) && index($at, typed) == 1 {print $at}' "
        "|\n            sort -u))\n        ;;\n    esac\n}\n"
        "complete -o default -F _reckon reckon\n");
}

/* -- zsh --------------------------------------------------------------------------------------- */

static void write_zsh(struct script *script)
{
    add(script, "#compdef reckon\n_reckon()\n{\n    local -a found\n"
                "    if (( CURRENT == 2 )); then\n        found=(");
    for (size_t i = 0; i < script->count; i++) {
        const char *words = script->subcommands[i].words;
        if (is_first_word(script, i)) {
            add(script, "%.*s ", (int)strcspn(words, " "), words);
        }
    }
    add(script, ")\n        compadd -a found\n        return\n    fi\n"
                "    case \"${words[2]} ${words[3]}\" in\n");
    for (size_t i = 0; i < script->count; i++) {
        const struct subcommand *subcommand = &script->subcommands[i];
        bool has_two = strchr(subcommand->words, ' ') != NULL;
        add(script, "    '%s%s'*)\n        found=(", subcommand->words, has_two ? "" : " ");
        for (int flag = 0; flag < FLAG_COUNT; flag++) {
            if (has_flag(subcommand, flag)) {
                add(script, "\n            '--%s:", arguments_flag(subcommand, flag).name);
                add_quoted(script, arguments_flag(subcommand, flag).help, ':');
                add(script, "'");
            }
        }
        add(script, ")\n        _describe -o flag found\n        _files\n        ;;\n");
    }
    add(script, "    *)\n        case ${words[2]} in\n");
    for (size_t i = 0; i < script->count; i++) {
        const char *words = script->subcommands[i].words;
        size_t size = strcspn(words, " ");
        if (words[size] == '\0' || !is_first_word(script, i)) {
            continue;
        }
        add(script, "        %.*s) compadd", (int)size, words);
        for (size_t k = i; k < script->count; k++) {
            const char *other = script->subcommands[k].words;
            if (strncmp(other, words, size + 1) == 0) {
                add(script, " %s", other + size + 1);
            }
        }
        add(script, " ;;\n");
    }
    add(script, "        esac\n        ;;\n    esac\n}\n"
                "if [[ $funcstack[1] == _reckon ]]; then\n    _reckon \"$@\"\nelse\n"
                "    compdef _reckon reckon\nfi\n");
}

/* -- fish -------------------------------------------------------------------------------------- */

static void write_fish(struct script *script)
{
    add(script, "# Whether exactly these words follow reckon, ignoring flags.\n"
                "function __reckon_typed\n"
                "    set -l typed (commandline -opc | string match -v -- '-*')\n"
                "    test \"$typed[2..-1]\" = \"$argv\"\nend\n"
                "function __reckon_begins\n    set -l typed (commandline -opc)\n"
                "    string match -q -- \"$argv *\" \"$typed[2..-1] \"\nend\n");
    for (size_t i = 0; i < script->count; i++) {
        const struct subcommand *subcommand = &script->subcommands[i];
        const char *words = subcommand->words;
        size_t size = strcspn(words, " ");
        if (words[size] == ' ') {
            if (is_first_word(script, i)) {
                add(script, "complete -c reckon -f -n __reckon_typed -a %.*s\n", (int)size, words);
            }
            add(script, "complete -c reckon -f -n '__reckon_typed %.*s' -a %s -d '", (int)size,
                words, words + size + 1);
        } else {
            add(script, "complete -c reckon -f -n __reckon_typed -a %s -d '", words);
        }
        add_quoted(script, subcommand->summary, '\0');
        add(script, "'\n");
        for (int flag = 0; flag < FLAG_COUNT; flag++) {
            if (has_flag(subcommand, flag)) {
                add(script, "complete -c reckon -n '__reckon_begins %s' -l %s%s -d '", words,
                    arguments_flag(subcommand, flag).name,
                    arguments_flag(subcommand, flag).placeholder != NULL ? " -r" : "");
                add_quoted(script, arguments_flag(subcommand, flag).help, '\0');
                add(script, "'\n");
            }
        }
    }
}

static void list_subcommands(struct script *script)
{
    for (int i = 0; i < SUBCOMMAND_COUNT; i++) {
        const struct subcommand *subcommand = arguments_subcommand((enum subcommand_id)i);
        if (help_text_is_hidden(subcommand)) {
            continue;
        }
        script->subcommands[script->count++] = *subcommand;
        if (arguments_alias(subcommand) != NULL) {
            script->subcommands[script->count] = *subcommand;
            script->subcommands[script->count++].words = arguments_alias(subcommand);
        }
    }
}

enum err completion_write(const char *shell, struct buffer *out, struct error *error)
{
    static const struct {
        const char *name;
        void (*write)(struct script *script);
    } shells[] = {{"bash", write_bash}, {"zsh", write_zsh}, {"fish", write_fish}};
    struct script script = {.out = out};

    list_subcommands(&script);
    for (size_t i = 0; i < sizeof shells / sizeof shells[0]; i++) {
        if (strcmp(shells[i].name, shell) == 0) {
            shells[i].write(&script);
            return script.err == ERR_OK ? ERR_OK
                                        : error_set(error, script.err, "%s", err_text(script.err));
        }
    }
    return error_set(error, ERR_INVALID, "unknown shell \"%s\": use bash, zsh or fish", shell);
}
