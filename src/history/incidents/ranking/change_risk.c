/* SPDX-License-Identifier: Apache-2.0 */
#include "history/incidents/ranking/change_risk.h"

#include "base/auto.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "base/text_match.h"

enum { COMPARED_MAX = 8 << 10, MAGNITUDE = 4, WORD_MAX = 256 };

static const char *const cosmetic[] = {"log", "logging", "loglevel", "debug", "trace", "verbose",
    "release", "build", "commit", "revision", "checksum", "owner", "team", "description", "title",
    "banner", "motd", "contact", "note", "comment", "html", "css", "readme", NULL};
static const char *const critical[] = {"host", "port", "listen", "url", "uri", "addr", "address",
    "endpoint", "upstream", "server", "dsn", "proxy", "path", "file", "dir", "user", "password",
    "token", "secret", NULL};
static const char *const levels[] = {
    "trace", "debug", "info", "notice", "warn", "warning", "error", "fatal", NULL};

static bool is_word_byte(uint8_t byte)
{
    return text_is_letter(byte) || text_is_digit(byte) || byte == '_';
}

/* Whether a run of letters in `text` is one of `words`, in any case. */
static bool has_any(struct bytes text, const char *const *words)
{
    for (size_t begin = 0, end; begin < text.size; begin = end + 1) {
        for (end = begin; end < text.size && text_is_letter(text.base[end]);) {
            end++;
        }
        for (size_t i = 0; words[i] != NULL; i++) {
            if (text_is_alike(bytes_of(text.base + begin, end - begin), words[i])) {
                return true;
            }
        }
    }
    return false;
}

/* -- One setting ------------------------------------------------------------------------------- */

struct setting {
    struct bytes name, value;
    struct bytes line; /* The whole line, including indentation. */
};

/* Splits "30s" into 30 and "s". */
static bool read_number(struct bytes text, uint64_t *out_number, struct bytes *out_unit)
{
    size_t size = 0;

    while (size < text.size && text_is_digit(text.base[size])) {
        size++;
    }
    if (size == 0) {
        return false;
    }
    *out_unit = bytes_of(text.base + size, text.size - size);
    return text_read_uint(bytes_of(text.base, size), out_number);
}

static int rate_replacement(struct bytes name, struct bytes before, struct bytes after)
{
    uint64_t old_value = 0, new_value = 0;
    struct bytes old_unit = {0}, new_unit = {0};
    bool was_number = read_number(before, &old_value, &old_unit);
    bool is_number = read_number(after, &new_value, &new_unit);

    if (before.size <= strlen("\"warning\",") && has_any(before, levels)) {
        return has_any(after, levels) ? RISK_COSMETIC : RISK_HIGH;
    }
    if (has_any(name, cosmetic) && !has_any(name, critical)) {
        return RISK_COSMETIC;
    }
    if (after.size == 0 || (was_number && old_unit.size == 0 && !is_number)) {
        return RISK_SEVERE;
    }
    if (has_any(name, critical) || memmem(after.base, after.size, "://", 3) != NULL) {
        return RISK_HIGH;
    }
    return was_number && is_number && old_value > 0 && new_value > 0 &&
                   old_value / MAGNITUDE <= new_value && new_value / MAGNITUDE <= old_value &&
                   bytes_are_equal(old_unit, new_unit)
               ? RISK_LOW
               : RISK_MEDIUM;
}

static int rate_addition(struct bytes name)
{
    if (has_any(name, critical)) {
        return RISK_MEDIUM;
    }
    return has_any(name, cosmetic) ? RISK_COSMETIC : RISK_LOW;
}

static int rate_removal(struct bytes name)
{
    return has_any(name, cosmetic) ? RISK_LOW : RISK_HIGH;
}

/* -- Files ------------------------------------------------------------------------------------- */

/* Reads "name=value", "name: value" or "name value". Skips comments and empty lines. */
static bool next_setting(struct bytes *rest, struct setting *out_setting)
{
    struct bytes line;

    while (text_next(rest, '\n', &line)) {
        const struct bytes whole = line;
        size_t name = 0, value;

        line.size -= line.size > 0 && line.base[line.size - 1] == '\r';
        line = text_trim(line);
        if (line.size == 0 || line.base[0] == '#' || text_begins(line, "//")) {
            continue;
        }
        while (name < line.size && strchr("=: \t", line.base[name]) == NULL) {
            name++;
        }
        for (value = name; value < line.size && strchr("=: \t", line.base[value]) != NULL;) {
            value++;
        }
        *out_setting = (struct setting){
            bytes_of(line.base, name), bytes_of(line.base + value, line.size - value), whole};
        return true;
    }
    return false;
}

/* Finds a setting of that name, preferably with the same line. */
static bool find_setting(struct bytes file, const struct setting *wanted, struct setting *out_found)
{
    struct setting setting;
    bool is_found = false;

    while (next_setting(&file, &setting)) {
        if (bytes_are_equal(setting.name, wanted->name)) {
            is_found = true;
            *out_found = setting;
            if (bytes_are_equal(setting.line, wanted->line)) {
                break;
            }
        }
    }
    return is_found;
}

static void strip_common_lines(struct bytes *a, struct bytes *b)
{
    size_t size = a->size < b->size ? a->size : b->size, head = 0, tail = 0;

    for (size_t i = 0; i < size && a->base[i] == b->base[i]; i++) {
        head = a->base[i] == '\n' ? i + 1 : head;
    }
    for (size_t i = 1; i <= size - head && a->base[a->size - i] == b->base[b->size - i]; i++) {
        tail = a->base[a->size - i] == '\n' ? i : tail;
    }
    *a = bytes_of(a->base + head, a->size - head - tail);
    *b = bytes_of(b->base + head, b->size - head - tail);
}

static bool has_same_order(struct bytes a, struct bytes b)
{
    struct setting left, right;

    while (next_setting(&a, &left)) {
        if (!next_setting(&b, &right) || !bytes_are_equal(left.line, right.line)) {
            return false;
        }
    }
    return !next_setting(&b, &right);
}

static int rate_file(struct bytes before, struct bytes after)
{
    struct setting setting, other = {0};
    int worst = 0;

    if (after.size > 2 * before.size + WORD_MAX) {
        return RISK_HIGH;
    }
    strip_common_lines(&before, &after);
    if (before.size + after.size > COMPARED_MAX) {
        return RISK_MEDIUM;
    }
    for (struct bytes rest = after; next_setting(&rest, &setting);) {
        int risk;

        if (!find_setting(before, &setting, &other)) {
            risk = rate_addition(setting.name);
        } else if (bytes_are_equal(other.line, setting.line)) {
            risk = 0;
        } else if (bytes_are_equal(other.value, setting.value)) {
            risk = RISK_MEDIUM;
        } else {
            risk = rate_replacement(setting.name, other.value, setting.value);
        }
        worst = risk > worst ? risk : worst;
    }
    for (struct bytes rest = before; next_setting(&rest, &setting);) {
        int risk = find_setting(after, &setting, &other) ? 0 : rate_removal(setting.name);

        worst = risk > worst ? risk : worst;
    }
    if (worst > 0) {
        return worst;
    }
    return has_same_order(before, after) ? RISK_COSMETIC : RISK_MEDIUM;
}

/* -- Fields ------------------------------------------------------------------------------------ */

static struct bytes text_of(const struct doc *value)
{
    struct bytes text =
        value != NULL && value->type == DOC_STRING ? doc_bytes(value) : bytes_of(NULL, 0);

    while (text.size > 0 && strchr("\r\n", text.base[text.size - 1]) != NULL) {
        text.size--;
    }
    return text;
}

static bool is_file(struct bytes text)
{
    return text.size > 0 && (memchr(text.base, '\n', text.size) != NULL ||
                                memchr(text.base, '=', text.size) != NULL);
}

static int rate_field(struct bytes name, const struct diff_field *field)
{
    struct bytes before = text_of(field->before), after = text_of(field->after);

    if (field->before == NULL && field->after != NULL && field->after->type == DOC_STRING &&
        after.size == 0) {
        return RISK_MEDIUM;
    }
    if (field->before == NULL || field->after == NULL) {
        return field->before == NULL ? rate_addition(name) : rate_removal(name);
    }
    if (field->is_hidden || field->after->type != DOC_STRING) {
        return field->is_hidden ? RISK_HIGH : RISK_MEDIUM;
    }
    return is_file(before) && after.size > 0 ? rate_file(before, after)
                                             : rate_replacement(name, before, after);
}

int change_risk_of(struct bytes name, const struct diff_field *field, struct bytes program)
{
    int risk = rate_field(name, field);

    if (!change_risk_has_word(program, name)) {
        return risk;
    }
    /* The command line uses this setting, so adding it is risky: it overrides a default. */
    return field->before == NULL && risk > RISK_COSMETIC ? RISK_HIGH : risk + 1;
}

/* Whether the words include the name of a setting in one of the lines that only `file` has. */
static bool names_setting(const struct word_set *words, struct bytes file, struct bytes other)
{
    struct setting setting, found = {0};

    strip_common_lines(&file, &other);
    while (file.size + other.size <= COMPARED_MAX && next_setting(&file, &setting)) {
        if (word_set_has_all(words, setting.name) &&
            !(find_setting(other, &setting, &found) && bytes_are_equal(found.line, setting.line))) {
            return true;
        }
    }
    return false;
}

int change_risk_mention(
    const struct diff_field *field, const struct word_set *words, struct arena *arena)
{
    struct bytes before = change_risk_text(field->is_hidden ? NULL : field->before, arena);
    struct bytes after = change_risk_text(field->is_hidden ? NULL : field->after, arena);

    if (word_set_has_any(words, after, before)) {
        return MENTION_VALUE;
    }
    return word_set_has_any(words, before, after) ||
                   word_set_has_all(words, change_risk_name(field->path)) ||
                   (is_file(before) && is_file(after) && names_setting(words, after, before))
               ? MENTION_SETTING
               : 0;
}

bool change_risk_is_version(struct bytes path)
{
    static const char *const words[] = {
        "image", "tag", "version", "release", "build", "commit", "revision", "sha", NULL};
    const struct bytes name = change_risk_name(path);
    size_t end = name.size, begin;

    while (end > 0 && !text_is_letter(name.base[end - 1])) {
        end--;
    }
    for (begin = end; begin > 0 && text_is_letter(name.base[begin - 1]);) {
        begin--;
    }
    return end > 0 && has_any(bytes_of(name.base + begin, end - begin), words);
}

bool change_risk_is_version_value(const struct doc *value)
{
    const struct bytes text = text_of(value);
    const bool has_prefix = text_begins(text, "v");
    size_t at = has_prefix;
    unsigned dots = 0;

    while (at < text.size && text_is_digit(text.base[at])) {
        at++;
        if (at + 1 < text.size && text.base[at] == '.' && text_is_digit(text.base[at + 1])) {
            dots++;
            at++;
        }
    }
    return (dots == 2 || (has_prefix && dots == 1)) &&
           (at == text.size || text.base[at] == '-' || text.base[at] == '+');
}

static bool is_wording(struct bytes text)
{
    static const char *const switches[] = {"true", "false", "yes", "no", "on", "off", "enabled",
        "disabled", "always", "never", "none", "unlimited", NULL};

    for (size_t i = 0; i < text.size; i++) {
        if (!text_is_letter(text.base[i]) && text.base[i] != ' ') {
            return false;
        }
    }
    return text.size > 0 && !has_any(text, switches);
}

bool change_risk_is_wording(const struct diff_field *field)
{
    return !field->is_hidden && is_wording(text_of(field->before)) &&
           is_wording(text_of(field->after));
}

struct bytes change_risk_name(struct bytes path)
{
    const uint8_t *value =
        path.size == 0 ? NULL : memmem(path.base, path.size, "].value", strlen("].value"));
    size_t end = value != NULL ? (size_t)(value - path.base) + 1 : path.size, begin;
    bool is_bracketed = end > 0 && path.base[end - 1] == ']';

    end -= is_bracketed;
    for (begin = end; begin > 0 && path.base[begin - 1] != (is_bracketed ? '[' : '.');) {
        begin--;
    }
    return end == 0 ? path : bytes_of(path.base + begin, end - begin);
}

struct bytes change_risk_text(const struct doc *value, struct arena *arena)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = COMPARED_MAX};

    if (value == NULL || value->type == DOC_STRING) {
        return text_of(value);
    }
    return doc_json_encode(value, DOC_JSON_COMPACT, &text) == ERR_OK
               ? text_format(arena, "%.*s", TEXT_OF(buffer_bytes(&text)))
               : bytes_of(NULL, 0);
}

bool change_risk_has_word(struct bytes text, struct bytes word)
{
    for (size_t at = 0; word.size > 0 && word.size <= WORD_MAX && at < text.size; at++) {
        const uint8_t *found = memmem(text.base + at, text.size - at, word.base, word.size);

        if (found == NULL) {
            break;
        }
        at = (size_t)(found - text.base);
        if ((at == 0 || !is_word_byte(found[-1])) &&
            (at + word.size == text.size || !is_word_byte(found[word.size]))) {
            return true;
        }
    }
    return false;
}
