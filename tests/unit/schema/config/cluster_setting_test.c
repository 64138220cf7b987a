/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/config/cluster_setting.h"

#include "base/text.h"
#include "unit/unit.h"

static struct cluster_settings settings;

static enum err set(enum cluster_setting setting, const char *value)
{
    struct cluster_settings flags = {0};

    flags.values[setting] = bytes_of_string(value);
    return cluster_settings_override(&settings, &flags, NULL);
}

TEST(a_flag_changes_only_its_setting_and_only_if_it_is_valid)
{
    assert_int_equal(set(SETTING_NOT_READY_SECONDS, "0"), ERR_OK);
    assert_int_equal(set(SETTING_NOT_READY_SECONDS, "-1"), ERR_INVALID);
    assert_int_equal(set(SETTING_ADMISSION_PLUGINS, "NodeRestriction,AlwaysPullImages"), ERR_OK);
    assert_int_equal(set(SETTING_ADMISSION_PLUGINS, "AlwaysDeny"), ERR_INVALID);
    assert_int_equal(set(SETTING_ADMISSION_PLUGINS, "EventRateLimit"), ERR_INVALID);
    assert_int_equal(set(SETTING_LOAD_BALANCER_PORTS, "80,8000-8999/TCP"), ERR_OK);
    assert_int_equal(set(SETTING_LOAD_BALANCER_PORTS, "http"), ERR_INVALID);
    assert_true(text_is(settings.values[SETTING_NOT_READY_SECONDS], "0"));
}

TEST(other_built_in_resources_cannot_be_encrypted)
{
    static const char *const refused[] = {"pods", "*.*", "*.", "*.apps", "deployments.apps",
        "*.reckon.dev", "ingresses.networking.k8s.io", "widgets"};

    for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++) {
        assert_int_equal(set(SETTING_ENCRYPT_RESOURCES, refused[i]), ERR_INVALID);
    }
    assert_int_equal(set(SETTING_ENCRYPT_RESOURCES, "secrets,configmaps,a.b.c,*.d.e"), ERR_OK);
}

static bool encrypts(const char *list, const char *group, const char *resource)
{
    return cluster_setting_encrypts(
        bytes_of_string(list), bytes_of_string(group), bytes_of_string(resource));
}

TEST(patterns_match_whole_groups_and_resources)
{
    assert_true(encrypts("a.b.c,configmaps", "", "configmaps"));
    assert_true(encrypts("a.b.c", "b.c", "a") && encrypts("*.b.c", "b.c", "x"));
    assert_true(encrypts("custom-resources", "b.c", "a"));
    assert_false(encrypts("custom-resources", "", "configmaps"));
    assert_false(encrypts("configmaps,a.b.c,*.x.b.c", "b.c", "configmaps"));
}
