/* SPDX-License-Identifier: Apache-2.0 */
/* The discovery documents stand in for those of Entra ID, Google and Dex. */
#include "ui/team/ui_team_scopes.h"

#include "base/auto.h"
#include "base/text.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

#define ENTRA "{scopes_supported: [openid, profile, email, offline_access]}"
#define GOOGLE "{issuer: 'https://accounts.google.com', scopes_supported: [openid, email, profile]}"

TEST(the_scopes_follow_what_the_provider_accepts)
{
    static const char *const rows[][3] = {
        {NULL, ENTRA, "scope=openid%20email%20profile"},
        {"openid,groups", "{scopes_supported: [openid, groups]}", "scope=openid%20groups"},
        {"groups", "{}", "scope=openid%20groups"},
        {"groups,offline_access,other", ENTRA, "scope=openid%20offline_access%20other"},
        {"email", GOOGLE, "scope=openid%20email"},
        {"email,groups,offline_access", GOOGLE,
            "scope=openid%20email&access_type=offline&prompt=consent"},
    };
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct bytes found = team_scope_parameters(&arena, rows[i][0], yaml_doc("%s", rows[i][1]));

        assert_true(text_is(found, rows[i][2]));
    }
}
