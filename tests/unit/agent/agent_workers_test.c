/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/agent.h"

#include "base/auto.h"
#include "base/uuid.h"
#include "log/entry.h"
#include "state/command.h"
#include "support/stats_rig.h"
#include "unit/unit.h"

enum { SETTLE_MS = 10000, STEP_MS = 10, BODY_MAX = 1 << 20 };

static struct stats_rig rig;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    stats_rig_init(&rig);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    stats_rig_deinit(&rig);
    return 0;
}

/* Store a deleted object again with its UID, as a restore or an undelete does. */
static void bring_back(struct object_key key, const struct object *object)
{
    static const uint8_t salt[ENTRY_SALT_SIZE];
    AUTO(buffer_deinit) struct buffer body = {.size_max = BODY_MAX};
    const struct operation operation = {.kind = OPERATION_PUT,
        .key = key,
        .uid = object_uid(object),
        .payload = object_body(object)};

    assert_int_equal(buffer_append(&body, salt, sizeof salt), ERR_OK);
    assert_int_equal(command_encode(&operation, 1, &body), ERR_OK);
    api_rig_apply(&rig.api, buffer_bytes(&body));
}

static int count_calls(enum runtime_paper_call call)
{
    return *runtime_paper_calls(rig.paper, call);
}

TEST_WITH(a_pod_that_returns_starts_after_the_removal_of_its_orphan, setup, teardown)
{
    const struct object_key key = object_key_of("", "pods", "one", "p");
    AUTO(view_release) struct view *before = NULL;
    const struct runtime_paper_container *container;
    char uid[UUID_TEXT_SIZE + 1];
    struct api_answer answer;

    stats_rig_make_pod(&rig, "p");
    api_rig_run_for(&rig.api, SETTLE_MS);
    before = state_view(rig.api.state);
    uuid_write(object_uid(view_get(before, &key)), uid);
    stats_rig_end_agent(&rig);
    api_rig_request(&rig.api, "DELETE", "/api/v1/namespaces/one/pods/p?gracePeriodSeconds=0", "",
        bytes_of(NULL, 0), &answer);
    assert_int_equal(answer.code, 200);
    api_answer_deinit(&answer);

    stats_rig_start_agent(&rig);
    for (int ms = 0; count_calls(RUNTIME_PAPER_CONTAINER_KILL) == 0; ms += STEP_MS) {
        assert_true(ms < SETTLE_MS);
        api_rig_run_for(&rig.api, STEP_MS);
    }
    assert_int_equal(count_calls(RUNTIME_PAPER_SANDBOX_REMOVE), 0);
    bring_back(key, view_get(before, &key));
    api_rig_run_for(&rig.api, SETTLE_MS);

    container = runtime_paper_container(rig.paper, uid, "web");
    assert_non_null(container);
    assert_int_equal(container->status.phase, RUNTIME_RUNNING);
    assert_non_null(runtime_paper_sandbox(rig.paper, uid));
}
