/* SPDX-License-Identifier: Apache-2.0 */
/* Any bytes as a JSONSchemaProps in protobuf: what decodes can be encoded, and decodes alike. */
#include "base/auto.h"
#include "base/check.h"
#include "schema/builtin.h"
#include "schema/proto_decode.h"
#include "schema/proto_encode.h"
#include "schema/schema_decode.h"

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

static bool decode(const struct schema_struct *props, struct bytes bytes, struct arena *arena,
    struct doc *out_schema)
{
    struct doc raw;

    return proto_decode(props, bytes, arena, &raw) == ERR_OK &&
           schema_decode(props, &raw, arena, out_schema, NULL, NULL) == ERR_OK;
}

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 64 << 20};
    AUTO(protobuf_writer_deinit) struct protobuf_writer writer = {.size_max = 16 << 20};
    const struct schema_struct *props =
        schema_field_at(builtin_kind(KIND_CUSTOM_RESOURCE_DEFINITION)->object,
            "spec.versions.schema.openAPIV3Schema")
            ->object;
    struct doc schema, again;

    if (decode(props, bytes_of(base, size), &arena, &schema) &&
        proto_encode(props, &schema, &writer) == ERR_OK) {
        CHECK(decode(props, protobuf_writer_bytes(&writer), &arena, &again));
        CHECK(doc_is_equal(&schema, &again));
    }
    return 0;
}
