/* SPDX-License-Identifier: Apache-2.0 */
#include "server/remote/admission_config.h"

#include "base/env_posix.h"
#include "base/text.h"
#include "support/audit_rig.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

static struct reckon_rig rig;
static struct env *env;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    reckon_rig_init(&rig, RECKON);
    return env_posix_create(&env) != ERR_OK;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    env_posix_destroy(&env);
    reckon_rig_deinit(&rig);
    return 0;
}

static struct webhook_credentials credentials;
static struct cluster_settings settings;
static const char *mounts;
static struct error error;

static enum err load(const char *plugins)
{
    struct bytes text =
        text_format(yaml_doc_arena(), "{kind: AdmissionConfiguration, plugins: [%s]}", plugins);

    error = (struct error){0};
    return admission_config_load(env,
        (struct admission_config_file){
            audit_rig_write(&rig, "admission", (const char *)text.base), mounts},
        yaml_doc_arena(), &credentials, &settings, &error);
}

TEST_WITH(files_are_relative_to_those_that_name_them, setup, teardown)
{
    (void)audit_rig_write(&rig, "token", "secret\r\n");
    (void)audit_rig_write(&rig, "users",
        "users: [{name: a, user: {tokenFile: token}}, {name: b, user: {username: u, password: "
        "p}}]");
    (void)audit_rig_write(&rig, "plugin", "kubeConfigFile: users");
    assert_int_equal(load("{name: ValidatingAdmissionWebhook, path: plugin}"), ERR_OK);
    assert_int_equal(credentials.count, 2);
    assert_int_equal(credentials.items[0].type, WEBHOOK_VALIDATING);
    assert_true(text_is(credentials.items[0].authorization, "Bearer secret"));
    assert_true(text_is(credentials.items[1].authorization, "Basic dTpw"));
}

TEST_WITH(unsupported_settings_are_refused, setup, teardown)
{
    assert_int_equal(load("{name: ResourceQuota, configuration: {}}"), ERR_INVALID);
    assert_non_null(strstr(error.text, "\"ResourceQuota\" cannot be configured"));
    (void)audit_rig_write(&rig, "users", "users: [{name: a, user: {exec: {command: x}}}]");
    assert_int_equal(
        load("{name: MutatingAdmissionWebhook, configuration: {kubeConfigFile: users}}"),
        ERR_INVALID);
    assert_non_null(strstr(error.text, "exec"));
}

TEST_WITH(paths_in_a_container_are_found_on_the_host, setup, teardown)
{
    const char *path = audit_rig_write(&rig, "levels", "defaults: {warn: baseline}");

    mounts = (const char *)text_format(yaml_doc_arena(), "/in/a=%.*s,/in=/none,/in/a/l=/none",
        (int)(strrchr(path, '/') - path), path)
                 .base;
    assert_int_equal(load("{name: PodSecurity, path: /in/a/levels}"), ERR_OK);
    assert_true(text_is(settings.values[SETTING_POD_SECURITY_DEFAULTS], "warn=baseline"));
    assert_int_equal(load(""), ERR_OK);
    assert_int_equal(settings.values[SETTING_POD_SECURITY_DEFAULTS].size, 0);
}
