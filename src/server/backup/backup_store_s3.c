/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An S3 bucket, addressed by path. libcurl signs the requests (Signature Version 4). Version 7.88
 * neither sorts nor escapes the query and does not add x-amz-content-sha256, so that is done here.
 */
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/base64.h"
#include "base/libcurl.h"
#include "base/sha256.h"
#include "base/text.h"
#include "security/pki.h"
#include "server/backup/backup_store.h"
#include "server/backup/s3_text.h"
#include "server/data_dir.h"

#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

enum {
    SETTING_MAX = 512,
    URL_MAX = 4 * S3_TEXT_MAX,
    RESPONSE_MAX = 8 << 20,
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
    CURL *curl;                        /* Keeps the connection between requests. */
    CURLM *timer;                      /* An empty multi handle, polled only to sleep. */
    char bucket[3 * SETTING_MAX + 16]; /* The bucket's URL. */
    char prefix[SETTING_MAX + 2];      /* Empty, or ends with a slash. */
    char signature[SETTING_MAX + 16];  /* For CURLOPT_AWS_SIGV4. */
    char transport_error[CURL_ERROR_SIZE];
};

struct request {
    const char *method;
    const char *name;  /* The object; NULL for the bucket itself. */
    const char *query; /* Sorted and escaped; NULL: none. */
    struct bytes body;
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

static enum err read_credentials(const struct backup_store *store, struct buffer *file,
    struct s3_credentials *out_credentials, struct error *error)
{
    const struct backup_store_options *options = &store->options;
    enum err err;

    if (options->credentials == NULL) {
        *out_credentials = (struct s3_credentials){text_or_none(options->access_key),
            text_or_none(options->secret_key), text_or_none(options->session_token)};
        return out_credentials->access_key.size > 0 && out_credentials->secret_key.size > 0
                   ? ERR_OK
                   : error_set(error, ERR_INVALID,
                         "S3 needs --backup-s3-credentials, or AWS_ACCESS_KEY_ID and "
                         "AWS_SECRET_ACCESS_KEY");
    }
    err = data_dir_read_path(store->env, options->credentials, file, error);
    if (err == ERR_OK) {
        err = s3_credentials_parse(buffer_bytes(file), options->profile, out_credentials, error);
        if (err != ERR_OK) {
            error_prefix(error, "%s", options->credentials);
        }
    }
    if (err != ERR_OK) {
        error_prefix(error, "--backup-s3-credentials");
    }
    return err == ERR_OK ? ERR_OK : ERR_INVALID;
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

static void set_options(
    struct s3 *s3, const struct request *request, const struct s3_credentials *credentials)
{
    typeof(curl_easy_setopt) *set = s3->lib.curl_easy_setopt;
    CURL *curl = s3->curl;
    char text[URL_MAX];

    s3->lib.curl_easy_reset(curl);
    if (request->name != NULL) {
        snprintf(text, sizeof text, "%s/%s%s", s3->bucket, s3->prefix, request->name);
    } else {
        snprintf(text, sizeof text, "%s?%s", s3->bucket, request->query);
    }
    (void)set(curl, CURLOPT_URL, text);
    libcurl_set_proxy(&s3->lib, curl, bytes_of_string(text));
    snprintf(text, sizeof text, "%.*s", TEXT_OF(credentials->access_key));
    (void)set(curl, CURLOPT_USERNAME, text);
    snprintf(text, sizeof text, "%.*s", TEXT_OF(credentials->secret_key));
    (void)set(curl, CURLOPT_PASSWORD, text);
    explicit_bzero(text, sizeof text);
    (void)set(curl, CURLOPT_AWS_SIGV4, s3->signature);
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
        (void)set(curl, CURLOPT_CAINFO, s3->store.options.ca_file);
    }
    if (request->body.size > 0) {
        (void)set(curl, CURLOPT_POSTFIELDSIZE, (long)request->body.size);
        (void)set(curl, CURLOPT_POSTFIELDS, request->body.base);
    }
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
static bool add_content_md5(const struct s3 *s3, struct curl_slist **headers, struct bytes body)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = SETTING_MAX};
    uint8_t digest[EVP_MAX_MD_SIZE];
    size_t size = 0;

    /* The "-fips" property makes MD5 available even if OpenSSL defaults to its FIPS provider. */
    return EVP_Q_digest(NULL, "MD5", "-fips", body.base, body.size, digest, &size) == 1 &&
           base64_encode(bytes_of(digest, size), &text) == ERR_OK &&
           add_header(s3, headers, "content-md5", buffer_bytes(&text));
}

static CURLcode perform(
    struct s3 *s3, const struct request *request, const struct s3_credentials *credentials)
{
    struct curl_slist *headers = NULL;
    uint8_t hash[SHA256_SIZE];
    char hex[2 * SHA256_SIZE];
    CURLcode code = CURLE_OUT_OF_MEMORY;

    sha256_of(request->body.size > 0 ? request->body : bytes_of_string(""), hash);
    text_write_hex(bytes_of(hash, sizeof hash), hex);
    set_options(s3, request, credentials);
    buffer_clear(request->response);
    s3->transport_error[0] = '\0';
    if (add_header(s3, &headers, "x-amz-content-sha256", bytes_of(hex, sizeof hex)) &&
        (request->body.size == 0 || add_header(s3, &headers, "content-type",
                                        bytes_of_string("application/octet-stream"))) &&
        (strcmp(request->method, "PUT") != 0 || add_content_md5(s3, &headers, request->body)) &&
        (credentials->session_token.size == 0 ||
            add_header(s3, &headers, "x-amz-security-token", credentials->session_token))) {
        (void)s3->lib.curl_easy_setopt(s3->curl, CURLOPT_HTTPHEADER, headers);
        code = s3->lib.curl_easy_perform(s3->curl);
    }
    s3->lib.curl_slist_free_all(headers);
    return code;
}

/* Map an HTTP status to an error. ERR_UNAVAILABLE means that a retry may succeed. */
static enum err check_status(long status, struct bytes body, struct error *error)
{
    struct s3_response response;
    enum err err = ERR_IO;

    if (status >= 200 && status < 300) {
        return ERR_OK;
    }
    (void)!s3_response_parse(body, NULL, NULL, &response);
    if (status >= 500 || status == 429 || status == 408 ||
        strcmp(response.code, "RequestTimeout") == 0) {
        err = ERR_UNAVAILABLE;
    } else if (strcmp(response.code, "NoSuchKey") == 0) {
        err = ERR_NOT_FOUND;
    }
    return error_set(error, err, "HTTP %ld %s%s%s", status, response.code,
        response.message[0] != '\0' ? ": " : "", response.message);
}

static enum err attempt(struct s3 *s3, const struct request *request, struct error *error)
{
    AUTO(pki_secret_deinit) struct buffer file = {.size_max = DATA_FILE_SIZE_MAX};
    struct s3_credentials credentials;
    long status = 0;
    CURLcode code;
    enum err err = read_credentials(&s3->store, &file, &credentials, error);

    if (err != ERR_OK) {
        return err;
    }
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
    return check_status(status, buffer_bytes(request->response), error);
}

/* Exponential backoff with jitter. */
static enum err send_request(struct s3 *s3, const struct request *request, struct error *error)
{
    uint32_t backoff_ms = BACKOFF_FIRST_MS, jitter;
    struct error failure = {0};
    enum err err = attempt(s3, request, &failure);

    for (unsigned i = 0; err == ERR_UNAVAILABLE && i < s3->store.options.retries; i++) {
        if (is_stopped(s3)) {
            break;
        }
        env_random(s3->store.env, &jitter, sizeof jitter);
        (void)s3->lib.curl_multi_poll(
            s3->timer, NULL, 0, (int)(backoff_ms / 2 + jitter % (backoff_ms / 2)), NULL);
        backoff_ms = 2 * backoff_ms < BACKOFF_MAX_MS ? 2 * backoff_ms : BACKOFF_MAX_MS;
        err = attempt(s3, request, &failure);
    }
    return err == ERR_OK
               ? ERR_OK
               : error_set(error, err, "%s %s/%s: %s",
                     request->name != NULL ? request->method : "cannot list", s3->store.options.url,
                     request->name != NULL ? request->name : "", failure.text);
}

/* -- Operations -------------------------------------------------------------------------------- */

static enum err put(
    struct backup_store *store, const char *name, struct bytes content, struct error *error)
{
    AUTO(buffer_deinit) struct buffer response = {.size_max = RESPONSE_MAX};

    return send_request(s3_of(store),
        &(struct request){.method = "PUT", .name = name, .body = content, .response = &response},
        error);
}

static enum err get(
    struct backup_store *store, const char *name, struct buffer *out, struct error *error)
{
    return send_request(
        s3_of(store), &(struct request){.method = "GET", .name = name, .response = out}, error);
}

static enum err remove_object(struct backup_store *store, const char *name, struct error *error)
{
    AUTO(buffer_deinit) struct buffer response = {.size_max = RESPONSE_MAX};
    struct error failure = {0};
    enum err err = send_request(s3_of(store),
        &(struct request){.method = "DELETE", .name = name, .response = &response}, &failure);

    return err == ERR_OK || err == ERR_NOT_FOUND ? ERR_OK
                                                 : error_set(error, err, "%s", failure.text);
}

struct listing {
    const char *prefix;
    backup_store_name_fn on_name;
    void *data;
};

static enum err on_key_listed(void *data, const char *key)
{
    const struct listing *listing = data;
    size_t size = strlen(listing->prefix);

    return strncmp(key, listing->prefix, size) == 0 ? listing->on_name(listing->data, key + size)
                                                    : ERR_OK;
}

static bool write_query(const struct s3 *s3, const char *token, char out[URL_MAX])
{
    char *escaped = s3->lib.curl_easy_escape(s3->curl, token, 0);
    char *prefix = s3->lib.curl_easy_escape(s3->curl, s3->prefix, 0);
    bool is_written = escaped != NULL && prefix != NULL;

    if (is_written) {
        snprintf(out, URL_MAX, "%s%s%sdelimiter=%%2F&list-type=2%s%s",
            token[0] != '\0' ? "continuation-token=" : "", escaped, token[0] != '\0' ? "&" : "",
            prefix[0] != '\0' ? "&prefix=" : "", prefix);
    }
    s3->lib.curl_free(escaped);
    s3->lib.curl_free(prefix);
    return is_written;
}

static enum err list(
    struct backup_store *store, backup_store_name_fn on_name, void *data, struct error *error)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = RESPONSE_MAX};
    struct s3 *s3 = s3_of(store);
    struct listing listing = {.prefix = s3->prefix, .on_name = on_name, .data = data};
    struct s3_response page = {.is_truncated = true};
    char query[URL_MAX];

    for (unsigned i = 0; page.is_truncated; i++) {
        enum err err;

        if (!write_query(s3, page.token, query)) {
            return error_set(error, ERR_NO_MEMORY, "out of memory");
        }
        err = send_request(
            s3, &(struct request){.method = "GET", .query = query, .response = &body}, error);
        if (err != ERR_OK) {
            return err;
        }
        err = s3_response_parse(buffer_bytes(&body), on_key_listed, &listing, &page);
        if (err == ERR_OK && (!page.is_listing || (page.is_truncated &&
                                                      (page.token[0] == '\0' || i == PAGES_MAX)))) {
            err = ERR_MALFORMED;
        }
        if (err != ERR_OK) {
            return error_set(error, err, "cannot list %s: %s", store->options.url,
                err == ERR_MALFORMED ? "the response is not an S3 listing" : err_text(err));
        }
    }
    return ERR_OK;
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

static void close_s3(struct backup_store *store)
{
    struct s3 *s3 = s3_of(store);

    if (s3->is_loaded) {
        s3->lib.curl_easy_cleanup(s3->curl);
        (void)s3->lib.curl_multi_cleanup(s3->timer);
        s3->lib.curl_global_cleanup();
    }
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

static enum err read_settings(struct s3 *s3, struct error *error)
{
    const struct backup_store_options *options = &s3->store.options;
    const char *region = options->region != NULL ? options->region : "us-east-1";
    const char *endpoint = options->endpoint != NULL ? options->endpoint : "";
    bool is_plain = text_begins(bytes_of_string(endpoint), "http://");
    bool has_scheme = is_plain || text_begins(bytes_of_string(endpoint), "https://");
    struct bytes host,
        base = without_slashes_at_end(has_scheme ? strchr(endpoint, '/') + 2 : endpoint);
    struct bytes path = without_slashes_at_end(options->url + strlen(BACKUP_STORE_S3)), bucket;

    if (!is_valid_path(path) || !text_next(&path, '/', &bucket)) {
        return error_set(error, ERR_INVALID,
            "%.200s is not s3://BUCKET/PREFIX with up to %d letters, digits and \"._-/\"",
            options->url, SETTING_MAX);
    }
    if (!text_next(&base, '/', &host) || !consists_of(host, ALPHANUMERIC "._-:[]") ||
        (base.size > 0 && !is_valid_path(base))) {
        return error_set(error, ERR_INVALID,
            "S3 needs --backup-s3-endpoint [http[s]://]HOST[:PORT][/PATH], or AWS_ENDPOINT_URL");
    }
    if (!consists_of(bytes_of_string(region), ALPHANUMERIC "_-")) {
        return error_set(error, ERR_INVALID, "--backup-s3-region: invalid region \"%s\"", region);
    }
    snprintf(s3->bucket, sizeof s3->bucket, "%s://%.*s/%.*s%s%.*s", is_plain ? "http" : "https",
        TEXT_OF(host), TEXT_OF(base), base.size > 0 ? "/" : "", TEXT_OF(bucket));
    if (path.size > 0) {
        snprintf(s3->prefix, sizeof s3->prefix, "%.*s/", TEXT_OF(path));
    }
    snprintf(s3->signature, sizeof s3->signature, "aws:amz:%s:s3", region);
    return ERR_OK;
}

static enum err prepare(struct s3 *s3, struct error *error)
{
    AUTO(pki_secret_deinit) struct buffer file = {.size_max = DATA_FILE_SIZE_MAX};
    AUTO(env_file_close) struct env_file *ca = NULL;
    const char *ca_file = s3->store.options.ca_file;
    struct s3_credentials credentials;
    enum err err = read_settings(s3, error);

    err = err == ERR_OK ? read_credentials(&s3->store, &file, &credentials, error) : err;
    if (err != ERR_OK) {
        return err;
    }
    if (ca_file != NULL &&
        env_file_open(s3->store.env, ca_file, ENV_FILE_READ_ONLY, &ca, error) != ERR_OK) {
        error_prefix(error, "--backup-s3-endpoint-ca");
        return ERR_INVALID;
    }
    err = libcurl_load(&s3->lib, error);
    if (err != ERR_OK) {
        return err;
    }
    s3->is_loaded = true;
    s3->curl = s3->lib.curl_easy_init();
    s3->timer = s3->lib.curl_multi_init();
    return s3->curl != NULL && s3->timer != NULL ? ERR_OK
                                                 : error_set(error, ERR_NO_MEMORY, "out of memory");
}

enum err backup_store_open_s3(
    const struct backup_store *common, struct backup_store **out_store, struct error *error)
{
    static const struct backup_store_ops ops = {put, get, remove_object, list, close_s3};
    struct s3 *s3 = calloc(1, sizeof *s3);
    enum err err;

    if (s3 == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    s3->store = *common;
    s3->store.ops = &ops;
    err = prepare(s3, error);
    if (err != ERR_OK) {
        close_s3(&s3->store);
        return err;
    }
    *out_store = &s3->store;
    return ERR_OK;
}
