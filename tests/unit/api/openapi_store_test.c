/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "api/openapi_store.h"
#include "base/arena.h"
#include "base/doc_json.h"

static void documents_are_made_once_and_found(void **cmocka_state)
{
    struct openapi_store store = {0};
    struct openapi_document *document;
    const uint8_t *first;
    struct arena arena;
    struct doc doc;
    (void)cmocka_state;

    assert_int_equal(openapi_store_fill(&store), ERR_OK);
    first = store.documents[0].text.base;
    assert_int_equal(openapi_store_fill(&store), ERR_OK);
    assert_ptr_equal(store.documents[0].text.base, first);
    document = openapi_store_find(&store, bytes_of_string("api/v1"));
    assert_non_null(document);
    assert_string_equal(document->path, "api/v1");
    assert_int_equal(strlen(document->hash), OPENAPI_STORE_HASH_SIZE);
    assert_null(openapi_store_find(&store, bytes_of_string("api/v2")));
    arena_init(&arena, 64 << 20);
    assert_int_equal(doc_json_decode(buffer_bytes(&document->text), &arena, &doc, NULL), ERR_OK);
    assert_non_null(doc_get(&doc, bytes_of_string("paths")));
    arena_deinit(&arena);
    assert_int_equal(openapi_store_fill_binary(document), ERR_OK);
    assert_int_equal(document->binary.base[0], 0x0a); /* openapi = 1 */
    openapi_store_deinit(&store);
}

static void version_2_has_two_forms_made_once(void **cmocka_state)
{
    struct openapi_store store = {0};
    const struct openapi_whole *binary, *text, *again;
    (void)cmocka_state;

    assert_int_equal(openapi_store_whole(&store, true, &binary), ERR_OK);
    assert_int_equal(binary->bytes.base[0], 0x0a); /* swagger = 1 */
    assert_int_equal(openapi_store_whole(&store, false, &text), ERR_OK);
    assert_int_equal(text->bytes.base[0], '{');
    assert_int_equal(strlen(text->hash), OPENAPI_STORE_HASH_SIZE);
    assert_string_not_equal(text->hash, binary->hash);
    assert_int_equal(openapi_store_whole(&store, true, &again), ERR_OK);
    assert_ptr_equal(again, binary);
    openapi_store_deinit(&store);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(documents_are_made_once_and_found),
        cmocka_unit_test(version_2_has_two_forms_made_once),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
