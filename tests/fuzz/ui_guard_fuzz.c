/* SPDX-License-Identifier: Apache-2.0 */
/* A browser's request to the web UI: nothing reaches the API without the token. */
#include "base/auto.h"
#include "base/check.h"
#include "ui/team/ui_team.h"
#include "ui/ui_guard.h"

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    static const struct ui_guard guard = {.token = "0123456789abcdef0123456789abcdef"};
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    struct bytes text = bytes_of(base, http_head_size(bytes_of(base, size)));
    struct ui_decision ruling;
    struct http_head head;
    struct url url;

    if (text.size == 0 || http_head_decode(text, &head) != ERR_OK ||
        url_decode(head.target, &arena, &url) != ERR_OK) {
        return 0;
    }
    ruling = ui_guard_check(&guard, &head, &url);
    CHECK(ruling.what != UI_API || memmem(base, size, guard.token, UI_TOKEN_SIZE) != NULL);
    CHECK(ruling.what != UI_REFUSED || (ruling.code >= 400 && ruling.reason != NULL));
    ruling = ui_guard_check(&(struct ui_guard){.team_origin = "https://ui"}, &head, &url);
    CHECK(ruling.what != UI_API);
    CHECK(ui_team_cookie(&head, "a").size < size);
    return 0;
}
