/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/pod/env_cache.h"

#include "support/yaml_doc.h"
#include "unit/unit.h"

TEST(the_last_answer_for_each_object_is_kept)
{
    const struct container_env_ref secret = {.is_secret = true, .name = bytes_of_string("a")};
    const struct container_env_ref config_map = {.name = secret.name};
    const struct doc *object = NULL;
    struct env_cache cache = {0};

    env_cache_set(&cache, &secret, yaml_doc("{data: {A: old}}"));
    env_cache_set(&cache, &secret, yaml_doc("{data: {A: new}}"));
    assert_false(env_cache_get(&cache, &config_map, &object));
    assert_true(env_cache_get(&cache, &secret, &object));
    yaml_doc_assert(object, "{data: {A: new}}");
    env_cache_set(&cache, &secret, NULL);
    assert_true(env_cache_get(&cache, &secret, &object));
    assert_null(object);
    env_cache_deinit(&cache);
}
