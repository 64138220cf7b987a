/* SPDX-License-Identifier: Apache-2.0 */
#include "history/diff/renames.h"

#include "support/yaml_doc.h"
#include "unit/unit.h"

static void move(struct renames *renames, const char *from, const char *to)
{
    renames_add(renames, yaml_doc_tree(), bytes_of_string("shop"),
        yaml_doc("[{path: 'spec.volumes[a].configMap.name', before: %s, after: %s}]", from, to));
}

static bool is_rename(
    const struct renames *renames, const char *scope, const char *resource, const char *name)
{
    return renames_find(renames, bytes_of_string(scope),
               yaml_doc("{resource: %s, name: %s}", resource, name)) != NULL;
}

TEST(only_the_hash_may_differ)
{
    struct renames renames = {0};

    move(&renames, "web-11111", "web-22222");
    move(&renames, "db-11111", "db-env-22222");
    move(&renames, "app-blue", "app-green");
    assert_true(is_rename(&renames, "shop", "configmaps", "web-22222"));
    assert_false(is_rename(&renames, "other", "configmaps", "web-22222"));
    assert_false(is_rename(&renames, "shop", "secrets", "web-22222"));
    assert_false(is_rename(&renames, "shop", "configmaps", "db-env-22222"));
    assert_false(is_rename(&renames, "shop", "configmaps", "app-green"));
}

TEST(a_name_with_two_partners_is_no_rename)
{
    struct renames renames = {0};

    move(&renames, "web-11111", "web-22222");
    move(&renames, "web-11111", "web-33333");
    move(&renames, "db-11111", "db-33333");
    move(&renames, "db-22222", "db-33333");
    assert_false(is_rename(&renames, "shop", "configmaps", "web-22222"));
    assert_false(is_rename(&renames, "shop", "configmaps", "db-33333"));
}
