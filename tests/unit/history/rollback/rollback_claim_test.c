/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/rollback_claim.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/auto.h"
#include "base/doc_yaml.h"
#include "support/crew_rig.h"

#define UID "11111111-1111-4111-9111-111111111111"

static void a_claim_gets_its_volume_again_or_an_empty_one(void **cmocka_state)
{
    static const char text[] = "{metadata: {uid: " UID ", annotations: "
                               "{pv.kubernetes.io/bind-completed: 'yes'}}, spec: {volumeName: v}}";
    AUTO(view_release) struct view *bare = NULL;
    AUTO(view_release) struct view *full = NULL;
    static struct crew_rig rig;
    struct doc claim;
    struct tree tree;

    (void)cmocka_state;
    crew_rig_init(&rig, NULL, 0);
    tree_init(&tree, &rig.arena);
    bare = state_view(rig.state);
    crew_rig_put(&rig, "{apiVersion: v1, kind: PersistentVolume, metadata: {name: v}, spec: "
                       "{claimRef: {uid: " UID "}}}");
    full = state_view(rig.state);
    assert_int_equal(doc_yaml_decode(bytes_of_string(text), &rig.arena, &claim, NULL), ERR_OK);
    assert_true(rollback_claim_find(&tree, full, &claim));
    assert_non_null(tree_at(&claim, "spec.volumeName"));
    assert_false(rollback_claim_find(&tree, bare, &claim));
    assert_null(tree_at(&claim, "spec.volumeName"));
    assert_null(tree_at(&claim, "metadata.annotations"));
    assert_true(rollback_claim_find(&tree, bare, &claim)); /* It had none. */
    assert_int_equal(tree.err, ERR_OK);
    view_release(&bare);
    view_release(&full);
    crew_rig_deinit(&rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_claim_gets_its_volume_again_or_an_empty_one),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
