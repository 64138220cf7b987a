/* SPDX-License-Identifier: Apache-2.0 */
#include "base/env_task.h"

#include <unistd.h>

#include "unit/unit.h"

static void *record_thread(void *data)
{
    *(pid_t *)data = gettid();
    return NULL;
}

TEST(a_task_has_run_on_another_thread_when_it_is_joined)
{
    pid_t thread = gettid();
    struct env_task *task = env_task_start("test", record_thread, &thread);

    env_task_join(&task);
    assert_null(task);
    assert_int_not_equal(thread, gettid());
    env_task_join(&task);
}
