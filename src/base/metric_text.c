/* SPDX-License-Identifier: Apache-2.0 */
#include "base/metric_text.h"

#include "base/number.h"

enum { NANOS = 1000000000, DIGITS = 9 };

void metric_text_init(struct metric_text *text, struct buffer *out)
{
    *text = (struct metric_text){.out = out};
}

static void add(struct metric_text *text, struct bytes part)
{
    if (text->err == ERR_OK) {
        text->err = buffer_append(text->out, part.base, part.size);
    }
}

static void add_word(struct metric_text *text, const char *word)
{
    add(text, bytes_of_string(word));
}

void metric_text_family(
    struct metric_text *text, const char *name, const char *type, const char *help)
{
    const char *const words[] = {"# HELP ", name, " ", help, "\n# TYPE ", name, " ", type, "\n"};

    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        add_word(text, words[i]);
    }
}

void metric_text_begin(struct metric_text *text, const char *name, const char *suffix)
{
    text->has_labels = false;
    add_word(text, name);
    add_word(text, suffix);
}

static const char *escape_of(uint8_t byte)
{
    switch (byte) {
    case '\n':
        return "\\n";
    case '"':
        return "\\\"";
    default:
        return "\\\\";
    }
}

void metric_text_label(struct metric_text *text, const char *name, struct bytes value)
{
    size_t from = 0;

    add_word(text, text->has_labels ? "," : "{");
    text->has_labels = true;
    add_word(text, name);
    add_word(text, "=\"");
    for (size_t i = 0; i < value.size; i++) {
        uint8_t byte = value.base[i];

        if (byte == '\n' || byte == '"' || byte == '\\') {
            add(text, bytes_of(value.base + from, i - from));
            add_word(text, escape_of(byte));
            from = i + 1;
        }
    }
    if (value.size > from) {
        add(text, bytes_of(value.base + from, value.size - from));
    }
    add_word(text, "\"");
}

void metric_text_number(struct metric_text *text, struct bytes number)
{
    add_word(text, text->has_labels ? "} " : " ");
    add(text, number);
    add_word(text, "\n");
}

void metric_text_uint(struct metric_text *text, uint64_t value)
{
    char number[NUMBER_TEXT_MAX];

    metric_text_number(text, bytes_of(number, number_write_uint(value, number)));
}

void metric_text_int(struct metric_text *text, int64_t value)
{
    char number[NUMBER_TEXT_MAX];

    metric_text_number(text, bytes_of(number, number_write_int(value, number)));
}

void metric_text_seconds(struct metric_text *text, uint64_t nanos)
{
    char number[NUMBER_TEXT_MAX + DIGITS + 1];
    size_t size = number_write_uint(nanos / NANOS, number);
    uint64_t rest = nanos % NANOS;

    number[size] = '.';
    for (size_t i = DIGITS; i > 0; i--) {
        number[size + i] = (char)('0' + rest % 10);
        rest /= 10;
    }
    metric_text_number(text, bytes_of(number, size + 1 + DIGITS));
}

void metric_text_single(
    struct metric_text *text, const char *name, const char *type, const char *help, uint64_t value)
{
    metric_text_family(text, name, type, help);
    metric_text_begin(text, name, "");
    metric_text_uint(text, value);
}
