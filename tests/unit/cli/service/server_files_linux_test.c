/* SPDX-License-Identifier: Apache-2.0 */
/* tests/systemd/server_user_test.py starts a server on the files. */
#include "cli/service/server_files_linux.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/auto.h"
#include "base/env_posix.h"
#include "base/text.h"
#include "cli/syntax/settings.h"
#include "unit/unit.h"

static char top[32];

static void sh(const char *script)
{
    if (system(script) != 0) {
        fail_msg("%s", script);
    }
}

static void begin(const char *script)
{
    if (geteuid() != 0) {
        print_message("not tested: this needs root\n");
        skip();
    }
    (void)snprintf(top, sizeof top, "/tmp/reckon-files-XXXXXX");
    assert_non_null(mkdtemp(top));
    assert_int_equal(chdir(top), 0);
    sh("chmod 755 .; umask 077; mkdir -p etc lib/server/pki lib/agent; "
       "touch etc/server.yaml lib/server/archive secret");
    sh(script);
}

static void end(void)
{
    sh("rm -r \"$(pwd)\"");
    assert_int_equal(chdir("/"), 0);
}

/* The error, with the setting `name` at `path` below the test's directory. */
static const char *transfer(const char *name, const char *path, struct server_files_options options)
{
    static struct server_files files;
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    AUTO(env_posix_destroy) struct env *env = NULL;
    const struct arguments agent = {
        .data = (const char *)text_format(&arena, "%s/lib/agent", top).base};
    struct arguments server = {0};

    assert_int_equal(env_posix_create(&env), ERR_OK);
    assert_int_equal(settings_apply(text_format(&arena, "%s: %s/%s", name, top, path),
                         arguments_subcommand(SUBCOMMAND_server), &server, &arena, NULL),
        ERR_OK);
    files = (struct server_files){.env = env,
        .user = {.uid = 60742, .gid = 60742},
        .config = (const char *)text_format(&arena, "%s/etc/server.yaml", top).base,
        .server = &server,
        .agent = &agent,
        .options = options};
    env_posix_user_set(&files.user);
    (void)!server_files_transfer(&files);
    env_posix_user_set(NULL);
    return files.error.text;
}

static const char *give(const char *name, const char *path)
{
    return transfer(name, path, (struct server_files_options){0});
}

static void expect_refusal(const char *text, const char *part)
{
    if (strstr(text, part) == NULL || strstr(text, top) == NULL) {
        fail_msg("\"%s\" lacks \"%s\" or the path", text, part);
    }
}

TEST(the_data_directory_changes_hands_without_what_it_links_to)
{
    const struct server_files_options back = {.is_return = true};

    begin("ln -s ../../secret lib/server/link; chmod 755 lib/agent");
    assert_string_equal(
        transfer("data", "lib/server", (struct server_files_options){.is_dry_run = true}), "");
    sh("[ -z \"$(find . -gid 60742)\" ]");
    assert_string_equal(give("data", "lib/server"), "");
    sh("[ \"$(find . -uid 60742 | sort | xargs)\" = "
       "'./lib/server ./lib/server/archive ./lib/server/pki' ]");
    sh("[ \"$(stat -c %a lib lib/agent etc/server.yaml | xargs)\" = '710 750 640' ]");
    sh("ln secret lib/server/hard");
    expect_refusal(give("data", "lib/server"), "another hard link");
    sh("rm lib/server/hard; chown -h 60742 lib/server/link");
    expect_refusal(transfer("data", "lib/server", back), "is a link or a special file");
    sh("rm lib/server/link");
    assert_string_equal(transfer("data", "lib/server", back), "");
    sh("[ -z \"$(find . -uid 60742 -o -gid 60742)\" ]");
    end();
}

TEST(directories_with_other_files_are_refused)
{
    begin("mkdir -m 755 logs foreign; touch logs/audit-1.log logs/syslog; chown 1 foreign");
    expect_refusal(give("data", "lib"), "also for other files");
    expect_refusal(give("data", "etc"), "also for other files");
    expect_refusal(give("data", "logs"), "also holds");
    expect_refusal(give("data", "foreign"), "belongs to another user");
    expect_refusal(give("backup-to", "logs"), "also holds");
    expect_refusal(give("audit-log-path", "logs/audit.log"), "also holds syslog");
    sh("mv logs/syslog logs/.profile");
    expect_refusal(give("audit-log-path", "logs/audit.log"), "also holds .profile");
    sh("[ -z \"$(find . -uid 60742)\" ] && mv logs/.profile logs/.nfs0001");
    assert_string_equal(give("audit-log-path", "logs/audit.log"), "");
    expect_refusal(give("data", "logs/server"), "lies in a directory of");
    sh("chown 60742 lib");
    expect_refusal(give("witness", "logs/witness"), "is the agent's");
    sh("chown 60742 etc");
    expect_refusal(give("witness", "logs/witness"), "server.yaml lies in");
    end();
}

TEST(a_backup_that_other_servers_may_share_moves_only_on_request)
{
    begin("mkdir backup; touch backup/reckon-backup-1_a");
    expect_refusal(give("backup-to", "backup"), "servers that run as root");
    assert_string_equal(
        transfer("backup-to", "backup", (struct server_files_options){.moves_backup = true}), "");
    assert_string_equal(
        transfer("backup-to", "backup", (struct server_files_options){.is_return = true}), "");
    sh("[ $(find backup -uid 60742 | wc -l) = 2 ] && touch backup/reckon-backup-1_copied");
    assert_string_equal(
        transfer("backup-to", "backup", (struct server_files_options){.moves_backup = true}), "");
    sh("[ $(find backup -uid 60742 | wc -l) = 3 ]");
    end();
}

TEST(inputs_and_the_files_that_they_name_become_readable)
{
    begin("umask 077; cd etc; echo 'plugins: [{path: plugin}]' >admission; "
          "echo 'kubeConfigFile: users' >plugin; echo 'users: [{user: {client-key: key}}]' >users; "
          "mkdir pki; touch key pki/ca.key pki/etcd.key");
    assert_string_equal(give("admission-control-config-file", "etc/admission"), "");
    assert_string_equal(give("pki-dir", "etc/pki"), "");
    sh("cd etc; [ \"$(find * -gid 60742 -uid 0 -perm -040 ! -perm /020 | sort | xargs)\" = "
       "'admission key pki pki/ca.key plugin server.yaml users' ]");
    end();
}

TEST(only_root_chooses_the_inputs)
{
    begin("chown 60742 lib/server; ln -s ../../secret lib/server/link; "
          "ln -s ../lib/server/link etc/link; mkdir etc/manifests; "
          "install -m 600 secret etc/manifests/key; "
          "ln -s ../../secret etc/manifests/a.yaml; echo 'tokenFile: ../secret' >etc/webhook; "
          "chmod 644 etc/webhook; chown 1 etc/webhook; install -m 640 -g 1 secret etc/shared");
    assert_string_equal(give("token-auth-file", "etc/link"), "");
    assert_string_equal(give("manifests", "etc/manifests"), "");
    assert_string_equal(give("audit-webhook-config-file", "etc/webhook"), "");
    sh("[ $(stat -c %g secret)$(stat -c %g etc/manifests/key) = 00 ] && touch lib/agent/key && "
       "chmod 711 lib");
    expect_refusal(give("token-auth-file", "etc/shared"), "another user or group");
    expect_refusal(give("token-auth-file", "lib/agent/key"), "cannot enter");
    sh("chgrp 1 etc");
    expect_refusal(give("token-auth-file", "etc/link"), "cannot enter");
    end();
}
