/* SPDX-License-Identifier: Apache-2.0 */
/* Tokens, as the "Syntax" section of CEL's language definition gives them. */
#include "cel/cel_impl.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/number.h"
#include "base/text.h"
#include "base/text_match.h"
#include "base/utf8.h"

struct lexer {
    struct cel_compiler *compiler;
    size_t start, at;
};

void cel_reject(
    struct cel_compiler *compiler, enum err code, size_t offset, const char *format, ...)
{
    char text[ERROR_TEXT_MAX];
    size_t line = 1, column = 1;
    va_list arguments;

    if (cel_has_failed(compiler)) {
        return;
    }
    for (size_t i = 0; i < offset; i++) {
        uint8_t byte = compiler->source.base[i];

        line += byte == '\n';
        column = byte == '\n' ? 1 : column + ((byte & 0xc0) != 0x80);
    }
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    compiler->context.failure =
        error_set(compiler->error, code, "ERROR: <input>:%zu:%zu: %s", line, column, text);
}

static void reject(struct lexer *lexer, const char *what)
{
    cel_reject(lexer->compiler, ERR_MALFORMED, lexer->start, "Syntax error: %s", what);
}

/* Return the byte `ahead` bytes after the current position, or -1 past the end of the source. */
static int peek(const struct lexer *lexer, size_t ahead)
{
    struct bytes source = lexer->compiler->source;

    return lexer->at + ahead < source.size ? source.base[lexer->at + ahead] : -1;
}

static struct bytes consumed(const struct lexer *lexer)
{
    return bytes_of(lexer->compiler->source.base + lexer->start, lexer->at - lexer->start);
}

static bool is_one_of(int byte, const char *set)
{
    return byte > 0 && strchr(set, byte) != NULL;
}

static bool is_name_start(int byte)
{
    return byte == '_' || text_is_letter(byte);
}

/* Return the value of a hexadecimal digit, or 16 if `byte` is not one. */
static unsigned digit_of(int byte)
{
    if (byte >= '0' && byte <= '9') {
        return (unsigned)(byte - '0');
    }
    return is_one_of(byte, "abcdefABCDEF") ? (unsigned)((byte | 0x20) - 'a' + 10) : 16;
}

static void skip_digits(struct lexer *lexer)
{
    while (digit_of(peek(lexer, 0)) < 10) {
        lexer->at++;
    }
}

static bool skip_double(struct lexer *lexer)
{
    size_t integer_end, sign;

    skip_digits(lexer);
    integer_end = lexer->at;
    if (peek(lexer, 0) == '.' && digit_of(peek(lexer, 1)) < 10) {
        lexer->at++;
        skip_digits(lexer);
    }
    sign = is_one_of(peek(lexer, 1), "+-");
    if (is_one_of(peek(lexer, 0), "eE") && digit_of(peek(lexer, 1 + sign)) < 10) {
        lexer->at += 1 + sign;
        skip_digits(lexer);
    }
    return lexer->at > integer_end;
}

static struct cel_value read_number(struct lexer *lexer)
{
    bool is_hex = peek(lexer, 0) == '0' && peek(lexer, 1) == 'x' && digit_of(peek(lexer, 2)) < 16;
    unsigned base = is_hex ? 16 : 10;
    struct cel_value value = cel_uint(0);
    double number = 0;

    if (!is_hex && skip_double(lexer)) {
        if (number_read_float(consumed(lexer), &number) != ERR_OK) {
            reject(lexer, "invalid double literal");
        }
        return cel_double(number);
    }
    for (lexer->at = lexer->start + (is_hex ? 2 : 0); digit_of(peek(lexer, 0)) < base;
         lexer->at++) {
        if (__builtin_mul_overflow(value.natural, base, &value.natural) ||
            __builtin_add_overflow(value.natural, digit_of(peek(lexer, 0)), &value.natural)) {
            reject(lexer, "invalid int literal");
        }
    }
    if (is_one_of(peek(lexer, 0), "uU")) {
        lexer->at++;
    } else {
        value.kind = CEL_INT;
    }
    return value;
}

/* Decode the escape sequence after a backslash into `out`. Returns the number of bytes written,
 * which is always less than the length of the sequence. */
static size_t read_escape(struct lexer *lexer, bool is_bytes, uint8_t *out)
{
    static const char letters[] = "abfnrtv\\?\"'`", meanings[] = "\a\b\f\n\r\t\v\\?\"'`";
    int letter = peek(lexer, 0);
    bool is_octal = is_one_of(letter, "0123"), is_unicode = is_one_of(letter, "uU") && !is_bytes;
    unsigned base = is_octal ? 8 : 16, digits = is_octal ? 3 : 2;
    bool is_valid = is_octal || is_unicode || is_one_of(letter, "xX");
    uint32_t code = 0;

    lexer->at += !is_octal;
    if (is_one_of(letter, letters)) {
        *out = (uint8_t)meanings[strchr(letters, letter) - letters];
        return 1;
    }
    if (is_unicode) {
        digits = letter == 'u' ? 4 : 8;
    }
    for (; digits > 0 && is_valid; digits--, lexer->at++) {
        is_valid = digit_of(peek(lexer, 0)) < base;
        code = code * base + digit_of(peek(lexer, 0));
    }
    if (!is_valid || code > UTF8_CODE_MAX || (code >= 0xd800 && code <= 0xdfff)) {
        reject(lexer, "invalid escape sequence");
        return 0;
    }
    *out = (uint8_t)code;
    return is_bytes ? 1 : utf8_encode(code, out);
}

static bool is_at_quotes(const struct lexer *lexer, int quote, size_t count)
{
    return peek(lexer, 0) == quote &&
           (count == 1 || (peek(lexer, 1) == quote && peek(lexer, 2) == quote));
}

static struct cel_value read_string(struct lexer *lexer, bool is_bytes, bool is_raw)
{
    int quote = peek(lexer, 0);
    size_t quotes = is_at_quotes(lexer, quote, 3) ? 3 : 1, first = lexer->at + quotes, end,
           size = 0;
    uint8_t *text;

    for (lexer->at = first; !is_at_quotes(lexer, quote, quotes); lexer->at++) {
        if (peek(lexer, 0) < 0 || (quotes == 1 && is_one_of(peek(lexer, 0), "\r\n"))) {
            reject(lexer, "unterminated string");
            return cel_aborted();
        }
        lexer->at += !is_raw && peek(lexer, 0) == '\\';
    }
    end = lexer->at;
    text = cel_alloc(&lexer->compiler->context, end - first, 1);
    for (lexer->at = first; lexer->at < end && !cel_has_failed(lexer->compiler);) {
        int byte = peek(lexer, 0);

        lexer->at++;
        if (byte == '\\' && !is_raw) {
            size += read_escape(lexer, is_bytes, text + size);
        } else if (byte != '\r' || peek(lexer, 0) != '\n') {
            text[size++] = byte == '\r' ? '\n' : (uint8_t)byte;
        }
    }
    lexer->at = end + quotes;
    return cel_text(is_bytes ? CEL_BYTES : CEL_STRING, bytes_of(text, size));
}

static void read_word(struct lexer *lexer, struct cel_token *token)
{
    struct bytes word;

    while (is_name_start(peek(lexer, 0)) || digit_of(peek(lexer, 0)) < 10) {
        lexer->at++;
    }
    word = consumed(lexer);
    if (text_is(word, "true") || text_is(word, "false")) {
        token->value = cel_bool(text_is(word, "true"));
    } else if (text_is(word, "null")) {
        token->value.kind = CEL_NULL;
    } else {
        token->kind = text_is(word, "in") ? CEL_TOKEN_SYMBOL : CEL_TOKEN_NAME;
    }
}

static void read_symbol(struct lexer *lexer)
{
    int first = peek(lexer, 0), second = peek(lexer, 1);

    if ((is_one_of(first, "=!<>") && second == '=') ||
        (is_one_of(first, "&|") && second == first)) {
        lexer->at += 2;
    } else if (is_one_of(first, "()[]{}.,?:+-*/%!<>")) {
        lexer->at++;
    } else {
        reject(lexer, "unexpected character");
    }
}

static void skip_space(struct lexer *lexer)
{
    bool is_comment = false;

    for (; peek(lexer, 0) >= 0; lexer->at++) {
        int byte = peek(lexer, 0);

        is_comment = is_comment ? byte != '\n' : byte == '/' && peek(lexer, 1) == '/';
        if (!is_comment && !is_one_of(byte, " \t\r\n\f")) {
            break;
        }
    }
    lexer->start = lexer->at;
}

struct cel_token cel_read_token(struct cel_compiler *compiler, size_t offset)
{
    struct lexer lexer = {.compiler = compiler, .at = offset};
    struct cel_token token = {.kind = CEL_TOKEN_LITERAL};
    size_t is_bytes, is_raw;
    int first;

    skip_space(&lexer);
    first = peek(&lexer, 0);
    is_bytes = is_one_of(first, "bB");
    is_raw = is_one_of(peek(&lexer, is_bytes), "rR");
    if (first < 0) {
        token.kind = CEL_TOKEN_END;
    } else if (is_one_of(peek(&lexer, is_bytes + is_raw), "'\"")) {
        lexer.at += is_bytes + is_raw;
        token.value = read_string(&lexer, is_bytes, is_raw);
    } else if (digit_of(first) < 10 || (first == '.' && digit_of(peek(&lexer, 1)) < 10)) {
        token.value = read_number(&lexer);
    } else if (is_name_start(first)) {
        read_word(&lexer, &token);
    } else {
        token.kind = CEL_TOKEN_SYMBOL;
        read_symbol(&lexer);
    }
    if (cel_has_failed(compiler)) {
        return (struct cel_token){.kind = CEL_TOKEN_END, .offset = (uint32_t)compiler->source.size};
    }
    token.offset = (uint32_t)lexer.start;
    token.text = consumed(&lexer);
    return token;
}
