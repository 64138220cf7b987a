/* SPDX-License-Identifier: Apache-2.0 */
/* tests/vm/host_test.py runs the drop-ins and the diagnosis under systemd. */
#include "cli/setup/unit_paths_linux.h"

#include <stdio.h>

#include "base/auto.h"
#include "cli/syntax/settings.h"
#include "unit/unit.h"

/* The drop-in, or the error. */
static const char *drop_in(enum subcommand_id service, const char *yaml)
{
    static char text[ERROR_TEXT_MAX];
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    AUTO(buffer_deinit) struct buffer out = {.size_max = sizeof text};
    struct arguments settings = {0};
    struct error error = {0};
    enum err err = settings_apply(
        bytes_of_string(yaml), arguments_subcommand(service), &settings, &arena, NULL);

    assert_int_equal(err, ERR_OK);
    err = unit_paths_prepare(service, &settings, &out, &error);
    assert_int_equal(buffer_append(&out, "", 1), ERR_OK);
    (void)snprintf(text, sizeof text, "%s", err == ERR_OK ? (const char *)out.base : error.text);
    return text;
}

TEST(the_packaged_paths_need_no_drop_in)
{
    assert_string_equal(
        drop_in(SUBCOMMAND_server, "data: /var/lib/reckon/server\nbackup-to: s3://a/b\n"
                                   "audit-log-path: /var/log/reckon/a\nmanifests: /etc/a"),
        "");
    assert_string_equal(drop_in(SUBCOMMAND_agent, "resolv-conf: /root/a"), "");
}

TEST(each_path_gets_what_it_needs)
{
    assert_string_equal(drop_in(SUBCOMMAND_server, "data: /usr/server"),
        "[Unit]\nRequiresMountsFor=\"/usr\"\n[Service]\nReadWritePaths=\"-/usr\"\n");
    assert_string_equal(
        drop_in(SUBCOMMAND_agent, "data: /usr/agent"), "[Unit]\nRequiresMountsFor=\"/usr\"\n");
    assert_string_equal(
        drop_in(SUBCOMMAND_server, "witness: /usr/file"), "[Service]\nReadWritePaths=\"-/usr\"\n");
    assert_string_equal(drop_in(SUBCOMMAND_server, "incident-webhook: [/etc/a, /root/b]"),
        "[Service]\nProtectHome=read-only\n");
}

TEST(a_disk_below_the_packaged_directory_is_awaited)
{
    assert_string_equal(drop_in(SUBCOMMAND_server, "data: /var/lib/reckon/ssd/server"),
        "[Unit]\nRequiresMountsFor=\"/var/lib/reckon/ssd\"\n");
}

TEST(unusable_paths_are_refused)
{
    assert_non_null(strstr(drop_in(SUBCOMMAND_server, "data: /tmp/a"), "--data: systemd hides"));
    assert_non_null(strstr(drop_in(SUBCOMMAND_server, "backup-to: /root/a"), "systemd hides"));
    assert_non_null(strstr(drop_in(SUBCOMMAND_server, "data: /proc/a%b"), "the path has one of"));
    assert_non_null(strstr(drop_in(SUBCOMMAND_server, "data: /proc/a/b"), "create /proc/a/b"));
}
