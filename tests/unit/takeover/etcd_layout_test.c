/* SPDX-License-Identifier: Apache-2.0 */
#include "takeover/etcd_layout.h"

#include "base/auto.h"
#include "base/text.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

static void assert_key(struct object_key key, bool is_custom, const char *expected)
{
    assert_string_equal(etcd_layout_key(&key, is_custom, yaml_doc_arena()).base, expected);
}

TEST(keys_are_those_of_kube_apiserver)
{

    assert_key(object_key_of("apps", "deployments", "a", "b"), false, "/registry/deployments/a/b");
    assert_key(object_key_of("", "nodes", "", "b"), false, "/registry/minions/b");
    assert_key(object_key_of("example.org", "nodes", "", ""), true, "/registry/example.org/nodes/");
}

TEST(controller_revisions_are_written_as_go_does)
{
    AUTO(buffer_deinit) struct buffer out = {.size_max = 200};

    assert_int_equal(
        etcd_layout_value(
            yaml_doc("{kind: ControllerRevision, data: \"<&>\\u2028\\u20ac\\b\\f\\n\\e\"}"), &out),
        ERR_OK);
    assert_int_equal(buffer_append(&out, "", 1), ERR_OK);
    assert_string_equal(out.base,
        "{\"data\":\"\\u003c\\u0026\\u003e\\u2028\xe2\x82\xac\\b\\f\\n\\u001b\",\"kind\":"
        "\"ControllerRevision\"}");
}

static enum err choose(const char *group, const char *resource, struct etcd_encryption *out)
{
    const struct object_key key = object_key_of(group, resource, "", "");

    return etcd_layout_encryption(
        yaml_doc("resources: [{resources: [events], providers: [{identity: {}}]}, {resources: "
                 "['*.'], providers: [{kms: {}}, {aesgcm: {keys: [{name: k, secret: YWJj}]}}]}, "
                 "{resources: ['*.*'], providers: [{secretbox: {}}]}]"),
        &key, yaml_doc_arena(), out);
}

TEST(the_first_matching_rule_chooses_the_encryption)
{
    struct etcd_encryption chosen;

    assert_int_equal(choose("", "events", &chosen), ERR_OK);
    assert_true(chosen.key.secret.size == 0 && !chosen.is_fallback);
    assert_int_equal(choose("", "secrets", &chosen), ERR_OK);
    assert_true(text_is(chosen.key.secret, "abc") && chosen.key.provider == PROVIDER_AESGCM &&
                chosen.is_fallback);
    assert_int_equal(choose("apps", "deployments", &chosen), ERR_UNSUPPORTED);
}
