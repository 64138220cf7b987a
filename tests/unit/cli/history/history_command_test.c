/* SPDX-License-Identifier: Apache-2.0 */
#include <signal.h>
#include <string.h>

#include "support/reckon_rig.h"
#include "unit/unit.h"

static struct reckon_rig rig;

#define DATA "--data", rig.servers[1].data

static void put(const char *key, const char *value)
{
    assert_int_equal(reckon_rig_run(&rig, "object", "put", key, "--value", value, DATA, NULL), 0);
}

/* All tests read the data of one cluster, which is created here. */
static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_init(&rig, RECKON);
    reckon_rig_start_cluster(&rig, 1);
    put("/configmaps/shop/settings", "{\"data\":{\"colour\":\"blue\"}}");
    put("/secrets/shop/db", "{\"data\":{\"password\":\"aHVudGVyMg==\"}}");
    put("/configmaps/shop/settings", "{\"data\":{\"colour\":\"red\",\"extra\":\"1\"}}");
    put("/configmaps/shop/settings",
        "{\"data\":{\"colour\":\"red\",\"extra\":\"\\u001b[31m\\nmalice\"}}");
    assert_int_equal(reckon_rig_run(&rig, "object", "delete", "/secrets/shop/db", DATA, NULL), 0);
    (void)reckon_rig_stop(&rig, 1, SIGTERM);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_deinit(&rig);
    return 0;
}

static void assert_printed(const char *text)
{
    if (strstr(rig.out, text) == NULL) {
        fail_msg("no \"%s\" in:\n%s%s", text, rig.out, rig.err);
    }
}

TEST(a_history_says_who_changed_what)
{
    assert_int_equal(reckon_rig_run(&rig, "history", "cm/settings", "-n", "shop", DATA, NULL), 0);
    assert_printed("REVISION  TIME                  USER");
    assert_printed("data.colour blue → red, data.extra \"1\" added\n");
    assert_printed("created\n");
    assert_int_equal(reckon_rig_run(&rig, "history", "ns/shop", "--last", "1", DATA, NULL), 0);
    assert_printed("secret/db  deleted\n");
    assert_null(strstr(rig.out, "settings"));
}

TEST(user_text_is_escaped)
{
    assert_int_equal(reckon_rig_run(&rig, "history", "cm/settings", "-n", "shop", DATA, NULL), 0);
    assert_null(strchr(rig.out, '\x1b'));
    assert_printed("\\u001b[31m\\nmalice");
    assert_int_equal(
        reckon_rig_run(&rig, "blame", "cm/settings", "-n", "shop", "-o", "yaml", DATA, NULL), 0);
    assert_null(strchr(rig.out, '\x1b'));
}

TEST(a_diff_has_the_sizes_of_secrets)
{
    assert_int_equal(reckon_rig_run(&rig, "diff", "1..", "-n", "shop", DATA, NULL), 0);
    assert_printed("+ configmap/settings  created ");
    assert_printed("data.colour: + red ");
    assert_null(strstr(rig.out, "aHVudGVyMg"));
    assert_int_equal(
        reckon_rig_run(&rig, "history", "secret/db", "-n", "shop", "-o", "json", DATA, NULL), 0);
    assert_printed("\"change\": \"deleted\"");
    assert_int_equal(reckon_rig_run(&rig, "blame", "secret/db", "-n", "shop", DATA, NULL), 0);
    assert_printed("REVISION  TIME                  USER");
    assert_printed("data.password: 7 bytes\n");
    assert_int_equal(
        reckon_rig_run(&rig, "blame", "secret/db", "-n", "shop", "--show-secrets", DATA, NULL), 0);
    assert_printed("data.password: aHVudGVyMg==\n");
}

TEST(a_chain_leads_to_a_request)
{
    assert_int_equal(reckon_rig_run(&rig, "why", "cm/settings", "-n", "shop", DATA, NULL), 0);
    assert_printed("changed it: data.extra ");
    assert_printed("origin: an API request\n");
}

TEST(a_failed_query_is_reported)
{
    assert_int_equal(reckon_rig_run(&rig, "why", "cm/nobody", DATA, NULL), EXIT_CODE_FAILED);
    assert_string_equal(
        rig.err, "reckon why: the retained history has no record of configmap/nobody -n default\n");
    assert_int_equal(
        reckon_rig_run(&rig, "history", "cm/a", "-o", "xml", DATA, NULL), EXIT_CODE_USAGE);
    assert_int_equal(reckon_rig_run(&rig, "history", "xy/a", DATA, NULL), EXIT_CODE_FAILED);
    assert_string_equal(rig.err, "reckon history: unknown resource type \"xy\"\n");
}

int main(void)
{
    return unit_run(setup, teardown);
}
