/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An S3 bucket, addressed by path.
 */
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/arena.h"
#include "base/auto.h"
#include "base/backoff.h"
#include "base/base64.h"
#include "base/libcurl.h"
#include "base/map.h"
#include "base/percent.h"
#include "base/sha256.h"
#include "base/text.h"
#include "base/timestamp.h"
#include "base/try.h"
#include "base/url_parts.h"
#include "security/pki.h"
#include "server/backup/backup_store.h"
#include "server/backup/s3_location.h"
#include "server/backup/s3_signature.h"
#include "server/backup/s3_text.h"
#include "server/config/reloaded_file.h"
#include "server/data_dir.h"

#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

enum {
    SETTING_MAX = 512,
    URL_MAX = 5 * S3_TEXT_MAX,
    PATH_SIZE = 4 * SETTING_MAX,
    REDIRECTS_MAX = 3,
    VERSIONS_SIZE_MAX = 1 << 30,
    RESPONSE_MAX = 8 << 20,
    CA_SIZE_MAX = 8 << 20,
    PAGES_MAX = 1 << 20,
    CONNECT_S = 5,
    STALL_S = 15, /* A transfer that stays below STALL_BYTES per second for this long fails. */
    STALL_BYTES = 1024,
    BACKOFF_FIRST_MS = 100,
    BACKOFF_MAX_MS = 5000
};

struct s3 {
    struct backup_store store;
    struct libcurl lib;
    bool is_loaded;
    CURL *curl;
    CURLSH *connections;
    CURLM *timer; /* An empty multi handle, polled only to sleep. */
    const char *scheme;
    struct s3_location location;
    char bucket[2 * SETTING_MAX + 4];        /* The bucket's path. */
    char prefix[SETTING_MAX + 2];            /* Empty, or ends with a slash. */
    const char *encryption, *encryption_key; /* For the headers of an upload; may be NULL. */
    struct map deleted; /* The version ID of each deleted object in the last listing, by name. */
    struct arena arena; /* Owns the contents of `deleted`. */
    struct reloaded_file credentials, ca;
    char region_hint[64]; /* The last response's x-amz-bucket-region. */
    char transport_error[CURL_ERROR_SIZE];
};

struct request {
    const char *method;
    const char *name;  /* The object; NULL for the bucket itself. */
    const char *query; /* Sorted and escaped; NULL: none. */
    struct bytes body;
    bool lists_versions; /* The first page. ERR_UNSUPPORTED: the service has no versioning. */
    bool is_listing;
    const char *range; /* The Range header, or NULL. */
    struct buffer *response;
};

static struct s3 *s3_of(struct backup_store *store)
{
    return (struct s3 *)(void *)store;
}

/* -- One request ------------------------------------------------------------------------------- */

static struct bytes text_or_none(const char *text)
{
    return bytes_of_string(text != NULL ? text : "");
}

/* Also reads the CA. The credentials are valid until the next call. */
static enum err load_credentials(
    struct s3 *s3, struct s3_credentials *out_credentials, struct error *error)
{
    const struct backup_store_options *options = &s3->store.options;
    enum err err;

    if (options->ca_file != NULL && reloaded_file_read(&s3->ca, s3->store.env, options->ca_file,
                                        CA_SIZE_MAX, error) != ERR_OK) {
        error_prefix(error, "--backup-s3-endpoint-ca");
        return ERR_INVALID;
    }
    /* libcurl would use the system's CAs in its place. */
    if (options->ca_file != NULL && s3->ca.text.size == 0) {
        return error_set(
            error, ERR_INVALID, "--backup-s3-endpoint-ca: %s is empty", options->ca_file);
    }

    if (options->credentials == NULL) {
        *out_credentials = (struct s3_credentials){text_or_none(options->access_key),
            text_or_none(options->secret_key), text_or_none(options->session_token)};
        return out_credentials->access_key.size > 0 && out_credentials->secret_key.size > 0
                   ? ERR_OK
                   : error_set(error, ERR_INVALID,
                         "S3 needs --backup-s3-credentials, or AWS_ACCESS_KEY_ID and "
                         "AWS_SECRET_ACCESS_KEY");
    }
    err = reloaded_file_read(
        &s3->credentials, s3->store.env, options->credentials, DATA_FILE_SIZE_MAX, error);
    if (err == ERR_OK) {
        err = s3_credentials_parse(
            buffer_bytes(&s3->credentials.text), options->profile, out_credentials, error);
        if (err != ERR_OK) {
            error_prefix(error, "%s", options->credentials);
        }
    }
    if (err != ERR_OK) {
        error_prefix(error, "--backup-s3-credentials");
    }
    return err == ERR_OK ? ERR_OK : ERR_INVALID;
}

static enum err read_credentials(
    struct s3 *s3, struct s3_credentials *out_credentials, struct error *error)
{
    TRY(load_credentials(s3, out_credentials, error));
    if (out_credentials->session_token.size > S3_TEXT_MAX) {
        return error_set(
            error, ERR_INVALID, "the S3 session token has more than %d bytes", S3_TEXT_MAX);
    }
    return ERR_OK;
}

static bool is_stopped(const struct s3 *s3)
{
    return s3->store.stop != NULL && beacon_see(s3->store.stop) != 0;
}

static int on_progress(void *data, curl_off_t a, curl_off_t b, curl_off_t c, curl_off_t d)
{
    (void)a, (void)b, (void)c, (void)d;
    return is_stopped(data);
}

static size_t on_header_read(char *base, size_t size, size_t count, void *data)
{
    struct s3 *s3 = data;
    struct bytes line = bytes_of(base, size * count), name, value;

    if (text_next(&line, ':', &name) && text_is_alike(name, "x-amz-bucket-region") &&
        text_next(&line, '\r', &value)) {
        snprintf(s3->region_hint, sizeof s3->region_hint, "%.*s", TEXT_OF(text_trim(value)));
    }
    return size * count;
}

static CURLcode set_options(struct s3 *s3, const struct request *request, const char *path)
{
    typeof(curl_easy_setopt) *set = s3->lib.curl_easy_setopt;
    CURL *curl = s3->curl;
    char text[URL_MAX + 2 * PATH_SIZE];

    s3->lib.curl_easy_reset(curl);
    snprintf(text, sizeof text, "%s://%s%s%s%s", s3->scheme, s3->location.host, path,
        request->query != NULL ? "?" : "", request->query != NULL ? request->query : "");
    (void)set(curl, CURLOPT_URL, text);
    (void)set(curl, CURLOPT_HEADERFUNCTION, on_header_read);
    (void)set(curl, CURLOPT_HEADERDATA, s3);
    (void)set(curl, CURLOPT_CUSTOMREQUEST, request->method);
    (void)set(curl, CURLOPT_NOSIGNAL, 1L);
    (void)set(curl, CURLOPT_USERAGENT, "reckon/" RECKON_VERSION);
    (void)set(curl, CURLOPT_PROTOCOLS_STR, "http,https");
    (void)set(curl, CURLOPT_CONNECTTIMEOUT, (long)CONNECT_S);
    (void)set(curl, CURLOPT_LOW_SPEED_TIME, (long)STALL_S);
    (void)set(curl, CURLOPT_LOW_SPEED_LIMIT, (long)STALL_BYTES);
    (void)set(curl, CURLOPT_WRITEFUNCTION, libcurl_write_to_buffer);
    (void)set(curl, CURLOPT_WRITEDATA, request->response);
    (void)set(curl, CURLOPT_XFERINFOFUNCTION, on_progress);
    (void)set(curl, CURLOPT_XFERINFODATA, s3);
    (void)set(curl, CURLOPT_NOPROGRESS, 0L);
    (void)set(curl, CURLOPT_ERRORBUFFER, s3->transport_error);
    if (s3->store.options.ca_file != NULL) {
        struct curl_blob ca = {s3->ca.text.base, s3->ca.text.size, CURL_BLOB_COPY};

        (void)set(curl, CURLOPT_CAINFO_BLOB, &ca);
    }
    if (request->body.size > 0) {
        (void)set(curl, CURLOPT_POSTFIELDSIZE, (long)request->body.size);
        (void)set(curl, CURLOPT_POSTFIELDS, request->body.base);
    }
    return libcurl_set_proxy(&s3->lib, curl, bytes_of_string(text));
}

static bool add_header(
    const struct s3 *s3, struct curl_slist **headers, const char *name, struct bytes value)
{
    char line[S3_TEXT_MAX + 64];
    struct curl_slist *longer;

    snprintf(line, sizeof line, "%s: %.*s", name, TEXT_OF(value));
    longer = s3->lib.curl_slist_append(*headers, line);
    *headers = longer != NULL ? longer : *headers;
    return longer != NULL;
}

/* A bucket with Object Lock refuses uploads without this checksum. */
static bool write_md5(struct bytes body, struct buffer *text)
{
    uint8_t digest[EVP_MAX_MD_SIZE];
    size_t size = 0;

    /* The "-fips" property makes MD5 available even if OpenSSL defaults to its FIPS provider. */
    return EVP_Q_digest(NULL, "MD5", "-fips", body.base, body.size, digest, &size) == 1 &&
           base64_encode(bytes_of(digest, size), text) == ERR_OK &&
           buffer_append(text, "", 1) == ERR_OK;
}

static bool add_headers(const struct s3 *s3, const struct request *request, const char *path,
    const struct s3_credentials *credentials, struct curl_slist **list)
{
    AUTO(buffer_deinit) struct buffer md5 = {.size_max = SETTING_MAX};
    AUTO(buffer_deinit) struct buffer authorization = {.size_max = S3_TEXT_MAX};
    const bool is_upload = strcmp(request->method, "PUT") == 0;
    bool is_added = !is_upload || write_md5(request->body, &md5);
    char hex[2 * SHA256_SIZE + 1] = "", token[S3_TEXT_MAX + 1];
    char now[TIMESTAMP_SIZE + 1], time[TIMESTAMP_SIZE];
    const struct s3_header headers[] = {{"content-md5", (const char *)md5.base},
        {"content-type", is_upload ? "application/octet-stream" : NULL},
        {"host", s3->location.host}, {"range", request->range}, {"x-amz-content-sha256", hex},
        {"x-amz-date", time}, {"x-amz-security-token", token},
        {"x-amz-server-side-encryption", is_upload ? s3->encryption : NULL},
        {"x-amz-server-side-encryption-aws-kms-key-id", is_upload ? s3->encryption_key : NULL}};
    const struct s3_signed_request signing = {.method = request->method,
        .path = path,
        .query = request->query != NULL ? request->query : "",
        .headers = headers,
        .headers_count = sizeof headers / sizeof *headers,
        .body_hash = hex,
        .time = time,
        .region = s3->location.region};
    uint8_t hash[SHA256_SIZE];

    sha256_of(request->body.size > 0 ? request->body : bytes_of_string(""), hash);
    text_write_hex(bytes_of(hash, sizeof hash), hex);
    snprintf(token, sizeof token, "%.*s", TEXT_OF(credentials->session_token));
    timestamp_write(env_wall_ms(s3->store.env), now);
    snprintf(time, sizeof time, "%.4s%.2s%.5s%.2s%.3s", now, now + 5, now + 8, now + 14, now + 17);
    for (size_t i = 0; is_added && i < signing.headers_count; i++) {
        const struct bytes value = text_or_none(headers[i].value);

        is_added = value.size == 0 || add_header(s3, list, headers[i].name, value);
    }
    return is_added && s3_signature_write(&signing, credentials, &authorization) == ERR_OK &&
           add_header(s3, list, "authorization", buffer_bytes(&authorization));
}

static CURLcode perform(
    struct s3 *s3, const struct request *request, const struct s3_credentials *credentials)
{
    struct curl_slist *headers = NULL;
    char path[PATH_SIZE];
    CURLcode code;

    if (request->name != NULL) {
        snprintf(path, sizeof path, "%s/%s%s", s3->bucket, s3->prefix, request->name);
    } else {
        snprintf(path, sizeof path, "%s", s3->bucket);
    }
    code = set_options(s3, request, path);
    buffer_clear(request->response);
    s3->transport_error[0] = s3->region_hint[0] = '\0';
    if (code == CURLE_OK && !add_headers(s3, request, path, credentials, &headers)) {
        code = CURLE_OUT_OF_MEMORY;
    }
    if (code == CURLE_OK) {
        (void)s3->lib.curl_easy_setopt(s3->curl, CURLOPT_HTTPHEADER, headers);
        code = libcurl_perform(&s3->lib, &s3->curl, &s3->connections);
    }
    s3->lib.curl_slist_free_all(headers);
    return code;
}

/* Amazon S3 can send invalid XML with the status 200. */
static enum err check_listing(struct bytes body, struct error *error)
{
    struct s3_response page;

    return s3_response_parse(body, NULL, NULL, &page) == ERR_OK && page.is_listing &&
                   (!page.is_truncated || page.token[0] != '\0')
               ? ERR_OK
               : error_set(error, ERR_UNAVAILABLE, "the response is not an S3 listing");
}

/* Map an HTTP status to an error. ERR_UNAVAILABLE means that a retry may succeed, and ERR_STALE
 * that the bucket's location was corrected. */
static enum err check_status(
    struct s3 *s3, const struct request *request, long status, struct error *error)
{
    const struct bytes body = buffer_bytes(request->response);
    struct s3_response response;
    enum err err = ERR_IO;

    if (status >= 200 && status < 300) {
        return request->is_listing ? check_listing(body, error) : ERR_OK;
    }
    (void)!s3_response_parse(body, NULL, NULL, &response);
    if (s3->region_hint[0] != '\0') {
        memcpy(response.region, s3->region_hint, sizeof response.region);
    }
    if ((status == 301 || status == 307 || status == 400) &&
        s3_location_follow(&s3->location, &response)) {
        err = ERR_STALE;
    } else if (response.endpoint[0] != '\0') {
        return error_set(error, err,
            "HTTP %ld %s: the bucket is at %s; correct --backup-s3-endpoint", status, response.code,
            response.endpoint);
    } else if (strcmp(response.code, "InvalidObjectState") == 0) {
        return error_set(error, BACKUP_ERR_ARCHIVED,
            "the object is in an archive storage class; thaw it with aws s3api restore-object. "
            "reckon backup verify lists all such files");
    } else if (status == 501) {
        err = request->lists_versions ? ERR_UNSUPPORTED : ERR_IO;
    } else if (status >= 500 || status == 429 || status == 408 ||
               strcmp(response.code, "RequestTimeout") == 0) {
        err = ERR_UNAVAILABLE;
    } else if (strcmp(response.code, "NoSuchKey") == 0 ||
               strcmp(response.code, "NoSuchVersion") == 0) {
        err = ERR_NOT_FOUND;
    }
    return error_set(error, err, "HTTP %ld %s%s%s", status, response.code,
        response.message[0] != '\0' ? ": " : "", response.message);
}

static enum err attempt(struct s3 *s3, const struct request *request, struct error *error)
{
    struct s3_credentials credentials;
    long status = 0;
    CURLcode code;

    TRY(read_credentials(s3, &credentials, error));
    code = perform(s3, request, &credentials);
    if (code == CURLE_WRITE_ERROR) {
        return error_set(error, ERR_TOO_BIG, "the response is larger than %zu bytes",
            request->response->size_max);
    }
    if (code != CURLE_OK) {
        bool is_lasting =
            code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE;

        return error_set(error, is_lasting ? ERR_TLS : ERR_UNAVAILABLE, "%s",
            s3->transport_error[0] != '\0' ? s3->transport_error
                                           : s3->lib.curl_easy_strerror(code));
    }
    (void)s3->lib.curl_easy_getinfo(s3->curl, CURLINFO_RESPONSE_CODE, &status);
    return check_status(s3, request, status, error);
}

static enum err follow_redirects(struct s3 *s3, const struct request *request, struct error *error)
{
    enum err err = ERR_STALE;

    for (unsigned i = 0; err == ERR_STALE && i <= REDIRECTS_MAX; i++) {
        err = attempt(s3, request, error);
    }
    return err == ERR_STALE ? ERR_IO : err;
}

static enum err send_request(struct s3 *s3, const struct request *request, struct error *error)
{
    uint64_t backoff_ms = 0;
    struct error failure = {0};
    enum err err = follow_redirects(s3, request, &failure);

    for (unsigned i = 0; err == ERR_UNAVAILABLE && i < s3->store.options.retries; i++) {
        if (is_stopped(s3)) {
            break;
        }
        (void)s3->lib.curl_multi_poll(s3->timer, NULL, 0,
            (int)backoff_next(s3->store.env, &backoff_ms, BACKOFF_FIRST_MS, BACKOFF_MAX_MS), NULL);
        err = follow_redirects(s3, request, &failure);
    }
    return err == ERR_OK
               ? ERR_OK
               : error_set(error, err, "%s %s/%s: %s",
                     request->name != NULL ? request->method : "cannot list", s3->store.options.url,
                     request->name != NULL ? request->name : "", failure.text);
}

/* -- Operations -------------------------------------------------------------------------------- */

/* Append a parameter, unless its value is NULL or empty. */
static void add_parameter(char query[URL_MAX], const char *name, const char *value)
{
    size_t size = strlen(query);

    if (value == NULL || value[0] == '\0' || size + strlen(name) + 2 >= URL_MAX) {
        return;
    }
    size += (size_t)snprintf(query + size, URL_MAX - size, "%s%s=", size > 0 ? "&" : "", name);
    for (; *value != '\0' && size + 3 < URL_MAX; value++) {
        size += percent_encode(bytes_of(value, 1), PERCENT_RESERVED, query + size);
    }
    query[size] = '\0';
}

static enum err put(
    struct backup_store *store, const char *name, struct bytes content, struct error *error)
{
    AUTO(buffer_deinit) struct buffer response = {.size_max = RESPONSE_MAX};

    (void)map_remove(&s3_of(store)->deleted, bytes_of_string(name));
    return send_request(s3_of(store),
        &(struct request){.method = "PUT", .name = name, .body = content, .response = &response},
        error);
}

static enum err get(
    struct backup_store *store, const char *name, struct buffer *out, struct error *error)
{
    struct s3 *s3 = s3_of(store);
    char query[URL_MAX] = "";

    add_parameter(query, "versionId", map_get(&s3->deleted, bytes_of_string(name)));
    return send_request(s3,
        &(struct request){.method = "GET",
            .name = name,
            .query = query[0] != '\0' ? query : NULL,
            .response = out},
        error);
}

/* Unlike HEAD, a GET explains its failure. */
static enum err probe(struct backup_store *store, const char *name, struct error *error)
{
    AUTO(buffer_deinit) struct buffer response = {.size_max = RESPONSE_MAX};

    return send_request(s3_of(store),
        &(struct request){
            .method = "GET", .name = name, .range = "bytes=0-0", .response = &response},
        error);
}

static enum err remove_object(struct backup_store *store, const char *name, struct error *error)
{
    AUTO(buffer_deinit) struct buffer response = {.size_max = RESPONSE_MAX};
    struct error failure = {0};
    enum err err = send_request(s3_of(store),
        &(struct request){.method = "DELETE", .name = name, .response = &response}, &failure);

    (void)map_remove(&s3_of(store)->deleted, bytes_of_string(name));
    return err == ERR_OK || err == ERR_NOT_FOUND ? ERR_OK
                                                 : error_set(error, err, "%s", failure.text);
}

/* -- Listings ---------------------------------------------------------------------------------- */

struct listing {
    struct s3 *s3;
    const char *prefix;
    bool has_versions;
    backup_store_name_fn on_name;
    void *data;
    char previous[S3_TEXT_MAX + 1]; /* The versions of a key come together, newest first. */
};

static enum err list_pages(struct listing *listing, s3_version_fn on_version, struct error *error)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = RESPONSE_MAX};
    struct s3_response page = {.is_truncated = true};

    for (unsigned i = 0; page.is_truncated; i++) {
        char query[URL_MAX] = "";
        enum err err;

        add_parameter(query, "continuation-token", listing->has_versions ? NULL : page.token);
        add_parameter(query, "delimiter", "/");
        add_parameter(query, "key-marker", listing->has_versions ? page.token : NULL);
        add_parameter(query, "list-type", listing->has_versions ? NULL : "2");
        add_parameter(query, "prefix", listing->prefix);
        if (listing->has_versions) {
            add_parameter(query, "version-id-marker", page.version_marker);
            snprintf(query + strlen(query), sizeof query - strlen(query), "&versions=");
        }
        TRY(send_request(listing->s3,
            &(struct request){.method = "GET",
                .query = query,
                .is_listing = true,
                .lists_versions = listing->has_versions && i == 0,
                .response = &body},
            error));
        err = i == PAGES_MAX
                  ? ERR_TOO_MANY
                  : s3_response_parse_versions(buffer_bytes(&body), on_version, listing, &page);
        if (err != ERR_OK) {
            return error_set(
                error, err, "cannot list %s: %s", listing->s3->store.options.url, err_text(err));
        }
    }
    return ERR_OK;
}

/* Sets `has_versions` to false if the service has none, and then lists nothing. */
static enum err list_versions(
    struct listing *listing, s3_version_fn on_version, struct error *error)
{
    struct error failure = {0};
    const enum err err = list_pages(listing, on_version, &failure);

    listing->has_versions = err != ERR_UNSUPPORTED;
    return err == ERR_OK || err == ERR_UNSUPPORTED ? ERR_OK
                                                   : error_set(error, err, "%s", failure.text);
}

static enum err note_deleted(struct s3 *s3, const char *name, const char *id)
{
    const size_t name_size = strlen(name), size = name_size + strlen(id) + 1;
    char *copy = arena_alloc(&s3->arena, size);

    if (copy == NULL) {
        return ERR_TOO_BIG;
    }
    snprintf(copy, size, "%s%s", name, id);
    return map_set(&s3->deleted, bytes_of(copy, name_size), copy + name_size);
}

static enum err on_version_listed(void *data, const struct s3_version *version)
{
    struct listing *listing = data;
    const size_t size = strlen(listing->prefix);

    if (strncmp(version->key, listing->prefix, size) != 0 ||
        strcmp(version->key, listing->previous) == 0) {
        return ERR_OK;
    }
    snprintf(listing->previous, sizeof listing->previous, "%s", version->key);
    if (!version->is_latest) {
        TRY(note_deleted(listing->s3, version->key + size, version->id));
    }
    return listing->on_name(listing->data, version->key + size);
}

static void forget_deleted(struct s3 *s3)
{
    uint8_t seed[SIPHASH_KEY_SIZE];

    env_random(s3->store.env, seed, sizeof seed);
    map_deinit(&s3->deleted);
    arena_deinit(&s3->arena);
    map_init(&s3->deleted, seed, MAP_COUNT_MAX);
    arena_init(&s3->arena, VERSIONS_SIZE_MAX);
}

static enum err list(
    struct backup_store *store, backup_store_name_fn on_name, void *data, struct error *error)
{
    struct s3 *s3 = s3_of(store);
    struct listing listing = {.s3 = s3,
        .prefix = s3->prefix,
        .has_versions = store->options.includes_deleted,
        .on_name = on_name,
        .data = data};

    forget_deleted(s3);
    TRY(listing.has_versions ? list_versions(&listing, on_version_listed, error) : ERR_OK);
    return listing.has_versions ? ERR_OK : list_pages(&listing, on_version_listed, error);
}

/* -- Erasing versions -------------------------------------------------------------------------- */

/* The version that stands for a deleted object counts as current: it may be the only copy. */
static enum err collect_noncurrent(void *data, const struct s3_version *version)
{
    const struct listing *listing = data;
    const char *name = listing->prefix + strlen(listing->s3->prefix);
    const char *listed = map_get(&listing->s3->deleted, bytes_of_string(name));

    return !version->is_latest && version->id[0] != '\0' &&
                   (listed == NULL || strcmp(version->id, listed) != 0) &&
                   strcmp(version->key, listing->prefix) == 0
               ? buffer_append(listing->data, version->id, strlen(version->id) + 1)
               : ERR_OK;
}

static void erase_version(struct s3 *s3, const char *name, const char *id, struct backup_kept *kept)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = RESPONSE_MAX};
    char query[URL_MAX] = "", now[TIMESTAMP_SIZE + 1];
    struct request request = {.method = "DELETE", .name = name, .query = query, .response = &body};
    struct s3_response lock;
    struct error refusal = {0};
    enum err err;

    add_parameter(query, "versionId", id);
    err = send_request(s3, &request, &refusal);
    if (err == ERR_OK || err == ERR_NOT_FOUND) {
        return;
    }
    kept->count++;
    request.method = "GET";
    snprintf(query, sizeof query, "retention=");
    add_parameter(query, "versionId", id);
    timestamp_write(env_wall_ms(s3->store.env), now);
    if (send_request(s3, &request, NULL) != ERR_OK ||
        s3_response_parse(buffer_bytes(&body), NULL, NULL, &lock) != ERR_OK ||
        strcmp(lock.retained_until, now) < 0) {
        kept->refusal = refusal;
    } else if (strcmp(lock.retained_until, kept->until) > 0) {
        snprintf(kept->until, sizeof kept->until, "%s", lock.retained_until);
    }
}

static enum err erase_versions(
    struct backup_store *store, const char *name, struct backup_kept *kept, struct error *error)
{
    AUTO(buffer_deinit) struct buffer ids = {.size_max = RESPONSE_MAX};
    char key[PATH_SIZE];
    struct listing listing = {
        .s3 = s3_of(store), .prefix = key, .has_versions = true, .data = &ids};

    snprintf(key, sizeof key, "%s%s", listing.s3->prefix, name);
    TRY(list_versions(&listing, collect_noncurrent, error));
    for (size_t at = 0; at < ids.size; at += strlen((char *)ids.base + at) + 1) {
        erase_version(listing.s3, name, (char *)ids.base + at, kept);
    }
    return ERR_OK;
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

static void close_s3(struct backup_store *store)
{
    struct s3 *s3 = s3_of(store);

    if (s3->is_loaded) {
        s3->lib.curl_easy_cleanup(s3->curl);
        (void)s3->lib.curl_share_cleanup(s3->connections);
        (void)s3->lib.curl_multi_cleanup(s3->timer);
        s3->lib.curl_global_cleanup();
    }
    reloaded_file_deinit(&s3->credentials);
    reloaded_file_deinit(&s3->ca);
    map_deinit(&s3->deleted);
    arena_deinit(&s3->arena);
    free(s3);
}

static bool consists_of(struct bytes text, const char *characters)
{
    return text.size > 0 && text.size <= SETTING_MAX &&
           strspn((const char *)text.base, characters) >= text.size;
}

static struct bytes without_slashes_at_end(const char *text)
{
    struct bytes bytes = bytes_of_string(text);

    while (bytes.size > 0 && bytes.base[bytes.size - 1] == '/') {
        bytes.size--;
    }
    return bytes;
}

/* Accept only paths that need no escaping and that libcurl would not normalize. */
static bool is_valid_path(struct bytes path)
{
    struct bytes part;
    bool is_valid = consists_of(path, ALPHANUMERIC "._-/");

    while (is_valid && text_next(&path, '/', &part)) {
        is_valid = part.size > 0 && !text_is(part, ".") && !text_is(part, "..");
    }
    return is_valid;
}

static enum err read_encryption(struct s3 *s3, struct error *error)
{
    const char *mode = s3->store.options.encryption;

    s3->encryption = mode;
    if (mode == NULL || strcmp(mode, "AES256") == 0 || strcmp(mode, "aws:kms") == 0) {
        return ERR_OK;
    }
    if (!text_begins(bytes_of_string(mode), "aws:kms=") ||
        !consists_of(bytes_of_string(strchr(mode, '=') + 1), ALPHANUMERIC "._-:/")) {
        return error_set(
            error, ERR_INVALID, "--backup-s3-sse must be AES256, aws:kms or aws:kms=KEY");
    }
    s3->encryption = "aws:kms";
    s3->encryption_key = strchr(mode, '=') + 1;
    return ERR_OK;
}

/* The path of `out_url` has no slash at either end. */
static bool split_endpoint(const char *endpoint, struct url_parts *out_url)
{
    struct bytes empty;

    if (strpbrk(endpoint, "@?#") != NULL ||
        url_parts_split_address(without_slashes_at_end(endpoint), out_url) != NULL) {
        return false;
    }
    (void)text_next(&out_url->path, '/', &empty);
    return (out_url->scheme.size == 0 || text_is(out_url->scheme, "http") ||
               text_is(out_url->scheme, "https")) &&
           consists_of(out_url->authority, ALPHANUMERIC "._-:[]") &&
           (out_url->path.size == 0 || is_valid_path(out_url->path));
}

static enum err read_settings(struct s3 *s3, struct error *error)
{
    const struct backup_store_options *options = &s3->store.options;
    const char *region = options->region;
    const char *endpoint = options->endpoint != NULL ? options->endpoint : "";
    struct bytes path = without_slashes_at_end(options->url + strlen(BACKUP_STORE_S3)), bucket;
    struct url_parts url;

    if (!is_valid_path(path) || !text_next(&path, '/', &bucket)) {
        return error_set(error, ERR_INVALID,
            "%.200s is not s3://BUCKET/PREFIX with up to %d letters, digits and \"._-/\"",
            options->url, SETTING_MAX);
    }
    if (!split_endpoint(endpoint, &url)) {
        return error_set(error, ERR_INVALID,
            "S3 needs --backup-s3-endpoint [http[s]://]HOST[:PORT][/PATH], or AWS_ENDPOINT_URL");
    }
    if (region != NULL && !consists_of(bytes_of_string(region), ALPHANUMERIC "_-")) {
        return error_set(error, ERR_INVALID, "--backup-s3-region: invalid region \"%s\"", region);
    }
    snprintf(s3->bucket, sizeof s3->bucket, "/%.*s%s%.*s", TEXT_OF(url.path),
        url.path.size > 0 ? "/" : "", TEXT_OF(bucket));
    if (path.size > 0) {
        snprintf(s3->prefix, sizeof s3->prefix, "%.*s/", TEXT_OF(path));
    }
    s3->scheme = text_is(url.scheme, "http") ? "http" : "https";
    s3_location_init(&s3->location, url.authority, region);
    return read_encryption(s3, error);
}

static enum err prepare(struct s3 *s3, struct error *error)
{
    struct s3_credentials credentials;

    TRY(read_settings(s3, error));
    TRY(read_credentials(s3, &credentials, error));
    TRY(libcurl_load(&s3->lib, error));
    s3->is_loaded = true;
    s3->curl = s3->lib.curl_easy_init();
    s3->timer = s3->lib.curl_multi_init();
    return s3->curl != NULL && s3->timer != NULL ? ERR_OK
                                                 : error_set(error, ERR_NO_MEMORY, "out of memory");
}

enum err backup_store_open_s3(
    const struct backup_store *common, struct backup_store **out_store, struct error *error)
{
    static const struct backup_store_ops ops = {
        put, get, remove_object, list, close_s3, probe, erase_versions};
    struct s3 *s3 = calloc(1, sizeof *s3);
    enum err err;

    if (s3 == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    s3->store = *common;
    s3->store.ops = &ops;
    forget_deleted(s3);
    err = prepare(s3, error);
    if (err != ERR_OK) {
        close_s3(&s3->store);
        return err;
    }
    *out_store = &s3->store;
    return ERR_OK;
}
