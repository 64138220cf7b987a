/* SPDX-License-Identifier: Apache-2.0 */
#include "server/backup/s3_text.h"

#include <expat.h>
#include <limits.h>
#include <stdio.h>

#include "base/byte_order_mark.h"
#include "base/text.h"
#include "base/try.h"

/* -- Responses --------------------------------------------------------------------------------- */

struct parsing {
    XML_Parser parser;
    struct s3_response *response;
    s3_key_fn on_key;
    s3_version_fn on_version;
    struct s3_version version;
    void *data;
    unsigned depth;
    char text[S3_TEXT_MAX + 1]; /* The text of the current element. */
    size_t size;
    enum err err;
};

static void stop(struct parsing *parsing, enum err err)
{
    if (parsing->err == ERR_OK && err != ERR_OK) {
        parsing->err = err;
        (void)XML_StopParser(parsing->parser, XML_FALSE);
    }
}

static void on_element_started(void *data, const char *name, const char **attributes)
{
    struct parsing *parsing = data;

    (void)attributes;
    if (parsing->depth++ == 0) {
        parsing->response->is_listing =
            strcmp(name, "ListBucketResult") == 0 || strcmp(name, "ListVersionsResult") == 0;
    }
    parsing->size = 0;
}

static void on_text_read(void *data, const char *text, int size)
{
    struct parsing *parsing = data;

    if ((size_t)size > S3_TEXT_MAX - parsing->size) {
        stop(parsing, ERR_TOO_BIG);
        return;
    }
    memcpy(parsing->text + parsing->size, text, (size_t)size);
    parsing->size += (size_t)size;
}

static void copy_printable(char *out, size_t capacity, const char *text)
{
    size_t size = 0;

    for (; text[size] != '\0' && size + 1 < capacity; size++) {
        out[size] = (char)(text[size] >= ' ' && text[size] <= '~' ? text[size] : '?');
    }
    out[size] = '\0';
}

static void copy_version_id(struct parsing *parsing, char out[S3_VERSION_MAX + 1])
{
    if (snprintf(out, S3_VERSION_MAX + 1, "%s", parsing->text) > S3_VERSION_MAX) {
        stop(parsing, ERR_TOO_BIG);
    }
}

static void read_version(struct parsing *parsing, unsigned depth, const char *name)
{
    struct s3_version *version = &parsing->version;

    if (depth == 3 && strcmp(name, "Key") == 0) {
        memcpy(version->key, parsing->text, strlen(parsing->text) + 1);
    } else if (depth == 3 && strcmp(name, "VersionId") == 0) {
        copy_version_id(parsing, version->id);
    } else if (depth == 3 && strcmp(name, "IsLatest") == 0) {
        version->is_latest = strcmp(parsing->text, "true") == 0;
    } else if (depth == 2) {
        if (parsing->on_version != NULL &&
            (strcmp(name, "Version") == 0 || strcmp(name, "Contents") == 0)) {
            stop(parsing, parsing->on_version(parsing->data, version));
        }
        version->key[0] = version->id[0] = '\0';
        version->is_latest = true;
    }
}

static void on_element_ended(void *data, const char *name)
{
    struct parsing *parsing = data;
    struct s3_response *response = parsing->response;
    unsigned depth = parsing->depth--;

    parsing->text[parsing->size] = '\0';
    parsing->size = 0;
    if (parsing->err != ERR_OK) {
        return;
    }
    if (response->is_listing) {
        read_version(parsing, depth, name);
    }
    if (depth == 3 && response->is_listing && strcmp(name, "Key") == 0 && parsing->on_key != NULL) {
        stop(parsing, parsing->on_key(parsing->data, parsing->text));
    } else if (depth == 2 && strcmp(name, "IsTruncated") == 0) {
        response->is_truncated = strcmp(parsing->text, "true") == 0;
    } else if (depth == 2 && strcmp(name, "NextVersionIdMarker") == 0) {
        copy_version_id(parsing, response->version_marker);
    } else if (depth == 2 && strcmp(name, "Region") == 0) {
        copy_printable(response->region, sizeof response->region, parsing->text);
    } else if (depth == 2 && strcmp(name, "Endpoint") == 0) {
        copy_printable(response->endpoint, sizeof response->endpoint, parsing->text);
    } else if (depth == 2 && strcmp(name, "RetainUntilDate") == 0) {
        copy_printable(response->retained_until, sizeof response->retained_until, parsing->text);
    } else if (depth == 2 &&
               (strcmp(name, "NextContinuationToken") == 0 || strcmp(name, "NextKeyMarker") == 0)) {
        snprintf(response->token, sizeof response->token, "%s", parsing->text);
    } else if (depth == 2 && strcmp(name, "Code") == 0) {
        copy_printable(response->code, sizeof response->code, parsing->text);
    } else if (depth == 2 && strcmp(name, "Message") == 0) {
        copy_printable(response->message, sizeof response->message, parsing->text);
    }
}

/* Reject DTDs to rule out entity expansion attacks. S3 never sends one. */
static void on_doctype_started(
    void *data, const char *name, const char *system_id, const char *public_id, int has_subset)
{
    (void)name, (void)system_id, (void)public_id, (void)has_subset;
    stop(data, ERR_MALFORMED);
}

static enum err parse(struct bytes xml, s3_key_fn on_key, s3_version_fn on_version, void *data,
    struct s3_response *out_response)
{
    struct parsing parsing = {.response = out_response,
        .on_key = on_key,
        .on_version = on_version,
        .version.is_latest = true,
        .data = data};
    enum XML_Status status;

    *out_response = (struct s3_response){0};
    if (xml.size > INT_MAX) {
        return ERR_TOO_BIG;
    }
    parsing.parser = XML_ParserCreate(NULL);
    if (parsing.parser == NULL) {
        return ERR_NO_MEMORY;
    }
    XML_SetUserData(parsing.parser, &parsing);
    XML_SetElementHandler(parsing.parser, on_element_started, on_element_ended);
    XML_SetCharacterDataHandler(parsing.parser, on_text_read);
    XML_SetStartDoctypeDeclHandler(parsing.parser, on_doctype_started);
    status = XML_Parse(parsing.parser, (const char *)xml.base, (int)xml.size, XML_TRUE);
    XML_ParserFree(parsing.parser);
    TRY(parsing.err);
    return status != XML_STATUS_OK ? ERR_MALFORMED : ERR_OK;
}

enum err s3_response_parse(
    struct bytes xml, s3_key_fn on_key, void *data, struct s3_response *out_response)
{
    return parse(xml, on_key, NULL, data, out_response);
}

enum err s3_response_parse_versions(
    struct bytes xml, s3_version_fn on_version, void *data, struct s3_response *out_response)
{
    return parse(xml, NULL, on_version, data, out_response);
}

/* -- Credentials ------------------------------------------------------------------------------- */

static bool is_plain(struct bytes value)
{
    for (size_t i = 0; i < value.size; i++) {
        if (value.base[i] <= ' ' || value.base[i] > '~') {
            return false;
        }
    }
    return value.size <= S3_TEXT_MAX;
}

static bool read_setting(struct bytes line, struct s3_credentials *credentials)
{
    struct bytes name, *value;

    if (memchr(line.base, '=', line.size) == NULL || !text_next(&line, '=', &name)) {
        return false;
    }
    name = text_trim(name);
    if (text_is_alike(name, "aws_access_key_id")) {
        value = &credentials->access_key;
    } else if (text_is_alike(name, "aws_secret_access_key")) {
        value = &credentials->secret_key;
    } else if (text_is_alike(name, "aws_session_token")) {
        value = &credentials->session_token;
    } else {
        value = NULL;
    }
    if (value != NULL) {
        *value = text_trim(line);
    }
    return value == NULL || is_plain(*value);
}

enum err s3_credentials_parse(struct bytes text, const char *profile,
    struct s3_credentials *out_credentials, struct error *error)
{
    struct s3_credentials credentials = {0};
    struct bytes line;
    const char *section = profile != NULL ? profile : "default";
    bool is_in_section = strcmp(section, "default") == 0;

    text = byte_order_mark_skip(text);
    for (unsigned number = 1; text_next(&text, '\n', &line); number++) {
        line.size -= line.size > 0 && line.base[line.size - 1] == '\r';
        line = text_trim(line);
        if (line.size == 0 || line.base[0] == '#' || line.base[0] == ';') {
            continue;
        }
        if (line.base[0] == '[') {
            is_in_section = line.base[line.size - 1] == ']' &&
                            text_is(text_trim(bytes_of(line.base + 1, line.size - 2)), section);
        } else if (is_in_section && !read_setting(line, &credentials)) {
            return error_set(error, ERR_MALFORMED,
                "line %u is not \"name = value\" with a value of printable ASCII", number);
        }
    }
    if (credentials.access_key.size == 0 || credentials.secret_key.size == 0) {
        return error_set(error, ERR_MALFORMED, "the profile [%s] has no %s", section,
            credentials.access_key.size == 0 ? "aws_access_key_id" : "aws_secret_access_key");
    }
    *out_credentials = credentials;
    return ERR_OK;
}
