/* SPDX-License-Identifier: Apache-2.0 */
#include "server/oidc/oidc_host.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "support/yaml_doc.h"

/* tests/programs/oidc_test.py has the tokens, the reloads and the outages. */
static void assert_refused(struct oidc_flags flags, const char *says)
{
    struct oidc_host *host = NULL;
    struct error error = {0};

    assert_int_not_equal(oidc_host_create(&flags, &host, &error), ERR_OK);
    assert_null(host);
    yaml_doc_assert_text(error.text, says);
}

static void a_file_that_cannot_be_used_is_named(void **cmocka_state)
{
    static const char other[] = TESTS_DIR "/programs/oidc/package.json";

    (void)cmocka_state;
    assert_refused((struct oidc_flags){.authentication_config = TESTS_DIR "/missing"}, "/missing");
    assert_refused((struct oidc_flags){.authentication_config = other},
        "package.json: expected the kind AuthenticationConfiguration");
    assert_refused(
        (struct oidc_flags){.issuer_url = "https://127.0.0.1", .client_id = "a", .ca_file = other},
        "package.json: expected certificates in PEM");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_file_that_cannot_be_used_is_named),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
