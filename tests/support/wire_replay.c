/* SPDX-License-Identifier: Apache-2.0 */
#include "support/wire_replay.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/auto.h"
#include "base/base64.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "schema/moment.h"
#include "schema/schema.h"
#include "schema/tree.h"
#include "state/level.h"
#include "support/wire_apart.h"
#include "support/wire_body.h"

enum {
    HEADERS_MAX = 8192,
    PATH_MAX_SIZE = 8192,
    TEXT_MAX = 64 << 20,
    LIKELY_MAX = 50000,
    LARGE_SIZE = 3200000
};

#define RECORDED_FROM_S 1795406400U /* 2026-11-23T04:00:00Z */

/* -- Life ---------------------------------------------------------------------------------------
 */

/* The clock of the recording: managers of fields are sorted by their times. Only the test's thread
 * writes it. */
static uint64_t recorded_ms;

static uint64_t read_recorded_clock(struct env *env)
{
    (void)env;
    return recorded_ms;
}

/* Who asked the recorded server, by their tokens as the recording has them. */
static const char users[] = "<cluster-admin token>,wire-admin,u1,system:masters\n"
                            "viewer-token,wire-viewer,u2,viewers\n";

/* Whichever node is asked, one on paper answers: with what the recorder's nodes said. */
static const char node_answer[] = "HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\n"
                                  "Transfer-Encoding: chunked\r\n\r\n34\r\nlog line 0 of nginx "
                                  "prev=\nlog line 1 of nginx prev=\n\r\n0\r\n\r\n";

static const struct wire_replay *replaying; /* Only the test's thread writes it. */

static enum err connect_to_node(struct env *env, const char *address, env_connected_fn on_connected,
    void *data, struct env_stream **out_stream, struct error *error)
{
    const struct wire_replay *replay = replaying;
    bool is_front = strcmp(address, front_address(replay->rig.front)) == 0;

    return replay->connect(env, is_front ? address : env_listener_address(replay->node.listener),
        on_connected, data, out_stream, error);
}

/* The newest time that `doc` has as an object's or a manager's, in ms; 0 where there is none. */
static uint64_t newest_time(const struct doc *doc)
{
    static const char *const names[] = {"time", "creationTimestamp", NULL};
    uint64_t newest = 0;
    struct moment moment;

    for (uint32_t i = 0; doc->type == DOC_ARRAY && i < doc->count; i++) {
        uint64_t below = newest_time(&doc->elements[i]);
        newest = below > newest ? below : newest;
    }
    for (uint32_t i = 0; doc->type == DOC_OBJECT && i < doc->count; i++) {
        const struct doc *value = &doc->members[i].value;
        uint64_t below = newest_time(value);
        if (value->type == DOC_STRING && schema_list_has(names, doc_key(&doc->members[i])) &&
            moment_parse(doc_bytes(value), &moment) == ERR_OK) {
            below = (uint64_t)moment.seconds * 1000;
        }
        newest = below > newest ? below : newest;
    }
    return newest;
}

/* To when `doc` was written. */
static void set_clock(const struct doc *doc)
{
    uint64_t newest = newest_time(doc);

    recorded_ms = newest > 0 ? newest : recorded_ms;
}

static void make_account(struct wire_replay *replay, struct bytes namespace)
{
    struct api_answer answer;
    char path[512];

    snprintf(path, sizeof path, "/api/v1/namespaces/%.*s/serviceaccounts", TEXT_OF(namespace));
    api_rig_request(&replay->rig, "POST", path, "",
        bytes_of_string("{\"metadata\":{\"name\":\"default\"}}"), &answer);
    assert_true(answer.code == 201 || answer.code == 409);
    api_answer_deinit(&answer);
}

void wire_replay_init(struct wire_replay *replay)
{

    *replay = (struct wire_replay){0};
    arena_init(&replay->arena, 64 << 20);
    api_rig_init_simulated(&replay->rig);
    replay->ops = *replay->rig.world.env->ops;
    replay->ops.wall_ms = read_recorded_clock;
    replaying = replay;
    replay->connect = replay->ops.connect;
    replay->ops.connect = connect_to_node;
    replay->rig.world.env->ops = &replay->ops;
    recorded_ms = RECORDED_FROM_S * 1000;
    node_paper_init(&replay->node, replay->rig.world.env);
    replay->node.answer = bytes_of_string(node_answer);
    wire_vector_read("wire-between", &replay->arena, &replay->between);
    wire_vector_read("wire-apart", &replay->arena, &replay->apart);
    credentials_make_authority(&replay->authority);
    assert_int_equal(
        jwt_key_derive(buffer_bytes(&replay->authority.key), &replay->key, NULL), ERR_OK);
    api_rig_make_cluster(&replay->rig);
    api_rig_put_level(&replay->rig, LEVEL_CLUSTER, "0.4.0", LEVEL_PRODUCTION);
    /* The recorded server had forgotten its first changes too. */
    api_rig_restart(&replay->rig, NULL);
    front_set_token_key(replay->rig.front, replay->key);
    signer_paper_init(&replay->signer);
    front_set_signer(replay->rig.front, &replay->signer.signer);
    assert_int_equal(user_tokens_parse(bytes_of_string(users), &replay->users, NULL), ERR_OK);
    front_set_user_tokens(replay->rig.front, replay->users);
    api_rig_seal(&replay->rig, 1); /* Which nobody notices. */
    make_account(replay, bytes_of_string("default"));
    /* Made by the recorder before it began to record. */
    api_rig_make_namespace(&replay->rig, "kinds");
    make_account(replay, bytes_of_string("kinds"));
}

void wire_replay_deinit(struct wire_replay *replay)
{
    node_paper_deinit(&replay->node);
    api_rig_deinit(&replay->rig);
    jwt_key_destroy(&replay->key);
    signer_paper_deinit(&replay->signer);
    user_tokens_destroy(&replay->users);
    credentials_deinit(&replay->authority);
    arena_deinit(&replay->arena);
}

/* -- What the recording had, and what we have ----------------------------------------------------
 */

static uint64_t our_revision(const struct wire_replay *replay, uint64_t recorded)
{
    uint64_t best = 0;
    uint64_t ours = recorded;

    for (unsigned i = 0; i < replay->revisions_count; i++) {
        const struct wire_revision *pair = &replay->revisions[i];
        if (pair->recorded <= recorded && pair->recorded >= best) {
            best = pair->recorded;
            ours = pair->ours;
        }
    }
    return recorded < 100 || recorded > LIKELY_MAX ? recorded : ours;
}

static void note_answer(
    struct wire_replay *replay, const struct doc *recorded, const struct doc *made)
{
    const struct doc *theirs = doc_lookup(recorded, "metadata.resourceVersion");
    const struct doc *ours = doc_lookup(made, "metadata.resourceVersion");
    struct wire_revision pair;

    if (theirs != NULL && ours != NULL && replay->revisions_count < WIRE_REPLAY_PAIRS_MAX &&
        text_read_uint(doc_bytes(theirs), &pair.recorded) &&
        text_read_uint(doc_bytes(ours), &pair.ours)) {
        replay->revisions[replay->revisions_count++] = pair;
    }
    theirs = doc_lookup(recorded, "metadata.uid");
    ours = doc_lookup(made, "metadata.uid");
    if (theirs != NULL && ours != NULL && theirs->count == UUID_TEXT_SIZE &&
        ours->count == UUID_TEXT_SIZE && replay->uids_count < WIRE_REPLAY_PAIRS_MAX) {
        memcpy(replay->uids[replay->uids_count].recorded, theirs->text, UUID_TEXT_SIZE);
        memcpy(replay->uids[replay->uids_count++].ours, ours->text, UUID_TEXT_SIZE);
    }
}

/* Put our uid in the place of each recorded one. */
static void replace_uids(const struct wire_replay *replay, struct buffer *body)
{
    for (unsigned i = 0; i < replay->uids_count && body->size > 0; i++) {
        uint8_t *at = body->base;
        while ((at = memmem(at, body->size - (size_t)(at - body->base), replay->uids[i].recorded,
                    UUID_TEXT_SIZE)) != NULL) {
            memcpy(at, replay->uids[i].ours, UUID_TEXT_SIZE);
            at += UUID_TEXT_SIZE;
        }
    }
}

/* Standard base64, which is what the recorder wrote. */
static void decode_base64(struct bytes text, struct buffer *out)
{
    uint32_t group = 0;
    unsigned bits = 0;

    for (size_t i = 0; i < text.size && text.base[i] != '='; i++) {
        static const char digits[] =
            "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
        const char *digit = strchr(digits, text.base[i]);
        uint8_t byte;
        assert_non_null(digit);
        group = group << 6 | (uint32_t)(digit - digits);
        bits += 6;
        if (bits >= 8) {
            bits -= 8;
            byte = (uint8_t)(group >> bits);
            assert_int_equal(buffer_append(out, &byte, 1), ERR_OK);
        }
    }
}

/* A recorded continue token with our revision in the place of its own; others as they are. */
static struct bytes our_token(struct wire_replay *replay, struct bytes token)
{
    AUTO(buffer_deinit) struct buffer json = {0};
    AUTO(buffer_deinit) struct buffer text = {0};
    struct doc doc;
    struct doc *revision;

    buffer_init(&json, PATH_MAX_SIZE);
    buffer_init(&text, PATH_MAX_SIZE);
    if (base64_decode_url(token, &json) != ERR_OK ||
        doc_json_decode(buffer_bytes(&json), &replay->arena, &doc, NULL) != ERR_OK) {
        return token;
    }
    revision = tree_member(&doc, "rv");
    assert_non_null(revision);
    if (revision->integer > 0) {
        revision->integer = (int64_t)our_revision(replay, (uint64_t)revision->integer);
    }
    buffer_clear(&json);
    assert_int_equal(doc_json_encode(&doc, DOC_JSON_COMPACT, &json), ERR_OK);
    assert_int_equal(base64_encode_url(buffer_bytes(&json), &text), ERR_OK);
    return bytes_of(arena_copy(&replay->arena, buffer_bytes(&text)), text.size);
}

/* The path with our revisions and token in the query. */
static void make_path(struct wire_replay *replay, struct bytes path, char out_path[PATH_MAX_SIZE])
{
    static const char key[] = "resourceVersion=";
    static const char token_key[] = "continue=";
    size_t size = 0;

    for (size_t i = 0; i < path.size; i++) {
        struct bytes rest = bytes_of(path.base + i, path.size - i);
        bool is_begin = i > 0 && (path.base[i - 1] == '?' || path.base[i - 1] == '&');
        struct bytes token;
        if (is_begin && text_begins(rest, key)) {
            char *end;
            uint64_t recorded = strtoull((const char *)rest.base + strlen(key), &end, 10);
            if (end > (const char *)rest.base + strlen(key)) {
                size += (size_t)snprintf(out_path + size, PATH_MAX_SIZE - size, "%s%llu", key,
                    (unsigned long long)our_revision(replay, recorded));
                i = (size_t)((const uint8_t *)end - path.base) - 1;
                continue;
            }
        }
        if (is_begin && text_begins(rest, token_key)) {
            rest = bytes_of(rest.base + strlen(token_key), rest.size - strlen(token_key));
            (void)text_next(&rest, '&', &token);
            i += strlen(token_key) + token.size - 1;
            token = our_token(replay, token);
            size += (size_t)snprintf(
                out_path + size, PATH_MAX_SIZE - size, "%s%.*s", token_key, TEXT_OF(token));
            continue;
        }
        assert_true(size + 2 < PATH_MAX_SIZE);
        out_path[size++] = (char)path.base[i];
    }
    out_path[size] = '\0';
}

/* -- The request ---------------------------------------------------------------------------------
 */

static size_t add_header(char *text, size_t size, const char *name, struct bytes value)
{
    size += (size_t)snprintf(text + size, HEADERS_MAX - size, "%s: %.*s\r\n", name, TEXT_OF(value));
    assert_true(size < HEADERS_MAX);
    return size;
}

/* Without a token the request is nobody's, where the server in the test would take it for its
 * administrator's. */
static void make_headers(const struct doc *headers, char out_text[HEADERS_MAX])
{
    bool has_token = false;
    size_t size = 0;

    out_text[0] = '\0';
    for (uint32_t i = 0; headers != NULL && i < headers->count; i++) {
        struct bytes name = doc_key(&headers->members[i]);
        char text[256];
        if (text_is_alike(name, "content-length") || text_is_alike(name, "if-none-match")) {
            continue;
        }
        has_token = has_token || text_is_alike(name, "authorization");
        snprintf(text, sizeof text, "%.*s", TEXT_OF(name));
        size = add_header(out_text, size, text, doc_bytes(&headers->members[i].value));
    }
    if (!has_token) {
        (void)add_header(out_text, size, "Impersonate-User", bytes_of_string("system:anonymous"));
    }
}

/* Where the client had the recorded answer already, it has ours. */
static void add_tag(struct wire_replay *replay, const struct wire_vector *vector, const char *path,
    char headers[HEADERS_MAX])
{
    struct api_answer answer;

    if (doc_lookup(&vector->whole, "request.headers.If-None-Match") == NULL) {
        return;
    }
    api_rig_request(&replay->rig, "GET", path, headers, bytes_of(NULL, 0), &answer);
    (void)add_header(headers, strlen(headers), "If-None-Match", api_answer_header(&answer, "ETag"));
    api_answer_deinit(&answer);
}

static void make_body(
    const struct wire_replay *replay, const struct wire_vector *vector, struct buffer *out_body)
{
    const struct doc *text = doc_lookup(&vector->whole, "request.body.text");
    const struct doc *base64 = doc_lookup(&vector->whole, "request.body.base64");
    const struct doc *revision =
        vector->request == NULL ? NULL : doc_lookup(vector->request, "metadata.resourceVersion");

    if (vector->request != NULL) {
        uint64_t recorded;
        assert_int_equal(doc_json_encode(vector->request, DOC_JSON_COMPACT, out_body), ERR_OK);
        if (revision != NULL && revision->type == DOC_STRING &&
            text_read_uint(doc_bytes(revision), &recorded) &&
            our_revision(replay, recorded) != recorded) {
            char old[64], new[64];
            uint8_t *at;
            struct buffer changed;
            size_t before;
            snprintf(old, sizeof old, "\"resourceVersion\":\"%llu\"", (unsigned long long)recorded);
            snprintf(new, sizeof new, "\"resourceVersion\":\"%llu\"",
                (unsigned long long)our_revision(replay, recorded));
            at = memmem(out_body->base, out_body->size, old, strlen(old));
            assert_non_null(at);
            before = (size_t)(at - out_body->base);
            buffer_init(&changed, TEXT_MAX);
            assert_int_equal(buffer_append(&changed, out_body->base, before), ERR_OK);
            assert_int_equal(buffer_append(&changed, new, strlen(new)), ERR_OK);
            assert_int_equal(
                buffer_append(&changed, at + strlen(old), out_body->size - before - strlen(old)),
                ERR_OK);
            buffer_deinit(out_body);
            *out_body = changed;
        }
    } else if (text != NULL && text_begins(doc_bytes(text), "<ConfigMap JSON with ")) {
        /* The recording has only what it was. */
        memset(buffer_reserve(out_body, LARGE_SIZE), ' ', LARGE_SIZE);
        buffer_commit(out_body, LARGE_SIZE);
    } else if (text != NULL) {
        assert_int_equal(buffer_append(out_body, text->text, text->count), ERR_OK);
    } else if (base64 != NULL) {
        decode_base64(doc_bytes(base64), out_body);
    }
}

/* -- What others did -----------------------------------------------------------------------------
 */

/* A later request names the revision that the recorded change had. */
static void note_revision(struct wire_replay *replay, struct bytes recorded, const struct doc *made)
{
    const struct doc *ours = doc_lookup(made, "metadata.resourceVersion");
    struct wire_revision pair;

    if (recorded.size > 0) {
        assert_non_null(ours);
        assert_true(text_read_uint(recorded, &pair.recorded));
        assert_true(text_read_uint(doc_bytes(ours), &pair.ours));
        assert_true(replay->revisions_count < WIRE_REPLAY_PAIRS_MAX);
        replay->revisions[replay->revisions_count++] = pair;
    }
}

static void do_step(struct wire_replay *replay, const struct doc *step)
{
    const struct doc *body = doc_lookup(step, "body");
    struct bytes type = tree_text(step, "type");
    char headers[HEADERS_MAX];
    char method[16];
    char path[PATH_MAX_SIZE];
    struct api_answer answer;
    struct buffer text;
    size_t size = 0;

    buffer_init(&text, TEXT_MAX);
    if (body != NULL) {
        assert_int_equal(doc_json_encode(body, DOC_JSON_COMPACT, &text), ERR_OK);
    }
    if (type.size > 0) {
        size = add_header(headers, size, "Content-Type", type);
    }
    size = add_header(headers, size, "Impersonate-User", bytes_of_string("wire-admin"));
    (void)add_header(headers, size, "Impersonate-Group", bytes_of_string("system:masters"));
    snprintf(method, sizeof method, "%.*s", TEXT_OF(tree_text(step, "method")));
    snprintf(path, sizeof path, "%.*s", TEXT_OF(tree_text(step, "path")));
    set_clock(step);
    api_rig_request(&replay->rig, method, path, headers, buffer_bytes(&text), &answer);
    if (answer.code >= 300) {
        fail_msg("%s %s: %.*s", method, path, (int)answer.text.size, answer.text.base);
    }
    note_revision(replay, tree_text(step, "revision"), &answer.doc);
    api_answer_deinit(&answer);
    buffer_deinit(&text);
}

static void do_steps_before(struct wire_replay *replay, const char *name)
{
    for (uint32_t i = 0; i < replay->between.count; i++) {
        const struct doc *step = &replay->between.elements[i];
        if (text_is(tree_text(step, "before"), name)) {
            do_step(replay, step);
        }
    }
}

/* -- The outcome ---------------------------------------------------------------------------------
 */

/* Whether the tables have the resource PLURAL[.GROUP]. */
static bool is_known(struct bytes word)
{
    const uint8_t *dot = word.size == 0 ? NULL : memchr(word.base, '.', word.size);
    size_t size = dot == NULL ? word.size : (size_t)(dot - word.base);
    struct bytes group = dot == NULL ? bytes_of(NULL, 0) : bytes_of(dot + 1, word.size - size - 1);
    size_t count;
    const struct schema_kind *kinds = schema_kinds(&count);

    for (size_t i = 0; i < count; i++) {
        if (text_is(bytes_of(word.base, size), kinds[i].plural) && text_is(group, kinds[i].group)) {
            return true;
        }
    }
    return false;
}

/* The resource in a path below /api or /apis, as PLURAL[.GROUP]; "" in others. */
static void write_resource(const char *path, char out_text[WIRE_REASON_SIZE])
{
    struct bytes rest = bytes_of(path, strcspn(path, "?"));
    struct bytes group = bytes_of(NULL, 0);
    struct bytes part;
    struct bytes below;
    bool is_part;

    out_text[0] = '\0';
    (void)text_next(&rest, '/', &part);
    if (!text_next(&rest, '/', &part) || (!text_is(part, "api") && !text_is(part, "apis")) ||
        (text_is(part, "apis") && !text_next(&rest, '/', &group)) ||
        !text_next(&rest, '/', &part) || !text_next(&rest, '/', &part)) {
        return;
    }
    if (text_is(part, "namespaces") && text_next(&rest, '/', &below) && rest.size > 0) {
        (void)text_next(&rest, '/', &below);
        is_part = text_is(below, "finalize") || text_is(below, "status");
        part = is_part ? part : below;
    }
    snprintf(out_text, WIRE_REASON_SIZE, "%.*s%s%.*s", TEXT_OF(part), group.size > 0 ? "." : "",
        TEXT_OF(group));
}

/* Whether what the exchange needs is not there, and which it is. `reason` is what the table said
 * and what it is to say. */
static bool is_waiting(const struct wire_vector *vector, const struct api_answer *answer,
    const char *path, char reason[WIRE_REASON_SIZE])
{
    char resource[WIRE_REASON_SIZE];

    write_resource(path, resource);
    if (resource[0] != '\0' && !is_known(bytes_of_string(resource))) {
        memcpy(reason, resource, WIRE_REASON_SIZE);
        return true;
    }
    if (answer->code == 501 || (answer->code == 415 && vector->status != 415)) {
        return true;
    }
    return reason[0] != '\0' && strchr(reason, ' ') == NULL && !is_known(bytes_of_string(reason));
}

/* Of a body that the recorder left out, for its size or a secret in it, the head is compared. */
static bool is_left_out(struct bytes text)
{
    return text_begins(text, "<") && memmem(text.base, text.size, "protobuf", 8) != NULL;
}

static bool is_text_alike(const struct wire_vector *vector, const struct api_answer *answer)
{
    const struct doc *text = doc_lookup(&vector->whole, "response.body.text");

    return text == NULL || is_left_out(doc_bytes(text)) ||
           bytes_are_equal(doc_bytes(text),
               bytes_of(answer->text.base + answer->body_at, answer->text.size - answer->body_at));
}

/* Whether the answer warns of the same, in the same order. */
static bool has_same_warnings(const struct wire_vector *vector, const struct api_answer *answer)
{
    const struct doc *recorded = doc_lookup(&vector->whole, "response.headers.Warning");
    bool is_one = recorded != NULL && recorded->type == DOC_STRING;
    uint32_t count = recorded == NULL ? 0 : is_one ? 1 : recorded->count;
    struct bytes rest = bytes_of(answer->text.base, answer->body_at);
    struct bytes line;
    uint32_t found = 0;

    while (text_next(&rest, '\n', &line)) {
        if (text_begins(line, "Warning: ")) {
            struct bytes value = text_trim(bytes_of(line.base + 9, line.size - 10));
            const struct doc *one = is_one          ? recorded
                                    : found < count ? &recorded->elements[found]
                                                    : NULL;
            if (found++ >= count || !bytes_are_equal(value, doc_bytes(one))) {
                return false;
            }
        }
    }
    return found == count;
}

/* Hashes are those of our own documents. */
static struct bytes before_hash(struct bytes text)
{
    const uint8_t *at = text.size == 0 ? NULL : memmem(text.base, text.size, "?hash=", 6);

    return at == NULL ? text : bytes_of(text.base, (size_t)(at - text.base));
}

/* Whether the lines of the head that clients act upon are the recorded ones. */
static bool has_same_headers(const struct wire_vector *vector, const struct api_answer *answer)
{
    static const struct {
        const char *name;
        bool is_volatile; /* Both have it, or neither has. */
        bool is_harmless; /* Where it was not recorded, too. */
    } lines[] = {{"Cache-Control"}, {"Content-Type"}, {"Etag", .is_volatile = true},
        {"Expires", .is_volatile = true}, {"Location"}, {"Retry-After"}, {"Vary"},
        {"X-Content-Type-Options", .is_harmless = true}};
    const struct doc *headers = doc_lookup(&vector->whole, "response.headers");

    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        const struct doc *all = doc_get(headers, bytes_of_string(lines[i].name));
        /* Of two, the first is about compression. */
        const struct doc *one = tree_count(all) == 2 ? &all->elements[1] : all;
        struct bytes recorded = one == NULL ? bytes_of(NULL, 0) : doc_bytes(one);
        struct bytes made = api_answer_header(answer, lines[i].name);
        bool is_same = lines[i].is_volatile
                           ? (made.size > 0) == (recorded.size > 0)
                           : bytes_are_equal(before_hash(made), before_hash(recorded));
        if (!is_same && !(lines[i].is_harmless && recorded.size == 0)) {
            return false;
        }
    }
    return has_same_warnings(vector, answer);
}

/* Whether the answer is the recorded one but for what is volatile. */
static bool is_as_recorded(struct wire_replay *replay, const struct wire_vector *vector,
    const struct api_answer *answer, const char *name, struct arena *arena)
{
    if ((int64_t)answer->code != vector->status) {
        if (replay->is_loud) {
            fprintf(stderr, "%s: %u, not %lld: %.*s\n", name, answer->code,
                (long long)vector->status, (int)(answer->text.size - answer->body_at),
                (const char *)answer->text.base + answer->body_at);
        }
        return false;
    }
    if (!has_same_headers(vector, answer)) {
        if (replay->is_loud) {
            fprintf(stderr, "%s: another head: %.*s\n", name, (int)answer->body_at,
                (const char *)answer->text.base);
        }
        return false;
    }
    if (vector->response == NULL) {
        return is_text_alike(vector, answer);
    }
    note_answer(replay, vector->response, &answer->doc);
    return wire_vector_matches(vector, &answer->doc, arena, replay->is_loud ? name : NULL);
}

/* Whether the answer is the recorded one but for what differs on purpose. */
static bool is_as_said(const struct wire_replay *replay, struct wire_vector *vector,
    const struct api_answer *answer, const char *name, struct arena *arena)
{
    const struct doc *apart = wire_apart_find(&replay->apart, name);
    struct bytes body =
        bytes_of(answer->text.base + answer->body_at, answer->text.size - answer->body_at);

    if (apart == NULL || (int64_t)answer->code != vector->status ||
        !has_same_headers(vector, answer)) {
        return false;
    }
    if (vector->response == NULL) {
        return wire_apart_has_text(apart, vector, body);
    }
    wire_apart_leave_out(apart, vector, arena);
    return wire_vector_matches(vector, &answer->doc, arena, replay->is_loud ? name : NULL);
}

/* Go where the server says that the document is now, as clients do. */
static void follow(struct wire_replay *replay, const struct wire_vector *vector,
    const char *headers, struct api_answer *answer)
{
    char path[PATH_MAX_SIZE];

    if (answer->code != 301 || vector->status == 301) {
        return;
    }
    snprintf(path, sizeof path, "%.*s", TEXT_OF(api_answer_header(answer, "Location")));
    api_answer_deinit(answer);
    api_rig_request(&replay->rig, "GET", path, headers, bytes_of(NULL, 0), answer);
}

enum wire_outcome wire_replay_run(
    struct wire_replay *replay, const char *name, char reason[WIRE_REASON_SIZE])
{
    struct arena arena;
    struct wire_vector vector;
    struct api_answer answer;
    struct buffer body;
    char headers[HEADERS_MAX];
    char method[16];
    char path[PATH_MAX_SIZE];
    enum wire_outcome outcome;

    arena_init(&arena, 64 << 20);
    buffer_init(&body, TEXT_MAX);
    wire_vector_load(&vector, name, &arena);
    do_steps_before(replay, name);
    if (vector.response != NULL) {
        set_clock(vector.response);
    }
    make_body(replay, &vector, &body);
    replace_uids(replay, &body);
    make_headers(doc_lookup(&vector.whole, "request.headers"), headers);
    make_path(replay, vector.path, path);
    add_tag(replay, &vector, path, headers);
    snprintf(method, sizeof method, "%.*s",
        TEXT_OF(doc_bytes(doc_lookup(&vector.whole, "request.method"))));
    api_rig_request(&replay->rig, method, path, headers, buffer_bytes(&body), &answer);
    follow(replay, &vector, headers, &answer);
    if (doc_lookup(&vector.whole, "response.frames") != NULL && answer.code == 200) {
        answer.doc = wire_body_events(
            bytes_of(answer.text.base + answer.body_at, answer.text.size - answer.body_at),
            &answer.arena);
    }
    if (is_as_recorded(replay, &vector, &answer, name, &arena)) {
        outcome = WIRE_PASS;
        reason[0] = '\0';
    } else if (is_as_said(replay, &vector, &answer, name, &arena)) {
        outcome = WIRE_APART;
        snprintf(reason, WIRE_REASON_SIZE, "%.*s",
            TEXT_OF(tree_text(wire_apart_find(&replay->apart, name), "why")));
    } else {
        outcome = is_waiting(&vector, &answer, path, reason) ? WIRE_WAIT : WIRE_FAIL;
    }
    if (answer.code == 201 && strncmp(path, "/api/v1/namespaces?", 19) == 0) {
        make_account(replay, api_answer_text(&answer, "metadata.name"));
    }
    api_answer_deinit(&answer);
    buffer_deinit(&body);
    arena_deinit(&arena);
    return outcome;
}
