/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/output/object_name.h"

#include <sys/ioctl.h>
#include <unistd.h>

#include "base/auto.h"
#include "base/text.h"
#include "support/fake_terminal.h"
#include "unit/unit.h"

enum { ARENA_MAX = 1 << 20 };

TEST(names_are_arguments_of_kubectl)
{
    static const char *const cases[][5] = {{"", "configmaps", "shop", "f", "configmap/f -n shop"},
        {"apps", "deployments", "shop", "web", "deployment/web -n shop"},
        {"", "nodes", "", "Upper", "node/Upper"},
        {"serving.knative.dev", "services", "shop", "s", "services.serving.knative.dev/s -n shop"}};
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const struct object_key key =
            object_key_of(cases[i][0], cases[i][1], cases[i][2], cases[i][3]);

        assert_string_equal((const char *)object_name_of_key(&arena, key).base, cases[i][4]);
    }
    assert_true(text_is(object_name_format(&arena, bytes_of_string("RoleBinding"),
                            bytes_of_string("shop"), bytes_of_string("Ops")),
        "rolebinding/Ops -n shop"));
}

static int print_job(void *is_json)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    const struct object_key key = object_key_of("batch", "jobs", "shop", "report");
    struct bytes name;

    object_name_set_machine_output(*(bool *)is_json);
    if (ioctl(STDOUT_FILENO, TIOCSWINSZ, &(struct winsize){.ws_col = 80}) != 0) {
        return 1;
    }
    name = object_name_in_sentence(&arena, bytes_of_string("Job "), key);
    return printf("%.*s", TEXT_OF(name)) > 0 ? 0 : 1;
}

TEST(json_on_a_terminal_keeps_the_spelling_of_a_pipe)
{
    char screen[FAKE_TERMINAL_SCREEN_SIZE];

    assert_int_equal(fake_terminal_run("", screen, print_job, &(bool){false}), 0);
    assert_string_equal(screen, "job/report -n shop");
    assert_int_equal(fake_terminal_run("", screen, print_job, &(bool){true}), 0);
    assert_string_equal(screen, "Job shop/report");
}
