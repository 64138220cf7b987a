/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volumes/mount_options_linux.h"

#include <sys/mount.h>

#include "base/auto.h"
#include "support/case_text.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

TEST(read_only_wins_wherever_it_is_set)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    struct mount_options options =
        mount_options_of(yaml_doc("{mountOptions: ['noexec,nodev', dev, rw]}"), true, &arena);

    assert_string_equal(options.text, "noexec,nodev,dev,rw,ro");
    assert_int_equal(options.flags, MS_NOEXEC | MS_RDONLY);
    assert_true(mount_options_of(yaml_doc("{mountOptions: [ro]}"), false, &arena).is_read_only);
    assert_string_equal(
        mount_options_of(yaml_doc("{nfs: {readOnly: true}}"), false, &arena).text, "retry=0,ro");
    assert_true(mount_options_of(yaml_doc("{csi: {readOnly: true}}"), false, &arena).is_read_only);
    assert_string_equal(mount_options_of(yaml_doc("{}"), false, &arena).text, "rw");
}

TEST(each_option_sets_its_flag_and_its_opposite_clears_it)
{
    static const struct {
        const char *set, *clear;
        unsigned long flag;
    } rows[] = {{"ro", "rw", MS_RDONLY}, {"nosuid", "suid", MS_NOSUID}, {"nodev", "dev", MS_NODEV},
        {"noexec", "exec", MS_NOEXEC}, {"noatime", "atime", MS_NOATIME},
        {"nodiratime", "diratime", MS_NODIRATIME}, {"relatime", "norelatime", MS_RELATIME},
        {"strictatime", "nostrictatime", MS_STRICTATIME}};

    FOR_ROWS (rows) {
        const struct doc *set = yaml_doc("{mountOptions: [%s]}", rows[row].set);
        const struct doc *both =
            yaml_doc("{mountOptions: [%s, %s]}", rows[row].set, rows[row].clear);

        ASSERT_ROW(mount_options_of(set, false, yaml_doc_arena()).flags == rows[row].flag);
        ASSERT_ROW(mount_options_of(both, false, yaml_doc_arena()).flags == 0);
    }
}

TEST(an_ipv6_server_gets_brackets_once)
{
    static const char *const cases[][2] = {{"2001:db8::1", "[2001:db8::1]:/a"},
        {"[2001:db8::1]", "[2001:db8::1]:/a"}, {"nas", "nas:/a"}};
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_string_equal(
            mount_options_nfs_share(yaml_doc("{server: '%s', path: /a}", cases[i][0]), &arena),
            cases[i][1]);
    }
}
