/* SPDX-License-Identifier: Apache-2.0 */
#include "support/webhook_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "state/level.h"

struct webhook_rig webhook_rig;

int webhook_rig_setup(void **cmocka_state)
{
    (void)cmocka_state;
    api_rig_init_simulated(&webhook_rig.api);
    api_rig_put_level(&webhook_rig.api, LEVEL_CLUSTER, "0.4.0", LEVEL_PRODUCTION);
    api_rig_make_namespace(&webhook_rig.api, "one");
    fake_webhook_init(&webhook_rig.server, webhook_rig.api.sim);
    arena_init(&webhook_rig.arena, 1 << 20);
    return 0;
}

int webhook_rig_teardown(void **cmocka_state)
{
    (void)cmocka_state;
    fake_webhook_deinit(&webhook_rig.server);
    api_rig_deinit(&webhook_rig.api);
    arena_deinit(&webhook_rig.arena);
    return 0;
}

void webhook_rig_request(
    const char *method, const char *path, struct bytes yaml, unsigned code, const char *expected)
{
    struct api_answer answer;

    api_rig_request(
        &webhook_rig.api, method, path, "Content-Type: application/yaml\r\n", yaml, &answer);
    assert_int_equal(buffer_append(&answer.text, "", 1), ERR_OK);
    if (answer.code != code || strstr((const char *)answer.text.base, expected) == NULL) {
        fail_msg("%s %s: %s", method, path, (const char *)answer.text.base);
    }
    api_answer_deinit(&answer);
}
