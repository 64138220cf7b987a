/* SPDX-License-Identifier: Apache-2.0 */
#include "server/oidc/oidc_fetch.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "support/yaml_doc.h"

/* tests/programs/oidc_test.py has the downloads from real providers. */
static void nothing_but_https_is_fetched(void **cmocka_state)
{
    struct libcurl lib;
    struct oidc_fetch fetch = {
        .lib = &lib, .discovery_url = bytes_of_string("file://" TESTS_DIR "/CMakeLists.txt")};
    struct jws_keys *keys = NULL;
    struct error error = {0};

    (void)cmocka_state;
    assert_int_equal(libcurl_load(&lib, NULL), ERR_OK);
    assert_int_equal(oidc_fetch_keys(&fetch, &keys, &error), ERR_CONNECTION);
    yaml_doc_assert_text(error.text, "CMakeLists.txt: Protocol");
    lib.curl_global_cleanup();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nothing_but_https_is_fetched),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
