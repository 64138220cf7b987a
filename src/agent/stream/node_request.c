/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/stream/node_request.h"

#include "agent/c_string.h"
#include "api/http/url.h"
#include "base/text.h"

/* -- Parameters -------------------------------------------------------------------------------- */

/* A parameter that is not there, or empty, leaves `out` as it is. */
static enum err read_bool(const struct url *url, const char *name, bool *out, struct error *error)
{
    struct bytes text = url_parameter(url, name);

    if (text.size == 0 || text_read_bool(text, out)) {
        return ERR_OK;
    }
    return error_set(
        error, ERR_INVALID, "%s: \"%.*s\" is neither true nor false", name, TEXT_OF(text));
}

static enum err read_number(const struct url *url, const char *name, uint64_t least, bool *out_has,
    uint64_t *out, struct error *error)
{
    struct bytes text = url_parameter(url, name);

    if (text.size == 0) {
        return ERR_OK;
    }
    if (!text_read_uint(text, out) || *out < least || *out > INT64_MAX) {
        return error_set(error, ERR_INVALID, "%s: \"%.*s\" is not an integer of at least %llu",
            name, TEXT_OF(text), (unsigned long long)least);
    }
    *out_has = true;
    return ERR_OK;
}

/* -- Output ------------------------------------------------------------------------------------ */

static enum err read_since(
    const struct url *url, uint64_t wall_ms, struct output_filter *filter, struct error *error)
{
    struct bytes text = url_parameter(url, "sinceTime");
    uint64_t seconds = 0;
    bool has_seconds = false;
    enum err err = read_number(url, "sinceSeconds", 1, &has_seconds, &seconds, error);

    if (err != ERR_OK) {
        return err;
    }
    if (text.size > 0 && has_seconds) {
        return error_set(
            error, ERR_INVALID, "at most one of sinceTime or sinceSeconds may be specified");
    }
    if (text.size > 0 && moment_parse(text, &filter->since) != ERR_OK) {
        return error_set(
            error, ERR_INVALID, "sinceTime: \"%.*s\" is not an RFC 3339 timestamp", TEXT_OF(text));
    }
    if (has_seconds) {
        filter->since.seconds = (int64_t)(wall_ms / 1000) - (int64_t)seconds;
        filter->since.nanos = (int32_t)(wall_ms % 1000) * 1000000;
    }
    filter->has_since = text.size > 0 || has_seconds;
    return ERR_OK;
}

static enum err read_output(
    const struct url *url, uint64_t wall_ms, struct node_request *request, struct error *error)
{
    struct output_filter *filter = &request->filter;
    struct bytes stream = url_parameter(url, "stream");
    enum err err = read_bool(url, "follow", &request->is_following, error);

    if (err == ERR_OK) {
        err = read_bool(url, "previous", &request->is_previous, error);
    }
    if (err == ERR_OK) {
        err = read_bool(url, "timestamps", &filter->has_timestamps, error);
    }
    if (err == ERR_OK) {
        err = read_number(url, "tailLines", 0, &request->has_tail, &request->tail_lines, error);
    }
    if (err == ERR_OK) {
        err = read_number(url, "limitBytes", 1, &filter->has_limit, &filter->limit, error);
    }
    if (err == ERR_OK) {
        err = read_since(url, wall_ms, filter, error);
    }
    filter->hides_stderr = text_is(stream, "Stdout");
    filter->hides_stdout = text_is(stream, "Stderr");
    if (err == ERR_OK && stream.size > 0 && !text_is(stream, "All") && !filter->hides_stderr &&
        !filter->hides_stdout) {
        err = error_set(error, ERR_INVALID, "stream: \"%.*s\" is not one of All, Stdout and Stderr",
            TEXT_OF(stream));
    }
    return err;
}

/* -- Commands ---------------------------------------------------------------------------------- */

static enum err read_command(
    const struct url *url, struct arena *arena, struct node_request *request, struct error *error)
{
    const char **words = arena_alloc_array(arena, (size_t)url->parameters_count + 1, sizeof *words);
    size_t count = 0;

    if (words == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    for (unsigned i = 0; i < url->parameters_count; i++) {
        enum err err;

        if (!text_is(url->parameters[i].name, "command")) {
            continue;
        }
        err = c_string_copy(url->parameters[i].value, "command", arena, &words[count++], error);
        if (err != ERR_OK) {
            return err;
        }
    }
    words[count] = NULL;
    request->command = words;
    return count > 0 ? ERR_OK
                     : error_set(error, ERR_INVALID, "you must specify at least 1 command");
}

static enum err read_streams(
    const struct url *url, struct node_request *request, struct error *error)
{
    enum err err = read_bool(url, "input", &request->has_stdin, error);

    if (err == ERR_OK) {
        err = read_bool(url, "output", &request->has_stdout, error);
    }
    if (err == ERR_OK) {
        err = read_bool(url, "error", &request->has_stderr, error);
    }
    if (err == ERR_OK) {
        err = read_bool(url, "tty", &request->has_tty, error);
    }
    request->has_stderr = request->has_stderr && !request->has_tty;
    if (err == ERR_OK && !request->has_stdin && !request->has_stdout && !request->has_stderr) {
        err = error_set(error, ERR_INVALID, "you must specify at least 1 of stdin, stdout, stderr");
    }
    return err;
}

static enum err read_ports(const struct url *url, struct node_request *request, struct error *error)
{
    for (unsigned i = 0; i < url->parameters_count; i++) {
        struct bytes rest = url->parameters[i].value;
        struct bytes text;
        if (!text_is(url->parameters[i].name, "port")) {
            continue;
        }
        while (text_next(&rest, ',', &text)) {
            uint64_t port;
            if (!text_read_uint(text, &port) || port == 0 || port > UINT16_MAX) {
                return error_set(
                    error, ERR_INVALID, "port: \"%.*s\" is not a valid port", TEXT_OF(text));
            }
            if (request->ports_count == NODE_REQUEST_PORTS_MAX) {
                return error_set(
                    error, ERR_TOO_MANY, "port: more than %d ports", NODE_REQUEST_PORTS_MAX);
            }
            request->ports[request->ports_count++] = (uint16_t)port;
        }
    }
    return ERR_OK;
}

static enum err read_tunnel(
    const struct url *url, struct node_request *request, struct error *error)
{
    enum err err = read_ports(url, request, error);

    if (err == ERR_OK &&
        (request->ports_count != 1 || !ip_read(url_parameter(url, "ip"), &request->ip))) {
        return error_set(error, ERR_INVALID, "a tunnel needs one ip and one port");
    }
    return err;
}

/* -- The whole --------------------------------------------------------------------------------- */

static const struct {
    const char *name;
    enum node_request_kind kind;
    unsigned segments; /* With the name itself. */
    bool may_post;
} paths[] = {{"healthz", NODE_REQUEST_HEALTH, 1, false}, {"pods", NODE_REQUEST_PODS, 1, false},
    {"configz", NODE_REQUEST_CONFIG, 1, false}, {"containerLogs", NODE_REQUEST_OUTPUT, 4, false},
    {"exec", NODE_REQUEST_EXEC, 4, true}, {"attach", NODE_REQUEST_ATTACH, 4, true},
    {"portForward", NODE_REQUEST_FORWARD, 3, true}, {"tunnel", NODE_REQUEST_TUNNEL, 3, false}};

/* What is measured has names of up to two words; segments behind the last one are empty. */
static bool is_figures(const struct url *url, enum stats_export_form *out_form)
{
    static const char *const names[][2] = {[STATS_EXPORT_RESOURCE] = {"metrics", "resource"},
        [STATS_EXPORT_CADVISOR] = {"metrics", "cadvisor"},
        [STATS_EXPORT_PROBES] = {"metrics", "probes"},
        [STATS_EXPORT_SUMMARY] = {"stats", "summary"},
        [STATS_EXPORT_AGENT] = {"metrics", ""}};

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (url->segments_count == (names[i][1][0] == '\0' ? 1 : 2) &&
            text_is(url->segments[0], names[i][0]) && text_is(url->segments[1], names[i][1])) {
            *out_form = (enum stats_export_form)i;
            return true;
        }
    }
    return false;
}

static enum err read_path(const struct http_head *head, const struct url *url,
    struct node_request *request, struct error *error)
{
    bool is_slis = url->segments_count == 2 && text_is(url->segments[0], "metrics") &&
                   text_is(url->segments[1], "slis");

    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        if (url->segments_count != paths[i].segments || !text_is(url->segments[0], paths[i].name)) {
            continue;
        }
        request->kind = paths[i].kind;
        request->namespace = url->segments[1];
        request->pod = url->segments[2];
        request->container = url->segments[3];
        return text_is(head->method, "GET") || (paths[i].may_post && text_is(head->method, "POST"))
                   ? ERR_OK
                   : error_set(error, ERR_UNSUPPORTED, "method not allowed");
    }
    if (text_is(url->segments[0], "logs") || is_slis || is_figures(url, &request->form)) {
        request->kind = is_slis                             ? NODE_REQUEST_SLIS
                        : text_is(url->segments[0], "logs") ? NODE_REQUEST_HOST_LOG
                                                            : NODE_REQUEST_FIGURES;
        return text_is(head->method, "GET")
                   ? ERR_OK
                   : error_set(error, ERR_UNSUPPORTED, "method not allowed");
    }
    return error_set(error, ERR_NOT_FOUND, "404 page not found");
}

static enum err read_log_path(
    const struct url *url, struct arena *arena, struct node_request *request, struct error *error)
{
    struct bytes path = text_format(arena, ".");

    if (url->parameters_count > 0) {
        return error_set(error, ERR_INVALID, "log queries are not supported");
    }
    for (unsigned i = 1; i < url->segments_count && path.size > 0; i++) {
        path = text_format(arena, "%.*s/%.*s", TEXT_OF(path), TEXT_OF(url->segments[i]));
    }
    request->path = (const char *)path.base;
    return path.size > 0 ? ERR_OK : error_set(error, ERR_NO_MEMORY, "out of memory");
}

static bool is_stream(enum node_request_kind kind)
{
    return kind == NODE_REQUEST_EXEC || kind == NODE_REQUEST_ATTACH ||
           kind == NODE_REQUEST_FORWARD || kind == NODE_REQUEST_TUNNEL;
}

/* NULL if the request has no subresource of its own. */
static const char *subresource_of(const struct node_request *request)
{
    switch (request->kind) {
    case NODE_REQUEST_HEALTH:
        return "healthz";
    case NODE_REQUEST_PODS:
        return "pods";
    case NODE_REQUEST_CONFIG:
        return "configz";
    case NODE_REQUEST_HOST_LOG:
        return "log";
    case NODE_REQUEST_SLIS:
        return "metrics";
    case NODE_REQUEST_FIGURES:
        return request->form == STATS_EXPORT_SUMMARY ? "stats" : "metrics";
    default:
        return NULL;
    }
}

const char *node_request_right(
    struct bytes method, const struct node_request *request, const char *out_parts[2])
{
    const char *own = request == NULL ? NULL : subresource_of(request);
    bool is_also_proxy = own != NULL && (request->kind == NODE_REQUEST_HEALTH ||
                                            request->kind == NODE_REQUEST_PODS ||
                                            request->kind == NODE_REQUEST_CONFIG);

    out_parts[0] = own != NULL ? own : "proxy";
    out_parts[1] = is_also_proxy ? "proxy" : NULL;
    return text_is(method, "POST") || (request != NULL && is_stream(request->kind)) ? "create"
                                                                                    : "get";
}

enum err node_request_decode(const struct http_head *head, uint64_t wall_ms, struct arena *arena,
    struct node_request *out_request, struct error *error)
{
    struct node_request request = {0};
    struct url url;
    enum err err = url_decode(head->target, arena, &url);

    if (err != ERR_OK) {
        return error_set(error, err, "invalid request target: %s", err_text(err));
    }
    err = read_path(head, &url, &request, error);
    if (err == ERR_OK && request.kind == NODE_REQUEST_HOST_LOG) {
        err = read_log_path(&url, arena, &request, error);
    }
    if (err == ERR_OK && request.kind == NODE_REQUEST_OUTPUT) {
        err = read_output(&url, wall_ms, &request, error);
    }
    if (err == ERR_OK && request.kind == NODE_REQUEST_EXEC) {
        err = read_command(&url, arena, &request, error);
    }
    if (err == ERR_OK &&
        (request.kind == NODE_REQUEST_EXEC || request.kind == NODE_REQUEST_ATTACH)) {
        err = read_streams(&url, &request, error);
    }
    if (err == ERR_OK && request.kind == NODE_REQUEST_FORWARD) {
        err = read_ports(&url, &request, error);
    }
    if (err == ERR_OK && request.kind == NODE_REQUEST_TUNNEL) {
        err = read_tunnel(&url, &request, error);
    }
    if (err == ERR_OK) {
        *out_request = request;
    }
    return err;
}
