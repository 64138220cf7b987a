/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>
#include <string.h>

#include "support/kubectl_paper.h"
#include "support/reckon_rig.h"
#include "unit/unit.h"

static struct kubectl_paper paper;
static struct reckon_rig rig;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_init(&rig, RECKON);
    kubectl_paper_init(&paper);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    kubectl_paper_deinit(&paper);
    reckon_rig_deinit(&rig);
    return 0;
}

/* Install a fake kubectl that listens, and simulates Ctrl-C for both processes once the UI is
 * served. */
static void make_it_interrupt(void)
{
    char path[128];
    FILE *file;

    (void)snprintf(path, sizeof path, "%s/kubectl", paper.dir);
    file = fopen(path, "w");
    assert_non_null(file);
    assert_true(fputs("#!/usr/bin/env python3\nimport os, signal, socket, sys\n"
                      "if sys.argv[1] == 'config': sys.exit(1)\n"
                      "server = socket.socket(socket.AF_UNIX)\nserver.bind(sys.argv[3])\n"
                      "server.listen()\nserver.accept()[0].recv(1)\n"
                      "os.kill(os.getppid(), signal.SIGINT)\n",
                    file) >= 0);
    assert_int_equal(fclose(file), 0);
}

TEST_WITH(the_address_is_printed_until_ctrl_c, setup, teardown)
{
    static const char begin[] = "http://127.0.0.1:", middle[] = "/?token=";
    const char *token;

    make_it_interrupt();
    assert_int_equal(reckon_rig_run(&rig, "ui", "--no-open", NULL), 0);
    assert_memory_equal(rig.out, begin, strlen(begin));
    token = strstr(rig.out, middle);
    assert_non_null(token);
    assert_int_equal(strcspn(token + strlen(middle), "\n"), 32);
}

TEST_WITH(a_login_failure_is_reported, setup, teardown)
{
    kubectl_paper_answer(&paper, "", 1);
    assert_int_equal(reckon_rig_run(&rig, "ui", "--no-open", NULL), EXIT_CODE_FAILED);
    assert_string_equal(rig.err, "reckon ui: kubectl proxy exited\n");
    assert_string_equal(rig.out, "");
}
