/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>
#include <string.h>

#include "support/reckon_rig.h"
#include "unit/unit.h"

static struct reckon_rig rig;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_init(&rig, RECKON);
    reckon_rig_start_cluster(&rig, 1);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_deinit(&rig);
    return 0;
}

static int revoke(const char *what)
{
    return reckon_rig_run(&rig, "revoke", what, "--data", rig.servers[1].data, NULL);
}

static void copy_file(const char *name, const char *to)
{
    char path[256], text[8192];
    FILE *file;
    size_t size;

    snprintf(path, sizeof path, "%s/pki/%s", rig.servers[1].data, name);
    file = fopen(path, "r");
    assert_non_null(file);
    size = fread(text, 1, sizeof text, file);
    assert_int_equal(fclose(file), 0);
    file = fopen(to, "w");
    assert_non_null(file);
    assert_int_equal(fwrite(text, 1, size, file), size);
    assert_int_equal(fclose(file), 0);
}

static void write_file(const char *path, const char *text)
{
    FILE *file = fopen(path, "w");

    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

TEST_WITH(an_id_is_revoked_once, setup, teardown)
{
    assert_int_equal(revoke("0A:1B"), 0);
    assert_string_equal(rig.out, "0a1b is revoked\n");
    assert_int_equal(revoke("0a1b"), EXIT_CODE_FAILED);
    assert_non_null(strstr(rig.err, "0a1b is already revoked"));
    assert_int_equal(revoke("no/such/file"), EXIT_CODE_FAILED);
    assert_non_null(strstr(rig.err, "neither a file nor a certificate or token ID"));
    assert_int_equal(revoke("server-1"), EXIT_CODE_FAILED);
    assert_non_null(strstr(rig.err, "reckon member remove"));
}

TEST_WITH(a_lost_certificate_is_revoked_and_replaced, setup, teardown)
{
    char certificate[128], key[128], authority[256];

    snprintf(certificate, sizeof certificate, "%s/lost.crt", rig.dir);
    snprintf(key, sizeof key, "%s/lost.key", rig.dir);
    snprintf(authority, sizeof authority, "%s/pki/ca.crt", rig.servers[1].data);
    copy_file("admin.crt", certificate);
    copy_file("admin.key", key);
    assert_int_equal(reckon_rig_run(&rig, "status", "--server", rig.servers[1].address, "--cert",
                         certificate, "--key", key, "--ca", authority, NULL),
        0);
    assert_int_equal(reckon_rig_run(&rig, "revoke", certificate, "--server", rig.servers[1].address,
                         "--cert", certificate, "--key", key, "--ca", authority, NULL),
        EXIT_CODE_FAILED);
    assert_non_null(strstr(rig.err, "authenticated with that certificate"));
    assert_int_equal(revoke(certificate), 0);
    assert_non_null(strstr(rig.out, "a new admin certificate"));
    assert_int_not_equal(
        reckon_rig_run(&rig, "status", "--server", rig.servers[1].address, "--cert", certificate,
            "--key", key, "--ca", authority, "--timeout", "1", NULL),
        0);
    assert_int_equal(reckon_rig_run(&rig, "status", "--data", rig.servers[1].data, NULL), 0);
}

/* Users usually have a kubeconfig rather than a bare certificate. */
TEST_WITH(the_credential_to_revoke_is_read_from_a_kubeconfig, setup, teardown)
{
    char path[128], id[128];

    snprintf(path, sizeof path, "%s/config", rig.dir);
    write_file(path, "{users: [{name: a, user: {token: abc}}]}");
    assert_int_equal(revoke(path), 0);
    assert_string_equal(rig.out, "ba7816bf8f01cfea414140de5dae2223 is revoked\n");
    write_file(path, "{users: [{name: a, user: {token: abc}}, {name: b, user: {token: abd}}]}");
    assert_int_equal(revoke(path), EXIT_CODE_FAILED);
    assert_non_null(strstr(rig.err, "the kubeconfig has 2 users"));
    write_file(path, "{users: {user: {token: abc}}}");
    assert_int_equal(revoke(path), EXIT_CODE_FAILED);
    assert_non_null(strstr(rig.err, "users is not a list"));
    write_file(path, "token,alice,u7\n");
    assert_int_equal(revoke(path), EXIT_CODE_FAILED);
    assert_non_null(strstr(rig.err, "not a certificate, token or kubeconfig"));
    assert_int_equal(reckon_rig_run(&rig, "kubeconfig", "--api", "192.0.2.1:1", "--data",
                         rig.servers[1].data, NULL),
        0);
    write_file(path, rig.out);
    assert_int_equal(revoke(path), 0);
    assert_non_null(strstr(rig.out, "a new admin certificate"));
    snprintf(id, sizeof id, "%.*s", (int)strcspn(rig.out, " "), rig.out);
    assert_int_equal(revoke(path), EXIT_CODE_FAILED);
    assert_non_null(strstr(rig.err, id));
    assert_non_null(strstr(rig.err, "is already revoked"));
}

TEST_WITH(servers_and_cas_cannot_be_revoked, setup, teardown)
{
    char path[256];

    snprintf(path, sizeof path, "%s/pki/server.crt", rig.servers[1].data);
    assert_int_equal(revoke(path), EXIT_CODE_FAILED);
    assert_non_null(strstr(rig.err, "reckon member remove"));
    snprintf(path, sizeof path, "%s/pki/ca.crt", rig.servers[1].data);
    assert_int_equal(revoke(path), EXIT_CODE_FAILED);
    assert_non_null(strstr(rig.err, "cannot be revoked: replace it"));
}

TEST_WITH(a_join_token_can_be_revoked, setup, teardown)
{
    char path[128];

    assert_int_equal(
        reckon_rig_run(&rig, "token", "create", "--data", rig.servers[1].data, NULL), 0);
    snprintf(path, sizeof path, "%s/token", rig.dir);
    write_file(path, rig.out);
    assert_int_equal(reckon_rig_run(&rig, "object", "list", "reckon.dev/nodetokens", "--data",
                         rig.servers[1].data, NULL),
        0);
    assert_non_null(strstr(rig.out, "reckon.dev/nodetokens"));
    assert_int_equal(revoke(path), 0);
    assert_int_equal(reckon_rig_run(&rig, "object", "list", "reckon.dev/nodetokens", "--data",
                         rig.servers[1].data, NULL),
        0);
    assert_null(strstr(rig.out, "reckon.dev/nodetokens"));
}
