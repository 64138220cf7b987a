/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/runtime/apparmor_linux.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/images/folder_linux.h"
#include "agent/runtime/command_linux.h"
#include "unit/unit.h"

#define PROFILES "kernel/security/apparmor/profiles"
#define ENABLED "module/apparmor/parameters/enabled"

static char dir[64];
static char parser[FOLDER_PATH_MAX];
static struct error error;
static const struct apparmor apparmor = {.sys = dir, .parser = parser, .dir = dir};

static void put(const char *name, const char *text)
{
    char path[FOLDER_PATH_MAX];

    assert_int_equal(folder_path(path, &error, "%s/%s", dir, name), ERR_OK);
    *strrchr(path, '/') = '\0';
    assert_int_equal(folder_make(path, &error), ERR_OK);
    assert_int_equal(folder_path(path, &error, "%s/%s", dir, name), ERR_OK);
    assert_int_equal(folder_write(path, bytes_of_string(text), 0700, false, &error), ERR_OK);
}

/* A directory in place of /sys, and a parser that lists the profile there. */
static int set_up(void **cmocka_state)
{
    (void)cmocka_state;
    (void)snprintf(dir, sizeof dir, "/tmp/reckon-apparmor-XXXXXX");
    assert_non_null(mkdtemp(dir));
    (void)snprintf(parser, sizeof parser, "%s/parser", dir);
    put(ENABLED, "Y\n");
    put(PROFILES, "my profile (enforce)\nreckon-default-2 (complain)\n");
    put("parser", "#!/bin/sh\necho 'reckon-default (enforce)' >> ${0%/*}/" PROFILES "\n");
    return 0;
}

static int tear_down(void **cmocka_state)
{
    (void)cmocka_state;
    return folder_remove(dir, &error) != ERR_OK;
}

/* The profile, "unconfined", or the error's text. */
static const char *choose(struct runtime_security security)
{
    const char *profile;

    if (apparmor_choose(&apparmor, &security, &profile, &error) != ERR_OK) {
        return error.text;
    }
    return profile != NULL ? profile : "unconfined";
}

#define CHOOSE(kind, ...)                                                                          \
    choose((struct runtime_security){.apparmor = RUNTIME_APPARMOR_##kind, __VA_ARGS__})

TEST_WITH(containers_get_the_default_profile_unless_they_opt_out, set_up, tear_down)
{
    assert_string_equal(CHOOSE(UNSET), "reckon-default");
    put("parser", "#!/bin/sh\nexit 1\n"); /* It is loaded only once. */
    assert_string_equal(CHOOSE(DEFAULT), "reckon-default");
    assert_string_equal(CHOOSE(UNCONFINED), "unconfined");
    assert_string_equal(CHOOSE(UNSET, .is_privileged = true), "unconfined");
    assert_string_equal(CHOOSE(DEFAULT, .is_privileged = true), "unconfined");
}

TEST_WITH(a_localhost_profile_must_be_loaded, set_up, tear_down)
{
    assert_string_equal(
        CHOOSE(LOCALHOST, .apparmor_profile = "my profile", .is_privileged = true), "my profile");
    assert_string_equal(CHOOSE(LOCALHOST, .apparmor_profile = "my"),
        "the AppArmor profile \"my\" is not loaded on this node");
}

TEST_WITH(a_container_does_not_start_if_its_profile_fails_to_load, set_up, tear_down)
{
    put("parser", "#!/bin/sh\necho 'syntax error' >&2; exit 1\n");
    assert_non_null(strstr(CHOOSE(UNSET), "syntax error"));
}

TEST_WITH(without_apparmor_only_requested_profiles_are_an_error, set_up, tear_down)
{
    assert_int_equal(remove(parser), 0);
    assert_string_equal(CHOOSE(UNSET), "unconfined");
    assert_non_null(strstr(CHOOSE(DEFAULT), "apparmor_parser is not installed"));
    put(ENABLED, "N\n");
    assert_int_equal(apparmor_load_default(&apparmor, &error), ERR_OK);
    assert_string_equal(CHOOSE(UNSET), "unconfined");
    assert_non_null(strstr(CHOOSE(DEFAULT), "not enabled on the host"));
    assert_non_null(strstr(CHOOSE(LOCALHOST, .apparmor_profile = "my profile"), "not enabled"));
}

/* The kernel stacks the profile of an exec on "unconfined", or on that of crun. */
TEST_WITH(a_container_may_signal_and_trace_each_label_of_its_processes, set_up, tear_down)
{
    static const char *const rules[] = {"signal (send)", "ptrace (read, trace)"};
    static const char *const labels[] = {
        "reckon-default", "crun//&reckon-default", "reckon-default//&unconfined"};
    struct buffer text = {.size_max = 1 << 20};
    char path[FOLDER_PATH_MAX], rule[128];

    assert_int_equal(apparmor_load_default(&apparmor, &error), ERR_OK);
    assert_int_equal(folder_path(path, &error, "%s/reckon-default.apparmor", dir), ERR_OK);
    assert_int_equal(folder_read(path, &text, &error), ERR_OK);
    for (size_t i = 0; i < sizeof rules / sizeof *rules; i++) {
        for (size_t k = 0; k < sizeof labels / sizeof *labels; k++) {
            (void)snprintf(rule, sizeof rule, "  %s peer=%s,\n", rules[i], labels[k]);
            assert_non_null(memmem(text.base, text.size, rule, strlen(rule)));
        }
    }
    assert_null(memmem(text.base, text.size, "peer=unconfined", strlen("peer=unconfined")));
    buffer_deinit(&text);
}

TEST_WITH(apparmor_parser_compiles_the_default_profile, set_up, tear_down)
{
    char real[256];
    char script[512];

    if (!command_find("apparmor_parser", real, sizeof real)) {
        print_message("not tested: apparmor_parser is not installed\n");
        skip();
    }
    (void)snprintf(script, sizeof script, "#!/bin/sh\nexec %s --skip-kernel-load \"$@\"\n", real);
    put("parser", script);
    if (apparmor_load_default(&apparmor, &error) != ERR_OK) {
        fail_msg("%s", error.text);
    }
}
