/* SPDX-License-Identifier: Apache-2.0 */
/* Claims as JSON and, after a line feed, an authentication configuration that maps them. */
#include "base/auto.h"
#include "base/check.h"
#include "base/doc_json.h"
#include "base/text.h"
#include "schema/tree.h"
#include "server/oidc/oidc_claims.h"

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    AUTO(oidc_config_destroy) struct oidc_config *config = NULL;
    AUTO(arena_deinit) struct arena arena = {0};
    struct bytes text = bytes_of(base, size), json = {0};
    struct error error = {0};
    struct doc claims, user;

    arena_init(&arena, 4 << 20);
    (void)text_next(&text, '\n', &json);
    CHECK(oidc_config_parse(text, &config, &error) == error.code);
    if (config != NULL && config->count > 0 &&
        doc_json_decode(json, &arena, &claims, NULL) == ERR_OK &&
        oidc_claims_check(config->issuers, &claims, 0, NULL) == ERR_OK &&
        oidc_claims_map(config->issuers, &claims, &arena, &user, NULL) == ERR_OK) {
        CHECK(tree_text(&user, "username").size > 0);
        CHECK(tree_count(tree_at(&user, "groups")) <= OIDC_GROUPS_MAX);
    }
    return 0;
}
