/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/config/plugin_config.h"

#include "base/text.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

static struct cluster_settings settings;

static enum err parse(const char *name, const char *yaml)
{
    settings = (struct cluster_settings){0};
    return plugin_config_parse(
        bytes_of_string(name), yaml_doc("%s", yaml), yaml_doc_arena(), &settings, NULL);
}

/* These texts are stored in the ClusterConfig from level 9 on. */
TEST(configurations_become_the_stored_texts)
{
    assert_int_equal(parse("PodSecurity", "{defaults: {enforce: baseline, warn-version: v1.30}, "
                                          "exemptions: {usernames: [a, b]}}"),
        ERR_OK);
    assert_true(text_is(
        settings.values[SETTING_POD_SECURITY_DEFAULTS], "enforce=baseline,warn-version=v1.30"));
    assert_true(text_is(settings.values[SETTING_EXEMPT_USERNAMES], "a,b"));
    assert_int_equal(
        parse("PodNodeSelector", "podNodeSelectorPluginConfig: {a: 'b=c,d=e', f: ''}"), ERR_OK);
    assert_true(text_is(settings.values[SETTING_POD_NODE_SELECTORS], "a:b=c,d=e;f:"));
    assert_int_equal(parse("EventRateLimit", "limits: [{type: User, qps: 1, burst: 2}]"), ERR_OK);
    assert_true(text_is(settings.values[SETTING_EVENT_RATE_LIMITS], "User:1:2:4096"));
}

TEST(mistakes_are_refused)
{
    assert_int_equal(parse("PodSecurity", "defaults: {enforce: strict}"), ERR_INVALID);
    assert_int_equal(parse("PodSecurity", "default: {enforce: baseline}"), ERR_INVALID);
    assert_int_equal(parse("PodSecurity", "exemptions: {usernames: ['a,b']}"), ERR_INVALID);
    assert_int_equal(parse("PodNodeSelector", "podNodeSelectorPluginConfig: {a: b}"), ERR_INVALID);
    assert_int_equal(parse("EventRateLimit", "limits: [{type: User, qps: 1}]"), ERR_INVALID);
    assert_int_equal(
        parse("EventRateLimit", "limits: [{type: Pod, qps: 1, burst: 1}]"), ERR_INVALID);
}
