/* SPDX-License-Identifier: Apache-2.0 */
/* Converts a CEL value to a document, for the patches that mutating policies compute. */
#include "cel/cel_value.h"

#include "base/auto.h"
#include "base/base64.h"
#include "base/try.h"
#include "cel/cel_function.h"

static enum err convert(
    struct cel_context *context, struct cel_value value, unsigned depth, struct doc *out_doc);

static enum err convert_container(
    struct cel_context *context, struct cel_value value, unsigned depth, struct doc *out_doc)
{
    enum err err = ERR_OK;

    *out_doc = value.kind == CEL_LIST ? doc_array() : doc_object();
    for (size_t i = 0; i < value.count && err == ERR_OK; i++) {
        struct cel_value key = cel_text(CEL_STRING, bytes_of(NULL, 0)), item = {0};
        struct doc doc = {0};

        if (value.kind == CEL_LIST) {
            item = cel_element(context, value, i);
        } else {
            key = cel_entry(context, value, i, &item);
        }
        err = key.kind == CEL_STRING ? convert(context, item, depth + 1, &doc) : ERR_INVALID;
        if (err == ERR_OK) {
            err = value.kind == CEL_LIST
                      ? doc_array_append(out_doc, context->arena, doc)
                      : doc_object_set(out_doc, context->arena, cel_bytes(key), doc);
        }
    }
    return err == ERR_NO_MEMORY ? ERR_TOO_BIG : err;
}

static struct cel_value encode_bytes(struct cel_context *context, struct cel_value value)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = DOC_SIZE_MAX};

    return base64_encode(cel_bytes(value), &text) == ERR_OK
               ? cel_copy_string(context, buffer_bytes(&text))
               : cel_aborted();
}

static enum err convert(
    struct cel_context *context, struct cel_value value, unsigned depth, struct doc *out_doc)
{
    if (depth > DOC_DEPTH_MAX || !cel_step(context, 1)) {
        return depth > DOC_DEPTH_MAX ? ERR_TOO_DEEP : context->failure;
    }
    if (value.is_doc) {
        *out_doc = *value.doc;
        return ERR_OK;
    }
    if (value.kind == CEL_BYTES) {
        value = encode_bytes(context, value);
    } else if (value.kind == CEL_TIMESTAMP || value.kind == CEL_DURATION) {
        value = cel_function_to_string(context, value);
    }
    switch (value.kind) {
    case CEL_NULL:
        *out_doc = doc_null();
        return ERR_OK;
    case CEL_BOOL:
        *out_doc = doc_bool(value.boolean);
        return ERR_OK;
    case CEL_INT:
    case CEL_UINT:
        *out_doc = value.kind == CEL_INT ? doc_int(value.integer) : doc_uint(value.natural);
        return ERR_OK;
    case CEL_DOUBLE:
        if (!__builtin_isfinite(value.number)) {
            return ERR_INVALID;
        }
        *out_doc = doc_float(value.number);
        return ERR_OK;
    case CEL_STRING:
        *out_doc = doc_string(cel_bytes(value));
        return ERR_OK;
    case CEL_LIST:
    case CEL_MAP:
        return convert_container(context, value, depth, out_doc);
    default:
        TRY(context->failure);
        return ERR_INVALID;
    }
}

enum err cel_value_to_doc(struct cel_context *context, struct cel_value value, struct doc *out_doc)
{
    struct doc doc;

    TRY(convert(context, value, 0, &doc));
    *out_doc = doc;
    return ERR_OK;
}
