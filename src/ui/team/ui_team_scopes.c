/* SPDX-License-Identifier: Apache-2.0 */
#include "ui/team/ui_team_scopes.h"

#include "base/text.h"
#include "base/trace.h"
#include "schema/field/field.h"
#include "schema/tree.h"
#include "ui/team/ui_team_impl.h"

/* "groups" is no standard scope. Entra ID and Google refuse a sign-in that asks for it. */
static bool lacks_groups(const struct doc *discovery)
{
    const struct doc groups = doc_text("groups");
    const struct doc *supported = doc_get(discovery, bytes_of_string("scopes_supported"));

    return tree_count(supported) > 0 && !tree_has(supported, &groups);
}

struct bytes team_scope_parameters(
    struct arena *arena, const char *scopes, const struct doc *discovery)
{
    struct bytes rest = bytes_of_string(scopes != NULL ? scopes : "email,profile");
    struct bytes scope = bytes_of_string("openid"), word;
    const char *offline = "";

    while (text_next(&rest, ',', &word)) {
        if (text_is(word, "groups") && lacks_groups(discovery)) {
            trace(TRACE_WARNING, "ui",
                "the scope groups is not requested, because the provider's scopes_supported lacks "
                "it");
        } else if (text_is(word, "offline_access") &&
                   TEXT_IS(discovery, OIDCDiscovery.issuer, "https://accounts.google.com")) {
            /* Google refuses that scope, and issues a refresh token only after a consent. */
            offline = "&access_type=offline&prompt=consent";
        } else if (!text_is(word, "openid")) {
            scope = text_format(arena, "%.*s %.*s", TEXT_OF(scope), TEXT_OF(word));
        }
    }
    return text_format(arena, "scope=%.*s%s", TEXT_OF(team_escape(arena, scope)), offline);
}
