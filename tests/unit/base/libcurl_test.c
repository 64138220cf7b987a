/* SPDX-License-Identifier: Apache-2.0 */
#include "base/libcurl.h"

#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "unit/unit.h"

enum { BLOCKS_PER_PAGE = 128 }; /* of ASan's smallest size */

/* Places GnuTLS's thread-local variables at every offset in a page: see asan_options.c. This case
 * comes first, because the parent must not have loaded the library. */
TEST(the_leak_check_passes_with_any_heap_layout)
{
    static void *blocks[BLOCKS_PER_PAGE];

    for (size_t i = 0; i < BLOCKS_PER_PAGE; i++) {
        struct libcurl lib;
        struct error error = {0};
        int status = -1;
        pid_t child = fork();

        if (child == 0) {
            exit(libcurl_load(&lib, &error) == ERR_OK ? 0 : 1);
        }
        assert_int_equal(waitpid(child, &status, 0), child);
        assert_int_equal(status, 0);
        blocks[i] = malloc(1);
    }
    for (size_t i = 0; i < BLOCKS_PER_PAGE; i++) {
        free(blocks[i]);
    }
}

TEST(all_required_functions_are_loaded)
{
    struct libcurl lib;
    struct error error = {0};
    CURL *curl;

    assert_int_equal(libcurl_load(&lib, &error), ERR_OK);
    curl = lib.curl_easy_init();
    assert_non_null(curl);
    lib.curl_easy_cleanup(curl);
    lib.curl_global_cleanup();
}
