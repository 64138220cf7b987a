/* SPDX-License-Identifier: Apache-2.0 */
/* tests/systemd/server_user_test.py starts a server on the files. */
#include "cli/service/server_files_linux.h"

#include <stdlib.h>
#include <sys/xattr.h>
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
    sh("chmod 755 .; umask 077; mkdir -p reckon lib/server/pki lib/agent; "
       "ln -s reckon etc; touch etc/server.yaml lib/server/archive secret");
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
        .config = (const char *)text_format(&arena, "%s/reckon/server.yaml", top).base,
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
    sh("chown 60742 reckon");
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

/* -- Inputs ------------------------------------------------------------------------------------ */

#define KUBECONFIG(user)                                                                           \
    "echo '{clusters: [{cluster: {server: \"http://a\"}}], users: [{user: {" user "}}]}'"
#define NAMES_SECRET KUBECONFIG("tokenFile: ../secret")

static const char *watch(const char *name, const char *path)
{
    return transfer(name, path, (struct server_files_options){.is_running = true});
}

static void expect_secret_kept(void)
{
    sh("[ $(stat -c %a:%g secret) = 600:0 ]");
}

TEST(every_path_of_the_server_declares_its_use)
{
    const struct subcommand *server = arguments_subcommand(SUBCOMMAND_server);

    for (int i = 0; i < FLAG_COUNT; i++) {
        const struct arguments_flag flag = arguments_flag(server, i);
        const struct bytes shown =
            bytes_of_string(flag.placeholder != NULL ? flag.placeholder : "");
        const bool is_path = text_begins(shown, "FILE") || text_begins(shown, "DIR");

        if (is_path != (flag.path_use != PATH_USE_NONE) ||
            (server->has[i] && flag.path_use == PATH_USE_OTHER) ||
            (server->has[i] && strstr(flag.help, "kubeconfig") != NULL && is_path &&
                flag.path_use != PATH_USE_KUBECONFIG)) {
            fail_msg("--%s needs the right PATH() in flag.def", flag.name);
        }
    }
}

TEST(inputs_and_the_files_that_they_name_become_readable)
{
    begin(
        "umask 077; cd etc; mkdir pki tls; touch tls/key crt token unused pki/ca.key pki/etcd.key; "
        "echo '{kind: AdmissionConfiguration, plugins: [{name: MutatingAdmissionWebhook, "
        "path: plugin}]}' >admission; echo 'kubeConfigFile: users' >plugin; "
        "ln -s tls/key key; chmod 660 token");
    sh("umask 077; " KUBECONFIG("client-key: key, client-certificate: crt") " >etc/users");
    sh("umask 077; " KUBECONFIG("tokenFile: token") " >etc/alerts");
    assert_string_equal(give("admission-control-config-file", "etc/admission"), "");
    assert_string_equal(give("incident-webhook", "etc/alerts"), "");
    assert_string_equal(give("pki-dir", "etc/pki"), "");
    sh("cd etc; [ \"$(find * -gid 60742 -uid 0 -perm -040 ! -perm /020 | sort | xargs)\" = "
       "'admission alerts crt pki pki/ca.key plugin server.yaml tls/key token users' ]");
    sh("[ $(stat -c %a etc/tls) = 710 ] && install -m 600 secret etc/token");
    assert_string_equal(watch("incident-webhook", "etc/alerts"), "");
    sh("[ $(stat -c %a:%g etc/token) = 640:60742 ]");
    assert_string_equal(transfer("incident-webhook", "etc/alerts",
                            (struct server_files_options){.is_return = true}),
        "");
    sh("[ $(stat -c %a:%g etc/token) = 600:0 ]");
    end();
}

TEST(a_running_server_gets_no_directory_to_write_in)
{
    begin("true");
    assert_string_equal(watch("data", "lib/server"), "");
    sh("[ -z \"$(find . -uid 60742)\" ]");
    end();
}

TEST(a_path_that_the_server_can_change_is_not_followed)
{
    static const char *const traps[] = {"chown 60742 dir", "chmod 757 dir", "chmod 1777 dir",
        "chgrp 60742 dir; chmod 770 dir", "chown -h 60742 dir/link",
        "rm dir/link; ln secret dir/link; chmod 1777 dir",
        "chmod 777 dir; mkdir -m 755 dir/sub; mv dir/link dir/old; ln -s sub/../old dir/link"};

    for (size_t i = 0; i < sizeof traps / sizeof traps[0]; i++) {
        begin("mkdir -m 755 dir; ln -s ../secret dir/link; ln -s ../dir/link etc/link");
        sh(traps[i]);
        (void)give("token-auth-file", "etc/link");
        expect_refusal(watch("token-auth-file", "etc/link"), "can change where that path leads");
        expect_secret_kept();
        end();
    }
}

TEST(a_path_that_another_user_can_change_gives_no_access)
{
    begin("mkdir -m 755 dir; ln -s ../secret dir/link; chown 1 dir");
    expect_refusal(give("token-auth-file", "dir/link"), "can change one of its directories");
    sh("chown 0:1 dir; chmod 775 dir");
    expect_refusal(give("token-auth-file", "dir/link"), "can change one of its directories");
    expect_secret_kept();
    sh("chmod 644 secret");
    assert_string_equal(watch("token-auth-file", "dir/link"), "");
    end();
}

TEST(a_file_that_others_can_write_names_no_further_files)
{
    static const struct {
        const char *trap, *refusal;
    } cases[] = {{"chown 60742 dir/hook; chmod 444 dir/hook", "no access to the files named there"},
        {"chmod 646 dir/hook", "no access to the files named there"},
        {"chgrp 60742 dir/hook; chmod 664 dir/hook", "no access to the files named there"},
        {"chown 60742 dir", "no access to the files named there"},
        {"chown 1 dir/hook", "the file that names it"},
        {"chgrp 1 dir/hook; chmod 664 dir/hook", "the file that names it"},
        {"chown 1 dir; ln dir/hook dir/other", "the file that names it"}};

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        begin("umask 022; mkdir dir; " NAMES_SECRET " >dir/hook; "
              "echo '{kind: AdmissionConfiguration, plugins: [{name: MutatingAdmissionWebhook, "
              "configuration: {kubeConfigFile: ../dir/hook}}]}' >etc/admission");
        sh(cases[i].trap);
        (void)give("audit-webhook-config-file", "dir/hook");
        expect_refusal(watch("audit-webhook-config-file", "dir/hook"), cases[i].refusal);
        expect_refusal(watch("admission-control-config-file", "etc/admission"), cases[i].refusal);
        expect_secret_kept();
        end();
    }
}

TEST(settings_that_the_server_can_write_give_nothing)
{
    begin("chown 60742 etc/server.yaml");
    expect_refusal(give("token-auth-file", "secret"), "let only root write to it");
    sh("chown 0 etc/server.yaml; chmod 777 reckon");
    expect_refusal(give("token-auth-file", "secret"), "server.yaml lies in");
    expect_secret_kept();
    end();
}

TEST(only_the_declared_type_of_file_is_given)
{
    begin("umask 077; mkdir etc/dir etc/manifests; mkfifo etc/fifo; ln -s loop etc/loop; "
          "touch etc/manifests/key etc/manifests/b.yaml; ln -s ../../secret "
          "etc/manifests/a.yaml; " NAMES_SECRET " >etc/plain");
    expect_refusal(watch("token-auth-file", "etc/dir"), "is not a regular file");
    expect_refusal(watch("audit-webhook-config-file", "etc/fifo"), "is not a regular file");
    expect_refusal(watch("manifests", "secret"), "is not a directory");
    expect_refusal(watch("token-auth-file", "etc/loop"), "symbolic links");
    expect_refusal(watch("token-auth-file", "etc/missing"), "put the file back");
    assert_string_equal(give("token-auth-file", "etc/missing"), "");
    assert_string_equal(watch("token-auth-file", "etc/plain"), "");
    expect_refusal(watch("manifests", "etc/manifests"), "it is a link");
    sh("cd etc; [ \"$(find * -gid 60742 | sort | xargs)\" = "
       "'manifests manifests/b.yaml plain server.yaml' ]");
    expect_secret_kept();
    end();
}

TEST(files_and_directories_of_others_are_refused)
{
    begin("install -m 640 -g 1 secret etc/shared; install -m 600 -o 1 secret etc/foreign; "
          "touch lib/agent/key; chmod 711 lib");
    expect_refusal(give("token-auth-file", "etc/shared"), "another user or group");
    expect_refusal(give("token-auth-file", "etc/foreign"), "another user or group");
    expect_refusal(give("token-auth-file", "lib/agent/key"), "cannot enter");
    sh("chgrp 1 reckon");
    expect_refusal(give("token-auth-file", "secret"), "cannot enter");
    end();
}

/* setfacl -m u:USER:rwx,g::rwx,g:2:rwx,m::MASK */
static void set_acl(const char *path, uint32_t user, uint32_t mask)
{
    const uint32_t any = UINT32_MAX;
    const uint32_t acl[] = {2, 0x70001, any, 0x70002, user, 0x70004, any, 0x70008, 2,
        mask << 16 | 0x10, any, 0x20, any};

    if (setxattr(path, "system.posix_acl_access", acl, sizeof acl, 0) != 0) {
        end();
        print_message("not tested: this needs POSIX ACLs\n");
        skip();
    }
}

#define AS(id) "setpriv --reuid " #id " --regid " #id " --clear-groups "

TEST(a_grant_gives_nothing_to_the_others_in_an_acl)
{
    const struct server_files_options back = {.is_return = true};

    begin("chmod 755 reckon; umask 077; mkdir etc/dir; touch etc/dir/token etc/token etc/own");
    set_acl("etc/token", 1, 0);
    set_acl("etc/own", 60742, 0);
    set_acl("etc/dir", 1, 4);
    assert_string_equal(watch("token-auth-file", "etc/token"), "");
    assert_string_equal(watch("token-auth-file", "etc/own"), "");
    assert_string_equal(watch("token-auth-file", "etc/dir/token"), "");
    sh(AS(60742) "sh -c 'cat etc/token etc/own etc/dir/token && ! test -w etc/token'");
    sh(AS(1) "sh -c '! test -r etc/token && test -r etc/dir && ! test -x etc/dir'");
    sh(AS(2) "sh -c '! test -r etc/token && test -r etc/dir && ! test -x etc/dir'");
    assert_string_equal(transfer("token-auth-file", "etc/token", back), "");
    sh("[ \"$(stat -c %a:%g etc/token etc/dir | xargs)\" = '700:0 740:0' ]");
    sh(AS(1) "test -r etc/dir");
    end();
}

TEST(a_named_private_directory_gives_only_the_named_files)
{
    begin("mkdir -m 700 etc/dir; umask 022; touch etc/dir/.env etc/dir/a.yaml");
    expect_refusal(give("manifests", "etc/dir"), "dir/.env, but");
    expect_refusal(give("pki-dir", "etc/dir"), "no setting names");
    sh("[ $(stat -c %a:%g etc/dir) = 700:0 ] && chmod 600 etc/dir/.env");
    assert_string_equal(give("manifests", "etc/dir"), "");
    /* A directory that is already open, as 0.9.0 left it, is only a warning. */
    sh("[ $(stat -c %a:%g etc/dir) = 750:60742 ] && chmod 644 etc/dir/.env");
    assert_string_equal(give("manifests", "etc/dir"), "");
    expect_refusal(watch("manifests", "etc/dir"), "dir/.env, but");
    end();
}

TEST(a_start_closes_the_other_files_of_a_named_private_directory)
{
    const struct server_files_options start = {.creates = true};

    begin("mkdir -m 700 etc/dir; umask 022; touch etc/dir/.env etc/dir/a.yaml public; "
          "ln public etc/dir/hard; mkdir etc/dir/sub; touch etc/dir/sub/x; chown 1 etc/dir/sub");
    expect_refusal(transfer("manifests", "etc/dir", start), "no setting names");
    sh("[ \"$(stat -c %a public etc/dir/sub/x etc/dir | xargs)\" = '644 644 700' ]");
    sh("cd etc/dir; rm -r hard sub; chmod 644 .env");
    assert_string_equal(transfer("manifests", "etc/dir", start), "");
    sh("cd etc/dir; [ \"$(stat -c %a . .env a.yaml | xargs)\" = '750 640 644' ]");
    end();
}

TEST(a_private_directory_gives_only_the_named_files)
{
    begin("mkdir -m 700 etc/dir; umask 022; mkdir etc/dir/sub; cd etc/dir; "
          "touch key crt sub/.other; " KUBECONFIG(
              "client-key: dir/key, client-certificate: dir/crt") " >../hook");
    expect_refusal(watch("incident-webhook", "etc/hook"), "dir/sub/.other, but");
    sh("[ $(stat -c %a:%g etc/dir) = 700:0 ] && chmod 700 etc/dir/sub");
    assert_string_equal(watch("incident-webhook", "etc/hook"), "");
    sh("[ $(stat -c %a:%g etc/dir) = 710:60742 ] && install -m 644 secret etc/dir/late");
    expect_refusal(watch("incident-webhook", "etc/hook"), "dir/late, but");
    assert_string_equal(
        transfer("data", "lib/server", (struct server_files_options){.is_return = true}), "");
    sh("[ $(stat -c %a:%g etc/dir) = 700:0 ]");
    end();
}

TEST(roots_own_file_in_another_users_directory_becomes_readable)
{
    begin("install -d -o 1 dir; umask 077; touch dir/token; ln secret dir/hard; "
          "mkdir dir/closed; touch dir/closed/token; " KUBECONFIG("tokenFile: token") " >dir/hook");
    assert_string_equal(watch("incident-webhook", "dir/hook"), "");
    sh("[ \"$(stat -c %a:%g dir/hook dir/token | xargs)\" = '640:60742 640:60742' ]");
    expect_refusal(watch("token-auth-file", "dir/hard"), "may have made it a link");
    expect_refusal(watch("token-auth-file", "dir/closed/token"), "cannot enter");
    expect_refusal(watch("manifests", "dir/closed"), "can change one of its directories");
    expect_secret_kept();
    end();
}

TEST(a_readable_file_whose_replacement_would_be_refused_is_a_warning)
{
    begin("install -d -o 1 dir; install -m 640 -g 60742 secret dir/token; ln -s token dir/link");
    assert_string_equal(give("token-auth-file", "dir/link"), "");
    expect_refusal(watch("token-auth-file", "dir/link"), "will not start after");
    sh("chmod 777 dir");
    assert_string_equal(give("token-auth-file", "dir/token"), "");
    expect_refusal(watch("token-auth-file", "dir/token"), "will not start after");
    end();
}

TEST(access_is_checked_after_the_grant)
{
    begin("install -d -o 1 dir; mkdir -m 700 etc/closed; touch etc/closed/token; "
          "ln -s ../etc/closed/token dir/link; chmod 644 etc/closed/token");
    expect_refusal(watch("token-auth-file", "dir/link"), "reckon cannot change that");
    end();
}

TEST(a_path_through_a_hidden_directory_is_refused)
{
    char hidden[64];
    const struct server_files_options options = {.hidden = hidden};

    begin("mkdir -m 755 home homes; touch home/token homes/token; ln -s ../home/token etc/in; "
          "ln -s ../secret home/out");
    (void)snprintf(hidden, sizeof hidden, " /nowhere %s/home", top);
    expect_refusal(transfer("token-auth-file", "etc/in", options), "systemd hides");
    expect_refusal(transfer("token-auth-file", "home/out", options), "systemd hides");
    assert_string_equal(transfer("token-auth-file", "homes/token", options), "");
    expect_secret_kept();
    end();
}

TEST(the_agents_files_are_protected_while_the_server_runs)
{
    begin("chmod 755 lib/agent");
    assert_string_equal(watch("data", "lib/server"), "");
    sh("[ $(stat -c %a lib/agent) = 750 ] && install -m 644 secret etc/kubeconfig");
    expect_refusal(watch("data", "lib/server"), "only until it is replaced");
    sh("chown 1 lib; rmdir lib/agent; ln -s ../etc/kubeconfig lib/agent");
    expect_refusal(watch("data", "lib/server"), "all users have access");
    sh("[ $(stat -c %a etc/kubeconfig) = 644 ]");
    end();
}

TEST(unreadable_files_in_another_users_directory_are_reported)
{
    begin("install -d -o 1 dir; umask 077; touch dir/a.yaml dir/ca.key");
    expect_refusal(watch("manifests", "dir"), "dir/a.yaml, and a user other than root");
    expect_refusal(watch("pki-dir", "dir"), "dir/ca.key, and a user other than root");
    sh("[ -z \"$(find dir -gid 60742)\" ] && chmod 644 dir/a.yaml");
    assert_string_equal(watch("manifests", "dir"), "");
    end();
}

TEST(variables_count_only_in_the_servers_environment)
{
    char path[64];

    begin("true");
    (void)snprintf(path, sizeof path, "%s/secret", top);
    assert_int_equal(setenv("SSL_CERT_FILE", path, 1), 0);
    assert_string_equal(give("data", "lib/server"), "");
    expect_secret_kept();
    assert_string_equal(transfer("data", "lib/server",
                            (struct server_files_options){.has_servers_environment = true}),
        "");
    assert_int_equal(unsetenv("SSL_CERT_FILE"), 0);
    sh("[ $(stat -c %a:%g secret) = 640:60742 ]");
    end();
}
