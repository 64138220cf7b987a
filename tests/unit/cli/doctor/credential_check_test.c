/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/doctor/credential_check.h"

#include "base/auto.h"
#include "server/ca_rotation.h"
#include "unit/unit.h"

#define DAY_MS (UINT64_C(24) * 3600 * 1000)

/* tests/e2e/identity/restore_credentials_test.py has the findings of a running cluster. */
TEST(a_kubeconfig_is_reported_before_it_stops_working)
{
    AUTO(env_posix_destroy) struct env *env = NULL;
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    AUTO(authority_deinit) struct authority ca = {0};
    AUTO(buffer_deinit) struct buffer certificate = {.size_max = PKI_PEM_SIZE_MAX};
    AUTO(pki_secret_deinit) struct buffer key = {.size_max = PKI_PEM_SIZE_MAX};
    static const struct {
        enum ca_rotation_phase phase;
        uint64_t days;
        const char *problem;
    } cases[] = {{CA_ROTATION_TRUSTED, 300, NULL}, {CA_ROTATION_TRUSTED, 340, "expires soon"},
        {CA_ROTATION_TRUSTED, 366, "has expired"}, {CA_ROTATION_SIGNING, 1, "does not sign"},
        {CA_ROTATION_ALONE, 1, "does not trust"}};
    struct ca_rotation rotation;
    bool is_changed;

    assert_int_equal(env_posix_create(&env), ERR_OK);
    authority_init(&ca, (uint8_t[16]){1});
    assert_int_equal(authority_make(env, &ca, NULL), ERR_OK);
    assert_int_equal(authority_issue_admin(env, &ca, "a", &certificate, &key, NULL), ERR_OK);
    assert_int_equal(ca_rotation_begin(env, &ca, &arena, &rotation, NULL), ERR_OK);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const char *problem;

        rotation.phase = cases[i].phase;
        assert_int_equal(ca_rotation_apply(&ca, &rotation, &is_changed, NULL), ERR_OK);
        problem = credential_check_kubeconfig(buffer_bytes(&certificate), rotation.previous,
            buffer_bytes(&ca.certificate), env_wall_ms(env) + cases[i].days * DAY_MS);
        assert_true(cases[i].problem == NULL
                        ? problem == NULL
                        : problem != NULL && strstr(problem, cases[i].problem) != NULL);
    }
}
