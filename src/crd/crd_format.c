/* SPDX-License-Identifier: Apache-2.0 */
#include "crd/crd_format.h"

#include "base/ip.h"
#include "base/text.h"
#include "base/text_match.h"
#include "cel/cel_function.h"
#include "schema/moment.h"
#include "schema/syntax.h"

enum { LABEL_SIZE_MAX = 63, HOST_SIZE_MAX = 255, ADDRESS_SIZE_MAX = 64, DIGITS_MAX = 19 };

#define HEX(count) "[[:xdigit:]]{" #count "}"
#define UUID(version, variant)                                                                     \
    "^" HEX(8) "-?" HEX(4) "-?" version HEX(3) "-?" variant HEX(3) "-?" HEX(12) "$"
#define MAC(separator)                                                                             \
    HEX(2)                                                                                         \
    "(?:" separator HEX(2) "){5}(?:(?:" separator HEX(2) "){2}(?:(?:" separator HEX(2) "){12})?)?"
#define DOTTED_MAC HEX(4) "(?:\\." HEX(4) "){2}(?:\\." HEX(4) "(?:(?:\\." HEX(4) "){6})?)?"
#define OCTET "\\s*(?:25[0-5]|2[0-4]\\d|1\\d\\d|[1-9]?\\d)\\s*"
#define BASE64 "[A-Za-z0-9+/]"
#define DATE "\\d{4}-\\d\\d-\\d\\d"
#define HOST_CHARACTER "[\\pL\\pS0-9]"

/* RFC 5322, with the UTF-8 of RFC 6532. */
#define ATOM "[^\\x00-\\x20\\x7f()<>\\[\\]:;@\\\\,.\"]+"
#define DOT_ATOM ATOM "(?:\\." ATOM ")*"
#define QUOTED "\"(?:[^\"\\\\\\r\\n]|\\\\.)+\""
#define ADDRESS "(?:" DOT_ATOM "|" QUOTED ")@(?:" DOT_ATOM "|\\[[[:xdigit:]:.]+\\])"
#define COMMENTS "[ \\t]*(?:\\([^()]*\\)[ \\t]*)*"

static bool contains(struct bytes text, char c)
{
    return text.size > 0 && memchr(text.base, c, text.size) != NULL;
}

/* The caller has checked that `text` starts with the DATE pattern. */
static bool is_calendar_date(struct bytes text)
{
    char midnight[] = "0000-00-00T00:00:00Z";
    struct moment moment;

    memcpy(midnight, text.base, strlen("0000-00-00"));
    return moment_parse(bytes_of_string(midnight), &moment) == ERR_OK;
}

static bool has_host_sizes(struct bytes text)
{
    struct bytes label;

    if (text.size > HOST_SIZE_MAX) {
        return false;
    }
    while (text_next(&text, '.', &label)) {
        if (label.size > LABEL_SIZE_MAX) {
            return false;
        }
    }
    return true;
}

/* Copy an address without its leading zeros, which the formats ipv4 and cidr allow but ip.h
 * rejects. Returns an empty text if `text` is too long. */
static struct bytes without_zeros(struct bytes text, uint8_t buffer[ADDRESS_SIZE_MAX])
{
    size_t size = 0;

    for (size_t i = 0; text.size <= ADDRESS_SIZE_MAX && i < text.size; i++) {
        bool is_first = size == 0 || contains(bytes_of_string(".:/"), (char)buffer[size - 1]);

        if (!is_first || text.base[i] != '0' || i + 1 == text.size ||
            !text_is_digit(text.base[i + 1])) {
            buffer[size++] = text.base[i];
        }
    }
    return bytes_of(buffer, size);
}

static bool is_ipv4(struct bytes text)
{
    uint8_t buffer[ADDRESS_SIZE_MAX];
    struct ip ip;

    return contains(text, '.') && ip_read(without_zeros(text, buffer), &ip);
}

static bool is_ipv6(struct bytes text)
{
    struct ip ip;

    return contains(text, ':') && ip_read(text, &ip);
}

static bool is_cidr(struct bytes text)
{
    uint8_t buffer[ADDRESS_SIZE_MAX];
    struct ip_network network;

    return ip_network_read(without_zeros(text, buffer), &network);
}

/* Extract the digits of `text`; with `has_ten`, X counts as 10. Returns their number, or 0 if there
 * are too many. */
static size_t digits_of(struct bytes text, bool has_ten, unsigned out_digits[DIGITS_MAX])
{
    size_t count = 0;

    for (size_t i = 0; i < text.size; i++) {
        if (text_is_digit(text.base[i]) || (has_ten && text.base[i] == 'X')) {
            if (count == DIGITS_MAX) {
                return 0;
            }
            out_digits[count++] = text.base[i] == 'X' ? 10 : (unsigned)(text.base[i] - '0');
        }
    }
    return count;
}

/* ISO 2108: a weighted sum of the digits. */
static bool has_isbn_checksum(struct bytes text)
{
    unsigned digits[DIGITS_MAX], sum = 0;
    size_t count = digits_of(text, true, digits);

    for (unsigned i = 0; i < count; i++) {
        sum += digits[i] * (count == 10 ? i + 1 : 1 + 2 * (i % 2));
    }
    return sum % (count == 10 ? 11 : 10) == 0;
}

/* A known issuer and length, and the Luhn checksum (ISO/IEC 7812). */
static bool is_credit_card(struct bytes text)
{
    static const struct {
        unsigned first, last; /* Range of the first four digits. */
        size_t count;
    } issuers[] = {{4000, 4999, 13}, {4000, 4999, 16}, {5100, 5599, 16}, {6011, 6011, 16},
        {6500, 6599, 16}, {3400, 3499, 15}, {3700, 3799, 15}, {3000, 3059, 14}, {3600, 3699, 14},
        {3800, 3899, 14}, {2131, 2131, 15}, {1800, 1800, 15}, {3500, 3599, 16}};
    unsigned digits[DIGITS_MAX], sum = 0, prefix = 0;
    size_t count = digits_of(text, false, digits);

    for (size_t i = 0; i < count; i++) {
        unsigned value = digits[i] * ((count - i) % 2 == 0 ? 2 : 1);

        sum += value > 9 ? value - 9 : value;
        prefix = i < 4 ? prefix * 10 + digits[i] : prefix;
    }
    for (size_t i = 0; i < sizeof issuers / sizeof issuers[0]; i++) {
        if (count == issuers[i].count && prefix >= issuers[i].first && prefix <= issuers[i].last) {
            return sum % 10 == 0;
        }
    }
    return false;
}

static bool is_short_name(struct bytes text)
{
    return syntax_is_right(SCHEMA_FORMAT_dns_label, text);
}

static bool is_long_name(struct bytes text)
{
    return syntax_is_right(SCHEMA_FORMAT_dns_subdomain, text);
}

#define ISBN10 "(?:[\\s-]*\\d){9}[\\s-]*[\\dX][\\s-]*"
#define ISBN13 "(?:[\\s-]*\\d){13}[\\s-]*"

static const struct crd_format formats[] = {
    {"bsonobjectid", "^" HEX(24) "$", NULL},
    {"byte", "^(?:" BASE64 "{4})*" BASE64 "{2}(?:==|" BASE64 "=|" BASE64 "{2})$", NULL},
    {"cidr", NULL, is_cidr},
    {"creditcard", NULL, is_credit_card},
    {"date", "^" DATE "$", is_calendar_date},
    {"datetime",
        "(?i)^" DATE "t(?:[01]\\d|2[0-3])(?::[0-5]\\d){2}(?:.\\d+)?(?:z|[-+]\\d\\d:\\d\\d)$",
        is_calendar_date},
    /* Go's "1h30m", or any text with an amount such as "3 days" in it. */
    {"duration",
        "(?i)^[-+]?0$|\\d\\.?\\s*(?:(?:[nuµm]?s|m|hr?|d|wk?)(?:[^a-zµ]|$)|nano|micro|milli|sec|min|"
        "hour|day|week)",
        NULL},
    {"email",
        "^[ \\t]*(?:" ADDRESS "|(?:(?:" ATOM "|\\.|" QUOTED ")[ \\t]*)*<" ADDRESS ">)" COMMENTS "$",
        NULL},
    {"hexcolor", "^#?" HEX(3) "(?:" HEX(3) ")?$", NULL},
    {"hostname",
        "^(?:" HOST_CHARACTER "-?" HOST_CHARACTER "*|(?:" HOST_CHARACTER "(?:-*" HOST_CHARACTER
        ")*\\.)+\\pL\\pL+)$",
        has_host_sizes},
    {"ipv4", NULL, is_ipv4},
    {"ipv6", NULL, is_ipv6},
    {"isbn", "^(?:" ISBN10 "|" ISBN13 ")$", has_isbn_checksum},
    {"isbn10", "^" ISBN10 "$", has_isbn_checksum},
    {"isbn13", "^" ISBN13 "$", has_isbn_checksum},
    {"k8slongname", NULL, is_long_name},
    {"k8sshortname", NULL, is_short_name},
    {"mac", "^(?:" MAC(":") "|" MAC("-") "|" DOTTED_MAC ")$", NULL},
    {"password", NULL, NULL},
    {"rgbcolor", "^rgb\\(" OCTET "," OCTET "," OCTET "\\)$", NULL},
    {"ssn", "^\\d{3}[- ]\\d\\d[- ]\\d{4}$", NULL},
    {"uri", NULL, cel_function_is_url},
    {"uuid", UUID(HEX(1), HEX(1)), NULL},
    {"uuid3", UUID("3", HEX(1)), NULL},
    {"uuid4", UUID("4", "[89abAB]"), NULL},
    {"uuid5", UUID("5", "[89abAB]"), NULL},
};

static bool is_named(struct bytes name, const char *word)
{
    for (size_t i = 0; i < name.size; i++) {
        if (name.base[i] != '-' && (*word == '\0' || name.base[i] != (uint8_t)*word++)) {
            return false;
        }
    }
    return *word == '\0';
}

const struct crd_format *crd_format_find(struct bytes name)
{
    for (size_t i = 0; name.size > 0 && i < sizeof formats / sizeof formats[0]; i++) {
        if (is_named(name, formats[i].name)) {
            return &formats[i];
        }
    }
    return NULL;
}

#define LABEL_TOO_LONG "must be no more than 63 bytes"
#define LABEL_MALFORMED                                                                            \
    "a DNS-1035 label must consist of lower case alphanumeric characters or '-', start with an "   \
    "alphabetic character, and end with an alphanumeric character (e.g. 'my-name',  or "           \
    "'abc-123', regex used for validation is '[a-z]([-a-z0-9]*[a-z0-9])?')"

const char *crd_format_label_error(struct bytes text, bool allows_upper_case)
{
    bool is_well_formed = text.size > 0;

    for (size_t i = 0; is_well_formed && i < text.size; i++) {
        uint8_t c = text.base[i];

        is_well_formed = (c >= 'a' && c <= 'z') || (allows_upper_case && c >= 'A' && c <= 'Z') ||
                         (i > 0 && (text_is_digit(c) || (c == '-' && i + 1 < text.size)));
    }
    if (text.size > LABEL_SIZE_MAX) {
        return is_well_formed ? LABEL_TOO_LONG : LABEL_TOO_LONG "," LABEL_MALFORMED;
    }
    return is_well_formed ? NULL : LABEL_MALFORMED;
}
