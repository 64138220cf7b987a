/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/syntax/default_data.h"

#include <stdio.h>
#include <string.h>

#include "base/auto.h"
#include "base/env_sim.h"
#include "server/data_dir.h"
#include "unit/unit.h"

enum { WORDS_MAX = 16 };

static struct env_sim *sim;
static struct env *env;
static struct default_data_variables variables;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    assert_int_equal(env_sim_create(1, &sim), ERR_OK);
    env = env_sim_host_env(env_sim_host_create(sim, "host"));
    variables = (struct default_data_variables){.root = "/r", .home = "/home"};
    return env_dir_make(env, "/r") == ERR_OK ? 0 : -1;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    env_sim_destroy(&sim);
    return 0;
}

static void create(const char *dir, enum data_file file)
{
    assert_int_equal(data_dir_make(env, dir, NULL), ERR_OK);
    assert_int_equal(data_dir_write(env, dir, file, bytes_of_string("x"), NULL), ERR_OK);
}

/* The value of --data for this command line; "" if there is none. */
static const char *data_of(const char *line)
{
    static char found[128];
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    char copy[128], *rest = copy, *argv[WORDS_MAX];
    const struct subcommand *subcommand;
    struct arguments arguments;
    int argc = 0;

    snprintf(copy, sizeof copy, "%s", line);
    while (rest != NULL && argc < WORDS_MAX) {
        argv[argc++] = strsep(&rest, " ");
    }
    assert_int_equal(arguments_parse(argc, argv, &arguments, &subcommand, NULL), ERR_OK);
    default_data_find(env, &variables, subcommand, &arguments, &arena);
    snprintf(found, sizeof found, "%s", arguments.data != NULL ? arguments.data : "");
    return found;
}

TEST_WITH(the_package_directory_is_preferred_to_that_of_up, setup, teardown)
{
    assert_string_equal(data_of("reckon status"), "");
    create("/r/server1", DATA_FILE_SERVER_CERTIFICATE);
    assert_string_equal(data_of("reckon status"), "/r/server1");
    create("/r/server", DATA_FILE_SERVER_CERTIFICATE);
    assert_string_equal(data_of("reckon status"), "/r/server");
    assert_string_equal(data_of("reckon log show --data /r"), "/r/server");
    assert_string_equal(data_of("reckon log show --data /r/server1"), "/r/server1");
    assert_string_equal(data_of("reckon log show --data /other"), "/other");
    assert_string_equal(data_of("reckon status --server 192.0.2.1:7420"), "");
}

TEST_WITH(commands_that_create_a_directory_get_no_default, setup, teardown)
{
    create("/r/server", DATA_FILE_SERVER_CERTIFICATE);
    assert_string_equal(data_of("reckon server"), "");
    assert_string_equal(data_of("reckon restore file"), "");
    assert_string_equal(data_of("reckon fork"), "");
    assert_string_equal(data_of("reckon fork --data /r"), "/r");
    assert_string_equal(data_of("reckon up --data /r"), "/r");
}

TEST_WITH(a_kubeconfig_takes_precedence_for_history_and_rollback, setup, teardown)
{
    create("/r/server", DATA_FILE_SERVER_CERTIFICATE);
    assert_string_equal(data_of("reckon history"), "/r/server");
    assert_string_equal(data_of("reckon rollback --context other"), "");
    variables.kubeconfig = "file";
    assert_string_equal(data_of("reckon rollback"), "");
    assert_string_equal(data_of("reckon rollback --data /r"), "/r/server");
    variables.kubeconfig = NULL;
    assert_int_equal(env_dir_make(env, "/home"), ERR_OK);
    assert_int_equal(env_dir_make(env, "/home/.kube"), ERR_OK);
    assert_int_equal(
        data_dir_write_path(env, "/home/.kube/config", bytes_of_string("x"), NULL), ERR_OK);
    assert_string_equal(data_of("reckon history"), "");
}

TEST_WITH(one_of_several_nodes_is_never_chosen, setup, teardown)
{
    create("/r/node1", DATA_FILE_NODE_CERTIFICATE);
    assert_string_equal(data_of("reckon image ls"), "/r/node1");
    create("/r/node2", DATA_FILE_NODE_CERTIFICATE);
    assert_string_equal(data_of("reckon image ls"), "");
    create("/r/agent", DATA_FILE_NODE_CERTIFICATE);
    assert_string_equal(data_of("reckon image ls"), "/r/agent");
}

TEST_WITH(the_configured_directory_is_found, setup, teardown)
{
    assert_int_equal(data_dir_make(env, "/etc/reckon", NULL), ERR_OK);
    assert_int_equal(
        data_dir_write_path(env, "/etc/reckon/server.yaml", bytes_of_string("data: /disk"), NULL),
        ERR_OK);
    variables.root = NULL;
    assert_string_equal(data_of("reckon status"), "");
    create("/disk", DATA_FILE_SERVER_CERTIFICATE);
    assert_string_equal(data_of("reckon status"), "/disk");
    assert_string_equal(data_of("reckon init"), "");
    variables.root = "/r";
    assert_string_equal(data_of("reckon status"), "");
}

TEST_WITH(doctor_finds_the_configured_node_if_there_is_no_server, setup, teardown)
{
    assert_int_equal(data_dir_make(env, "/etc/reckon", NULL), ERR_OK);
    assert_int_equal(
        data_dir_write_path(env, "/etc/reckon/agent.yaml", bytes_of_string("data: /disk"), NULL),
        ERR_OK);
    variables.root = NULL;
    create("/disk", DATA_FILE_NODE_CERTIFICATE);
    assert_string_equal(data_of("reckon doctor"), "/disk");
    assert_string_equal(data_of("reckon status"), "");
    create("/var/lib/reckon/server", DATA_FILE_SERVER_CERTIFICATE);
    assert_string_equal(data_of("reckon doctor"), "/var/lib/reckon/server");
}
