/* SPDX-License-Identifier: Apache-2.0 */
#include "state/view_deletion.h"

#include "base/auto.h"
#include "base/text.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

#define HELD "finalizers: [example.com/x]"
#define DELETED "deletionTimestamp: '2026-01-01T00:00:00Z'"

static struct crew_rig rig;

static void put(const char *kind, const char *name, const char *metadata)
{
    crew_rig_put(
        &rig, (const char *)text_format(&rig.arena,
                  "{apiVersion: v1, kind: %s, metadata: {name: %s, %s}}", kind, name, metadata)
                  .base);
}

static void check(const char *resource, uint64_t held, uint64_t deleted)
{
    AUTO(view_release) struct view *view = state_view(rig.state);
    const struct object_key key = object_key_of("", resource, "default", "");

    assert_int_equal(view_deletion_count(view, &key, VIEW_DELETION_FINALIZERS), held);
    assert_int_equal(view_deletion_count(view, &key, VIEW_DELETION_TIMESTAMP), deleted);
}

static void check_changes(const char *kind, const char *resource)
{
    put(kind, "a", "");
    put(kind, "b", HELD);
    put(kind, "c", HELD ", namespace: other");
    check(resource, 1, 0);
    put(kind, "a", HELD);
    put(kind, "b", HELD ", " DELETED);
    check(resource, 2, 1);
    put(kind, "b", "finalizers: [], " DELETED);
    check(resource, 1, 1);
    crew_rig_drop(&rig, resource, "b");
    check(resource, 1, 0);
}

TEST(the_counts_follow_the_objects_of_one_resource_and_namespace)
{
    crew_rig_init(&rig, NULL, 0);
    check_changes("ConfigMap", "configmaps");
    check_changes("Pod", "pods");
    crew_rig_deinit(&rig);
}
