/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tables of test cases, and the strings that they are built from.
 *
 * Owner    results belong to yaml_doc_arena(); a failure in here fails the running test.
 */
#ifndef SUPPORT_CASE_TEXT_H
#define SUPPORT_CASE_TEXT_H

#include "base/auto.h"
#include "base/base64.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "support/repeated.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

#define PRINTED(...) ((const char *)text_format(yaml_doc_arena(), __VA_ARGS__).base)
#define REPEAT(pattern) repeated_text(yaml_doc_arena(), pattern)

/* Loop over the array `rows` with the index `row`, which ASSERT_ROW() reports. */
#define FOR_ROWS(rows) for (size_t row = 0; row < sizeof(rows) / sizeof(rows)[0]; row++)
#define ASSERT_ROW(condition)                                                                      \
    do {                                                                                           \
        if (!(condition)) {                                                                        \
            fail_msg("row %zu: %s", row, #condition);                                              \
        }                                                                                          \
    } while (0)

static inline const char *case_string(struct bytes text)
{
    return text.size == 0 ? "" : PRINTED("%.*s", TEXT_OF(text));
}

static inline const char *case_base64(struct bytes data)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = 1 << 20};

    assert_int_equal(base64_encode(data, &text), ERR_OK);
    return case_string(buffer_bytes(&text));
}

static inline const char *case_base64url(struct bytes data)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = 1 << 20};

    assert_int_equal(base64_encode_url(data, &text), ERR_OK);
    return case_string(buffer_bytes(&text));
}

static inline struct bytes case_json(const struct doc *doc)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = 1 << 20};

    assert_int_equal(doc_json_encode(doc, DOC_JSON_COMPACT, &text), ERR_OK);
    return bytes_of_string(case_string(buffer_bytes(&text)));
}

/* The string at a dotted path, or "". */
static inline const char *case_field(const struct doc *doc, const char *path)
{
    const struct doc *value = tree_at(doc, path);

    return value == NULL ? "" : case_string(doc_bytes(value));
}

#endif
