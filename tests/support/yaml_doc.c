/* SPDX-License-Identifier: Apache-2.0 */
#include "support/yaml_doc.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/doc_json.h"
#include "base/doc_yaml.h"
#include "base/text.h"

struct arena *yaml_doc_arena(void)
{
    static struct arena arena;
    static bool is_ready;

    if (!is_ready) {
        arena_init(&arena, 256 << 20);
        is_ready = true;
    }
    return &arena;
}

struct tree *yaml_doc_tree(void)
{
    static struct tree tree;

    assert_int_equal(tree.err, ERR_OK);
    tree.arena = yaml_doc_arena();
    return &tree;
}

struct doc *yaml_doc(const char *format, ...)
{
    struct doc *doc = arena_alloc(yaml_doc_arena(), sizeof *doc);
    struct error error = {0};
    va_list arguments;
    char text[8192];

    va_start(arguments, format);
    assert_true((size_t)vsnprintf(text, sizeof text, format, arguments) < sizeof text);
    va_end(arguments);
    if (doc_yaml_decode(bytes_of_string(text), yaml_doc_arena(), doc, &error) != ERR_OK) {
        fail_msg("%s in %s", error.text, text);
    }
    return doc;
}

void yaml_doc_assert(const struct doc *doc, const char *yaml)
{
    struct buffer text = {.size_max = 1 << 20};

    assert_non_null(doc);
    if (!doc_is_equal(doc, yaml_doc("%s", yaml))) {
        assert_int_equal(doc_json_encode(doc, DOC_JSON_COMPACT, &text), ERR_OK);
        print_error("%.*s\n", TEXT_OF(buffer_bytes(&text)));
        buffer_deinit(&text);
        fail_msg("not %s", yaml);
    }
}

void yaml_doc_assert_text(const char *text, const char *part)
{
    if (strstr(text, part) == NULL) {
        fail_msg("no \"%s\" in \"%s\"", part, text);
    }
}
