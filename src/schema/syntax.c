/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/syntax.h"

#include "base/check.h"
#include "base/ip.h"
#include "base/text.h"

#define LABEL_RULE                                                                                 \
    "a lowercase RFC 1123 label must consist of lower case alphanumeric characters or '-', and "   \
    "must start and end with an alphanumeric character (e.g. 'my-name',  or '123-abc', regex "     \
    "used for validation is '[a-z0-9]([-a-z0-9]*[a-z0-9])?')"
#define SUBDOMAIN_RULE                                                                             \
    "a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, '-' or "   \
    "'.', and must start and end with an alphanumeric character (e.g. 'example.com', regex used "  \
    "for validation is '[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*')"
#define NAME_RULE                                                                                  \
    "must consist of alphanumeric characters, '-', '_' or '.', and must start and end with an "    \
    "alphanumeric character (e.g. 'MyName',  or 'my.name',  or '123-abc', regex used for "         \
    "validation is '([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]')"
#define LABEL_VALUE_RULE                                                                           \
    "a valid label must be an empty string or consist of alphanumeric characters, '-', '_' or "    \
    "'.', and must start and end with an alphanumeric character (e.g. 'MyValue',  or "             \
    "'my_value',  or '12345', regex used for validation is "                                       \
    "'(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?')"
#define WILDCARD_RULE                                                                              \
    "a wildcard DNS-1123 subdomain must start with '*.', followed by a valid DNS subdomain, "      \
    "which must consist of lower case alphanumeric characters, '-' or '.' and end with an "        \
    "alphanumeric character (e.g. '*.example.com', regex used for validation is "                  \
    "'\\*\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*')"
#define CONFIG_KEY_RULE                                                                            \
    "a valid config key must consist of alphanumeric characters, '-', '_' or '.' (e.g. "           \
    "'key.name',  or 'KEY_NAME',  or 'key-name', regex used for validation is "                    \
    "'[-._a-zA-Z0-9]+')"
#define ENV_NAME_RULE                                                                              \
    "a valid environment variable name must consist only of printable ASCII characters other "     \
    "than '='"

enum { LABEL_MAX = 63, SUBDOMAIN_MAX = 253, PORT_NAME_MAX = 15 };

struct complaints {
    const char **texts;
    size_t count;
};

static void complain(struct complaints *complaints, const char *text)
{
    CHECK(complaints->count < SYNTAX_COMPLAINTS_MAX);
    complaints->texts[complaints->count++] = text;
}

static bool is_lower_or_digit(uint8_t c)
{
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9');
}

static bool is_letter_or_digit(uint8_t c)
{
    return is_lower_or_digit(c) || (c >= 'A' && c <= 'Z');
}

static bool is_label(struct bytes text)
{
    if (text.size == 0 || !is_lower_or_digit(text.base[0]) ||
        !is_lower_or_digit(text.base[text.size - 1])) {
        return false;
    }
    for (size_t i = 0; i < text.size; i++) {
        if (!is_lower_or_digit(text.base[i]) && text.base[i] != '-') {
            return false;
        }
    }
    return true;
}

/* Labels with dots between. */
static bool is_subdomain(struct bytes text)
{
    size_t start = 0;

    for (size_t i = 0; i <= text.size && text.size > 0; i++) {
        if (i == text.size || text.base[i] == '.') {
            if (!is_label(bytes_of(text.base + start, i - start))) {
                return false;
            }
            start = i + 1;
        }
    }
    return text.size > 0;
}

static void check_dns_label(struct bytes text, struct complaints *complaints)
{
    if (text.size > LABEL_MAX) {
        complain(complaints, "must be no more than 63 bytes");
    }
    if (!is_label(text)) {
        complain(complaints, is_subdomain(text) ? "must not contain dots" : LABEL_RULE);
    }
}

static void check_dns_subdomain(struct bytes text, struct complaints *complaints)
{
    if (text.size > SUBDOMAIN_MAX) {
        complain(complaints, "must be no more than 253 bytes");
    }
    if (!is_subdomain(text)) {
        complain(complaints, SUBDOMAIN_RULE);
    }
}

static bool is_name_part(struct bytes text)
{
    if (text.size == 0 || !is_letter_or_digit(text.base[0]) ||
        !is_letter_or_digit(text.base[text.size - 1])) {
        return false;
    }
    for (size_t i = 0; i < text.size; i++) {
        uint8_t c = text.base[i];

        if (!is_letter_or_digit(c) && c != '-' && c != '_' && c != '.') {
            return false;
        }
    }
    return true;
}

static void check_prefix(struct bytes prefix, struct complaints *complaints)
{
    if (prefix.size == 0) {
        complain(complaints, "prefix part must be non-empty");
        return;
    }
    if (prefix.size > SUBDOMAIN_MAX) {
        complain(complaints, "prefix part must be no more than 253 bytes");
    }
    if (!is_subdomain(prefix)) {
        complain(complaints, "prefix part " SUBDOMAIN_RULE);
    }
}

static void check_qualified_name(struct bytes text, struct complaints *complaints)
{
    const uint8_t *slash = text.size == 0 ? NULL : memchr(text.base, '/', text.size);
    struct bytes name = text;

    if (slash != NULL) {
        size_t size = (size_t)(slash - text.base);

        name = bytes_of(slash + 1, text.size - size - 1);
        if (name.size > 0 && memchr(name.base, '/', name.size) != NULL) {
            complain(complaints, "a qualified name " NAME_RULE
                                 " with an optional DNS subdomain prefix and '/' (e.g. "
                                 "'example.com/MyName')");
            return;
        }
        check_prefix(bytes_of(text.base, size), complaints);
    }
    if (name.size == 0) {
        complain(complaints, "name part must be non-empty");
    } else if (name.size > LABEL_MAX) {
        complain(complaints, "name part must be no more than 63 bytes");
    }
    if (!is_name_part(name)) {
        complain(complaints, "name part " NAME_RULE);
    }
}

static void check_label_value(struct bytes text, struct complaints *complaints)
{
    if (text.size > LABEL_MAX) {
        complain(complaints, "must be no more than 63 bytes");
    }
    if (text.size > 0 && !is_name_part(text)) {
        complain(complaints, LABEL_VALUE_RULE);
    }
}

/* A key that may become the name of a file. */
static void check_config_key(struct bytes text, struct complaints *complaints)
{
    bool is_right = text.size > 0;

    for (size_t i = 0; i < text.size; i++) {
        uint8_t c = text.base[i];

        is_right = is_right && (is_letter_or_digit(c) || c == '-' || c == '_' || c == '.');
    }
    if (text.size > SUBDOMAIN_MAX) {
        complain(complaints, "must be no more than 253 bytes");
    }
    if (!is_right) {
        complain(complaints, CONFIG_KEY_RULE);
    }
    if (bytes_are_equal(text, bytes_of_string("."))) {
        complain(complaints, "must not be '.'");
    } else if (bytes_are_equal(text, bytes_of_string(".."))) {
        complain(complaints, "must not be '..'");
    } else if (text.size > 2 && memcmp(text.base, "..", 2) == 0) {
        complain(complaints, "must not start with '..'");
    }
}

static void check_path_segment(struct bytes text, struct complaints *complaints)
{
    if (bytes_are_equal(text, bytes_of_string("."))) {
        complain(complaints, "may not be '.'");
    } else if (bytes_are_equal(text, bytes_of_string(".."))) {
        complain(complaints, "may not be '..'");
    }
    if (text.size > 0 && memchr(text.base, '/', text.size) != NULL) {
        complain(complaints, "may not contain '/'");
    }
    if (text.size > 0 && memchr(text.base, '%', text.size) != NULL) {
        complain(complaints, "may not contain '%'");
    }
}

static void check_port_name(struct bytes text, struct complaints *complaints)
{
    bool has_letter = false, is_right = text.size > 0, has_double = false;

    for (size_t i = 0; i < text.size; i++) {
        uint8_t c = text.base[i];

        has_letter = has_letter || (c >= 'a' && c <= 'z');
        is_right = is_right && (is_lower_or_digit(c) || c == '-');
        has_double = has_double || (i > 0 && c == '-' && text.base[i - 1] == '-');
    }
    if (text.size > PORT_NAME_MAX) {
        complain(complaints, "must be no more than 15 characters");
    }
    if (!is_right) {
        complain(
            complaints, "must contain only alpha-numeric characters (a-z, 0-9), and hyphens (-)");
    }
    if (!has_letter) {
        complain(complaints, "must contain at least one letter (a-z)");
    }
    if (has_double) {
        complain(complaints, "must not contain consecutive hyphens");
    }
    if (text.size > 0 && (text.base[0] == '-' || text.base[text.size - 1] == '-')) {
        complain(complaints, "must not begin or end with a hyphen");
    }
}

static void check_env_name(struct bytes text, struct complaints *complaints)
{
    bool is_right = text.size > 0;

    for (size_t i = 0; i < text.size; i++) {
        is_right = is_right && text.base[i] >= ' ' && text.base[i] <= '~' && text.base[i] != '=';
    }
    if (!is_right) {
        complain(complaints, ENV_NAME_RULE);
    }
}

/* Four numbers from 0 to 255 without leading zeros. */
static void check_ip(struct bytes text, struct complaints *complaints)
{
    struct ip ip;

    if (!ip_read(text, &ip)) {
        complain(complaints, "must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)");
    }
}

static void check_cidr(struct bytes text, struct complaints *complaints)
{
    struct ip_network network;
    struct bytes address;
    struct ip ip;

    if (!ip_network_read(text, &network)) {
        complain(complaints, "must be a valid CIDR value, (e.g. 10.9.8.0/24 or 2001:db8::/64)");
    } else if (text_next(&text, '/', &address) && ip_read(address, &ip) &&
               ip_compare(&ip, &network.base) != 0) {
        complain(complaints, "must not have bits set beyond the prefix length");
    }
}

/* RFC 1035, section 2.3.1. */
static void check_letter_label(struct bytes text, struct complaints *complaints)
{
    if (text.size > LABEL_MAX) {
        complain(complaints, "must be no more than 63 characters");
    }
    if (!is_label(text) || text.base[0] < 'a') {
        complain(complaints,
            "a DNS-1035 label must consist of lower case alphanumeric characters or '-', start "
            "with an alphabetic character, and end with an alphanumeric character (e.g. 'my-name', "
            " or 'abc-123', regex used for validation is '[a-z]([-a-z0-9]*[a-z0-9])?')");
    }
}

static void check_relative_path(struct bytes text, struct complaints *complaints)
{
    struct bytes part;

    if (text_begins(text, "/")) {
        complain(complaints, "must be a relative path");
    }
    while (text_next(&text, '/', &part)) {
        if (text_is(part, "..")) {
            complain(complaints, "must not contain '..'");
            return;
        }
    }
}

/* In a volume, names that begin with ".." are reserved for atomic updates. */
static void check_file_path(struct bytes text, struct complaints *complaints)
{
    check_relative_path(text, complaints);
    if (text_begins(text, "..") && !text_begins(text, "../")) {
        complain(complaints, "must not start with '..'");
    }
}

static void check_absolute_path(struct bytes text, struct complaints *complaints)
{
    if (!text_begins(text, "/")) {
        complain(complaints, "must be an absolute path");
    }
}

/* Whether `text` is a subdomain once its `extra` characters count as letters. */
static bool is_subdomain_with(struct bytes text, const char *extra)
{
    uint8_t copy[SUBDOMAIN_MAX];

    if (text.size > sizeof copy) {
        return false;
    }
    for (size_t i = 0; i < text.size; i++) {
        copy[i] = text.base[i] != 0 && strchr(extra, text.base[i]) != NULL ? 'a' : text.base[i];
    }
    return is_subdomain(bytes_of(copy, text.size));
}

static void check_csi_driver(struct bytes text, struct complaints *complaints)
{
    if (text.size > LABEL_MAX) {
        complain(complaints, SYNTAX_TOO_LONG);
    }
    if (!is_subdomain_with(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZ")) {
        complain(complaints,
            text.size > SUBDOMAIN_MAX ? "must be no more than 253 bytes" : SUBDOMAIN_RULE);
    }
}

static void check_search_domain(struct bytes text, struct complaints *complaints)
{
    if (text_is(text, ".")) {
        return;
    }
    text.size -= text.size > 0 && text.base[text.size - 1] == '.' ? 1 : 0;
    if (!is_subdomain_with(text, "_")) {
        check_dns_subdomain(text, complaints);
    }
}

static void check_header_name(struct bytes text, struct complaints *complaints)
{
    bool is_valid = text.size > 0;

    for (size_t i = 0; i < text.size; i++) {
        is_valid = is_valid && (is_letter_or_digit(text.base[i]) || text.base[i] == '-');
    }
    if (!is_valid) {
        complain(complaints,
            "a valid HTTP header must consist of alphanumeric characters or '-' (e.g. "
            "'X-Header-Name', regex used for validation is '[-A-Za-z0-9]+')");
    }
}

/* RFC 3720, section 3.2.6.3, and RFC 3980. */
static void check_iscsi_name(struct bytes text, struct complaints *complaints)
{
    static const char date[] = "iqn.0000-00.";
    size_t size = sizeof date - 1;
    bool is_valid;

    if (text_begins(text, "iqn")) {
        is_valid =
            text.size > size + 2 && memchr(text.base + size + 1, ':', text.size - size - 2) != NULL;
        for (size_t i = 0; is_valid && i < size; i++) {
            is_valid = date[i] == '0' ? text.base[i] >= '0' && text.base[i] <= '9'
                                      : text.base[i] == (uint8_t)date[i];
        }
    } else if (text_begins(text, "eui") || text_begins(text, "naa")) {
        is_valid = text.size == (text.base[0] == 'e' ? 20 : 36);
        for (size_t i = 4; i < text.size; i++) {
            is_valid = is_valid && is_letter_or_digit(text.base[i]);
        }
    } else {
        complain(complaints, "must be valid format starting with iqn, eui, or naa");
        return;
    }
    if (!is_valid) {
        complain(complaints, "must be valid format");
    }
}

/* A subdomain, or all names in one. */
static void check_host_name(struct bytes text, struct complaints *complaints)
{
    const char *others[SYNTAX_COMPLAINTS_MAX];
    struct complaints ignored = {.texts = others};

    if (text.size == 0 || memchr(text.base, '*', text.size) == NULL) {
        check_dns_subdomain(text, complaints);
        return;
    }
    if (text.size > SUBDOMAIN_MAX) {
        complain(complaints, "must be no more than 253 bytes");
    }
    if (text.size > 2 && memcmp(text.base, "*.", 2) == 0) {
        check_dns_subdomain(bytes_of(text.base + 2, text.size - 2), &ignored);
    }
    if (text.size <= 2 || memcmp(text.base, "*.", 2) != 0 || ignored.count > 0) {
        complain(complaints, WILDCARD_RULE);
    }
}

size_t syntax_check(
    enum schema_format format, struct bytes text, const char *out_complaints[SYNTAX_COMPLAINTS_MAX])
{
    struct complaints complaints = {.texts = out_complaints};

    switch (format) {
    case SCHEMA_FORMAT_NONE:
        break;
#define FORMAT(name)                                                                               \
    case SCHEMA_FORMAT_##name:                                                                     \
        check_##name(text, &complaints);                                                           \
        break;
#include "schema/rule.def"
    }
    return complaints.count;
}

bool syntax_is_right(enum schema_format format, struct bytes text)
{
    const char *complaints[SYNTAX_COMPLAINTS_MAX];

    return syntax_check(format, text, complaints) == 0;
}
