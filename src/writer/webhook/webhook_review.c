/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/webhook/webhook_review.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/auto.h"
#include "base/base64.h"
#include "base/doc_json.h"
#include "base/doc_msgpack.h"
#include "base/text.h"
#include "base/try.h"
#include "base/utf8.h"
#include "base/uuid.h"
#include "schema/field/field.h"

enum {
    MEMORY_MAX = 256 << 20,
    MESSAGE_MAX = 1024,
    EXCERPT_MAX = 256,
    HTTP_OK = 200,
    HTTP_PARTIAL_CONTENT = 206,
    HTTP_BAD_REQUEST = 400,
    HTTP_FORBIDDEN = 403,
    HTTP_NOT_FOUND = 404,
};

#define CALL_FAILED "failed to call webhook: "
#define INVALID_RESPONSE "received invalid webhook response: "
#define WITHHELD "(withheld because the request contains a Secret)"

static const char *kind_of(const struct webhook_call *call)
{
    return call->target.type == WEBHOOK_CONVERSION ? "ConversionReview" : "AdmissionReview";
}

static const char *version_of(const struct webhook_call *call)
{
    if (call->target.type == WEBHOOK_CONVERSION) {
        return call->target.is_v1beta1 ? "apiextensions.k8s.io/v1beta1" : "apiextensions.k8s.io/v1";
    }
    return call->target.is_v1beta1 ? "admission.k8s.io/v1beta1" : "admission.k8s.io/v1";
}

/* -- Requests ---------------------------------------------------------------------------------- */

static enum err decrypt_member(
    struct doc *request, const char *name, const struct secret_keys *keys, struct arena *arena)
{
    struct doc *object = tree_member(request, name);
    uint8_t uid[UUID_SIZE];

    /* An object without a uid is new, and nothing in it has been encrypted. */
    if (object == NULL || !uuid_read(GET_TEXT(object, Object.metadata.uid), uid)) {
        return ERR_OK;
    }
    return secret_open(keys, uid, object, arena, object);
}

static enum err decrypt_request(
    const struct webhook_call *call, const struct secret_keys *keys, struct buffer *out_json)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = MEMORY_MAX};
    struct doc request;

    TRY(doc_msgpack_decode(buffer_bytes(&call->request), &arena, &request, NULL));
    TRY(decrypt_member(&request, "object", keys, &arena));
    TRY(decrypt_member(&request, "oldObject", keys, &arena));
    return doc_json_encode(&request, DOC_JSON_COMPACT, out_json);
}

enum err webhook_review_encode(const struct webhook_call *call, struct bytes uid,
    const struct secret_keys *keys, struct buffer *out)
{
    AUTO(buffer_deinit) struct buffer decrypted = {.size_max = out->size_max};
    char head[MESSAGE_MAX];
    struct bytes members;

    if (call->is_secret) {
        TRY(decrypt_request(call, keys, &decrypted));
    }
    members = buffer_rest(call->is_secret ? &decrypted : &call->request, 1, SIZE_MAX);
    (void)snprintf(head, sizeof head,
        "{\"kind\":\"%s\",\"apiVersion\":\"%s\",\"request\":{\"uid\":\"%.*s\",", kind_of(call),
        version_of(call), TEXT_OF(uid));
    TRY(buffer_append(out, head, strlen(head)));
    TRY(buffer_append(out, members.base, members.size));
    return buffer_append(out, "}", 1);
}

/* -- Responses --------------------------------------------------------------------------------- */

struct decoder {
    const struct webhook_call *call;
    struct tree tree;
    enum webhook_outcome outcome;
    struct buffer result, remarks;
};

/* Whether text from the webhook must be kept out of the result, because it could quote a Secret. */
static bool is_confidential(const struct webhook_call *call)
{
    return call->is_secret && call->is_recorded;
}

/* A part of the response, for an error message. */
static struct bytes excerpt(const struct decoder *decoder, struct bytes text)
{
    if (is_confidential(decoder->call)) {
        return bytes_of_string(WITHHELD);
    }
    text.size = text.size < EXCERPT_MAX ? text.size : EXCERPT_MAX;
    text.size = utf8_valid_size(text);
    while (text.size > 0 && text.base[text.size - 1] <= ' ') {
        text.size--;
    }
    return text.size == 0 ? bytes_of_string("") : text;
}

/* Fail the call with a formatted message. Always returns false. */
__attribute__((format(printf, 2, 3))) static bool fail(
    struct decoder *decoder, const char *format, ...)
{
    char text[MESSAGE_MAX];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    decoder->outcome = WEBHOOK_FAILED;
    buffer_clear(&decoder->result);
    buffer_clear(&decoder->remarks);
    (void)!buffer_append(&decoder->result, text, utf8_valid_size(bytes_of_string(text)));
    return false;
}

static bool store(struct decoder *decoder, const struct doc *doc, struct buffer *out)
{
    enum err err = decoder->tree.err;

    buffer_clear(out);
    if (err == ERR_OK) {
        err = doc_json_encode(doc, DOC_JSON_COMPACT, out);
    }
    return err == ERR_OK || fail(decoder, "cannot keep the response: %s", err_text(err));
}

static enum err parse(
    struct decoder *decoder, struct bytes text, struct doc *out_doc, struct error *error)
{
    struct doc duplicates = doc_array();

    return doc_json_decode_loose(text, decoder->tree.arena, out_doc, &duplicates, error);
}

static void fail_http(struct decoder *decoder, unsigned code, struct bytes body)
{
    const char *prefix = decoder->call->target.type == WEBHOOK_CONVERSION ? "" : CALL_FAILED;
    struct doc status;

    if (parse(decoder, body, &status, NULL) == ERR_OK && TEXT_IS(&status, Status.kind, "Status") &&
        GET_TEXT(&status, Status.message).size > 0) {
        (void)fail(decoder, "%s%.*s", prefix,
            TEXT_OF(excerpt(decoder, GET_TEXT(&status, Status.message))));
    } else if (code == HTTP_NOT_FOUND) {
        (void)fail(decoder, "%sthe server could not find the requested resource", prefix);
    } else if (code == HTTP_BAD_REQUEST) {
        (void)fail(decoder, "%sthe server rejected our request for an unknown reason", prefix);
    } else {
        (void)fail(decoder,
            "%san error on the server (\"%.*s\") has prevented the request from succeeding "
            "(HTTP status %u)",
            prefix, TEXT_OF(excerpt(decoder, body)), code);
    }
}

/* The `response` of a review; NULL after a failure. A v1beta1 review need not repeat its kind and
 * uid. */
static const struct doc *find_response(
    struct decoder *decoder, const struct doc *review, struct bytes uid)
{
    const struct webhook_call *call = decoder->call;
    const char *prefix = call->target.type == WEBHOOK_CONVERSION ? "" : INVALID_RESPONSE;
    const struct doc *response = tree_at(review, "response");
    struct bytes version = GET_TEXT(review, Object.apiVersion),
                 kind = GET_TEXT(review, Object.kind);

    if (response == NULL || response->type != DOC_OBJECT) {
        (void)fail(decoder, "%swebhook response was absent", prefix);
    } else if (!call->target.is_v1beta1 &&
               (!text_is(version, version_of(call)) || !text_is(kind, kind_of(call)))) {
        (void)fail(decoder, "%sexpected webhook response of %s, Kind=%s, got %.*s%s, Kind=%.*s",
            prefix, version_of(call), kind_of(call), TEXT_OF(excerpt(decoder, version)),
            version.size == 0 ? "/" : "", TEXT_OF(excerpt(decoder, kind)));
    } else if (!call->target.is_v1beta1 && !bytes_are_equal(tree_text(response, "uid"), uid)) {
        (void)fail(decoder, "%sexpected response.uid=\"%.*s\", got \"%.*s\"", prefix, TEXT_OF(uid),
            TEXT_OF(excerpt(decoder, tree_text(response, "uid"))));
    } else {
        return response;
    }
    return NULL;
}

static bool check_types(struct decoder *decoder, const struct doc *response)
{
    static const struct {
        const char *name;
        enum doc_type type;
    } fields[] = {{"allowed", DOC_BOOL}, {"status", DOC_OBJECT}, {"patch", DOC_STRING},
        {"patchType", DOC_STRING}, {"auditAnnotations", DOC_OBJECT}, {"warnings", DOC_ARRAY}};

    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
        const struct doc *value = tree_at(response, fields[i].name);

        if (value != NULL && value->type != fields[i].type) {
            return fail(decoder, CALL_FAILED "response.%s has the wrong JSON type", fields[i].name);
        }
    }
    return true;
}

static bool check_patch_fields(struct decoder *decoder, const struct doc *response)
{
    const struct webhook_target *target = &decoder->call->target;
    bool has_patch = GET_TEXT(response, AdmissionResponse.patch).size > 0;
    bool has_type = HAS(response, AdmissionResponse.patchType);

    if (target->is_v1beta1) {
        return true;
    }
    if (target->type == WEBHOOK_VALIDATING && (has_patch || has_type)) {
        return fail(decoder, INVALID_RESPONSE "validating webhook may not return response.%s",
            has_patch ? "patch" : "patchType");
    }
    if (has_patch != has_type) {
        return fail(decoder, INVALID_RESPONSE "webhook returned response.%s but not response.%s",
            has_patch ? "patch" : "patchType", has_patch ? "patchType" : "patch");
    }
    if (has_type && !TEXT_IS(response, AdmissionResponse.patchType, "JSONPatch")) {
        return fail(decoder, "unsupported patch type \"%.*s\"",
            TEXT_OF(excerpt(decoder, GET_TEXT(response, AdmissionResponse.patchType))));
    }
    return true;
}

/* Keep the warnings and audit annotations. The latter are logged in plain text, so their values are
 * withheld for Secrets. */
static bool keep_remarks(struct decoder *decoder, const struct doc *response)
{
    const struct doc *warnings = GET_LIST(response, AdmissionResponse.warnings);
    struct doc annotations =
        tree_shallow(&decoder->tree, GET(response, AdmissionResponse.auditAnnotations));
    struct doc remarks = doc_object();

    for (uint32_t i = 0; decoder->call->is_secret && i < tree_count(&annotations); i++) {
        annotations.members[i].value = doc_text(WITHHELD);
    }
    if (tree_count(&annotations) > 0) {
        tree_set(&decoder->tree, &remarks, "auditAnnotations", annotations);
    }
    if (tree_count(warnings) > 0) {
        tree_set(&decoder->tree, &remarks, "warnings", *warnings);
    }
    return remarks.count == 0 || store(decoder, &remarks, &decoder->remarks);
}

static void deny_with(struct decoder *decoder, const char *message)
{
    struct doc status = doc_object();

    SET_FIELD(&decoder->tree, &status, Status.code, doc_int(HTTP_FORBIDDEN));
    SET_FIELD(&decoder->tree, &status, Status.message, doc_text(message));
    decoder->outcome = WEBHOOK_DENIED;
    (void)store(decoder, &status, &decoder->result);
}

/* Copy into `out_patch` the operations of a patch for a Secret, without members that JSON Patch
 * ignores. False if one could carry a value of the Secret other than as a label or annotation. */
static bool filter_secret_patch(struct tree *tree, const struct doc *patch, struct doc *out_patch)
{
    *out_patch = doc_array();
    for (uint32_t i = 0; i < patch->count; i++) {
        const struct doc *operation = &patch->elements[i];
        struct bytes name = tree_text(operation, "op"), path = tree_text(operation, "path");
        const struct doc *value = doc_get(operation, bytes_of_string("value"));
        bool sets = text_is(name, "add") || text_is(name, "replace");
        struct doc kept = doc_object();

        if ((!sets && !text_is(name, "remove")) ||
            (!text_begins(path, "/metadata/labels") &&
                !text_begins(path, "/metadata/annotations")) ||
            text_begins(path, "/metadata/annotations/kubectl.kubernetes.io~1last-applied") ||
            doc_get(value, bytes_of_string("kubectl.kubernetes.io/last-applied-configuration")) !=
                NULL) {
            return false;
        }
        tree_set(tree, &kept, "op", doc_string(name));
        tree_set(tree, &kept, "path", doc_string(path));
        if (sets && value != NULL) {
            tree_set(tree, &kept, "value", *value);
        }
        tree_append(tree, out_patch, kept);
    }
    return true;
}

static void keep_patch(struct decoder *decoder, struct bytes encoded)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = WEBHOOK_RESPONSE_SIZE_MAX};
    struct error error = {.text = "it is not an array"};
    struct doc patch, kept;

    if (base64_decode(encoded, &text) != ERR_OK) {
        (void)fail(decoder, CALL_FAILED "illegal base64 data in response.patch");
    } else if (parse(decoder, buffer_bytes(&text), &patch, &error) != ERR_OK ||
               (patch.type != DOC_ARRAY && patch.type != DOC_NULL)) {
        (void)fail(decoder, "received undecodable patch in webhook response: %.*s",
            TEXT_OF(excerpt(decoder, bytes_of_string(error.text))));
    } else if (tree_count(&patch) == 0) {
        return;
    } else if (!is_confidential(decoder->call)) {
        (void)store(decoder, &patch, &decoder->result);
    } else if (filter_secret_patch(&decoder->tree, &patch, &kept)) {
        (void)store(decoder, &kept, &decoder->result);
    } else {
        deny_with(decoder,
            "when a controller writes a Secret, a webhook may change only its labels "
            "and annotations");
    }
}

static void decode_admission(struct decoder *decoder, const struct doc *response)
{
    const struct doc *status = GET(response, AdmissionResponse.status);
    struct bytes patch = GET_TEXT(response, AdmissionResponse.patch);

    if (!check_types(decoder, response) || !check_patch_fields(decoder, response) ||
        !keep_remarks(decoder, response)) {
        return;
    }
    decoder->outcome =
        GET_BOOL(response, AdmissionResponse.allowed) ? WEBHOOK_ALLOWED : WEBHOOK_DENIED;
    if (decoder->outcome == WEBHOOK_ALLOWED) {
        if (decoder->call->target.type == WEBHOOK_MUTATING && patch.size > 0) {
            keep_patch(decoder, patch);
        }
    } else if (is_confidential(decoder->call)) {
        deny_with(decoder, WITHHELD);
    } else if (status != NULL) {
        (void)store(decoder, status, &decoder->result);
    }
}

static void decode_conversion(struct decoder *decoder, const struct doc *response)
{
    const struct doc *result = GET(response, ConversionResponse.result);
    const struct doc *objects = GET_LIST(response, ConversionResponse.convertedObjects);
    struct doc none = doc_array();

    if (TEXT_IS(result, Status.status, "Success")) {
        decoder->outcome = WEBHOOK_ALLOWED;
        (void)store(decoder, objects != NULL && objects->type == DOC_ARRAY ? objects : &none,
            &decoder->result);
    } else if (GET_TEXT(result, Status.message).size > 0) {
        (void)fail(decoder, "%.*s", TEXT_OF(GET_TEXT(result, Status.message)));
    } else {
        (void)fail(decoder, "response.result.status was '%.*s', not 'Success'",
            TEXT_OF(excerpt(decoder, GET_TEXT(result, Status.status))));
    }
}

static void decode(struct decoder *decoder, struct bytes uid, unsigned code, struct bytes body)
{
    bool is_conversion = decoder->call->target.type == WEBHOOK_CONVERSION;
    const struct doc *response;
    struct error error = {0};
    struct doc review;

    if (code < HTTP_OK || code > HTTP_PARTIAL_CONTENT) {
        fail_http(decoder, code, body);
        return;
    }
    if (parse(decoder, body, &review, &error) != ERR_OK) {
        (void)fail(decoder, "%scouldn't get version/kind; json parse error: %.*s",
            is_conversion ? "" : CALL_FAILED,
            TEXT_OF(excerpt(decoder, bytes_of_string(error.text))));
        return;
    }
    response = find_response(decoder, &review, uid);
    if (response != NULL && is_conversion) {
        decode_conversion(decoder, response);
    } else if (response != NULL) {
        decode_admission(decoder, response);
    }
}

void webhook_review_decode(struct webhook_cache *cache, struct webhook_call *call, struct bytes uid,
    unsigned code, struct bytes body)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = MEMORY_MAX};
    struct decoder decoder = {.call = call,
        .result = {.size_max = WEBHOOK_RESPONSE_SIZE_MAX},
        .remarks = {.size_max = WEBHOOK_RESPONSE_SIZE_MAX}};

    tree_init(&decoder.tree, &arena);
    decode(&decoder, uid, code, body);
    webhook_cache_finish(cache, call, decoder.outcome, buffer_bytes(&decoder.result),
        buffer_bytes(&decoder.remarks));
    buffer_deinit(&decoder.result);
    buffer_deinit(&decoder.remarks);
}

bool webhook_review_prefers_v1beta1(const struct doc *versions)
{
    FOR_EACH (item, versions) {
        struct bytes version = doc_bytes(item);

        if (text_is(version, "v1") || text_is(version, "v1beta1")) {
            return text_is(version, "v1beta1");
        }
    }
    return false;
}
