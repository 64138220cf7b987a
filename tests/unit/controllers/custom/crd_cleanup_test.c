/* SPDX-License-Identifier: Apache-2.0 */
#include "controllers/roster.h"
#include "support/custom_rig.h"
#include "unit/unit.h"

static void fill(struct crew_rig *rig, const char *finalizers)
{
    assert_int_equal(custom_rig_write(rig, CUSTOM_RIG_WIDGETS), ERR_OK);
    for (unsigned i = 0; i < 600; i++) {
        char yaml[256];

        (void)snprintf(
            yaml, sizeof yaml, CUSTOM_RIG_WIDGET("name: w%u, finalizers: [%s]", ""), i, finalizers);
        assert_int_equal(custom_rig_write(rig, yaml), ERR_OK);
    }
    assert_int_equal(custom_rig_delete(rig, CUSTOM_RIG_WIDGETS), ERR_OK);
    crew_rig_settle(rig);
    crew_rig_wait(rig, 1000);
}

TEST_WITH(a_crd_goes_after_its_objects, custom_rig_setup, custom_rig_teardown)
{
    struct crew_rig *rig = *cmocka_state;

    fill(rig, "");
    assert_int_equal(custom_rig_count(rig, "widgets"), 0);
    assert_int_equal(crew_rig_count(rig, "customresourcedefinitions"), 0);
    assert_int_equal(rig->failures, 0);
}

TEST_WITH(a_crd_waits_for_the_finalizers_of_its_objects, custom_rig_setup, custom_rig_teardown)
{
    struct crew_rig *rig = *cmocka_state;

    fill(rig, "a.b/c");
    for (unsigned i = 0; i < 600; i++) {
        char yaml[256];

        assert_int_equal(crew_rig_count(rig, "customresourcedefinitions"), 1);
        (void)snprintf(yaml, sizeof yaml, CUSTOM_RIG_WIDGET("name: w%u", ""), i);
        assert_int_equal(custom_rig_write(rig, yaml), ERR_OK);
        assert_int_equal(custom_rig_count(rig, "widgets"), 599 - i); /* All were marked. */
    }
    crew_rig_settle(rig);
    assert_int_equal(crew_rig_count(rig, "customresourcedefinitions"), 0);
}

TEST_WITH(names_are_accepted_when_they_become_free, custom_rig_setup, custom_rig_teardown)
{
    struct crew_rig *rig = *cmocka_state;
    struct doc crd;

    assert_int_equal(custom_rig_write(rig, CUSTOM_RIG_WIDGETS), ERR_OK);
    assert_int_equal(
        custom_rig_write(rig, CUSTOM_RIG_CRD("others", "Widget", "", CUSTOM_RIG_V1)), ERR_OK);
    crew_rig_settle(rig);
    crd = crew_rig_get(rig, "customresourcedefinitions", "others.example.com");
    assert_string_equal(crew_rig_text(rig, &crd, "status.conditions.1.reason"), "NotAccepted");
    assert_int_equal(custom_rig_delete(rig, CUSTOM_RIG_WIDGETS), ERR_OK);
    crew_rig_settle(rig);
    crd = crew_rig_get(rig, "customresourcedefinitions", "others.example.com");
    assert_string_equal(
        crew_rig_text(rig, &crd, "status.conditions.1.reason"), "InitialNamesAccepted");
}

static unsigned reconciles;

static enum err count_reconcile(const struct reactor_input *input, struct reaction *out_reaction)
{
    reconciles++;
    return crd_cleanup_reactor.react(input, out_reaction);
}

/* Defaulting adds `singular` after `kind`, but status.acceptedNames has it before. */
TEST(a_deletion_does_not_reconcile_the_other_crds_of_the_group)
{
    static struct crew_rig rig;
    struct reactor counted = crd_cleanup_reactor;

    counted.react = count_reconcile;
    crew_rig_lead(&rig, (const struct reactor *const[]){&counted}, 1);
    assert_int_equal(custom_rig_write(&rig, CUSTOM_RIG_WIDGETS), ERR_OK);
    assert_int_equal(
        custom_rig_write(&rig, CUSTOM_RIG_CRD("others", "Other", "", CUSTOM_RIG_V1)), ERR_OK);
    crew_rig_settle(&rig);
    assert_int_equal(reconciles, 0);
    assert_int_equal(custom_rig_delete(&rig, CUSTOM_RIG_WIDGETS), ERR_OK);
    crew_rig_settle(&rig);
    assert_int_equal(crew_rig_count(&rig, "customresourcedefinitions"), 1);
    assert_int_equal(reconciles, 1);
    crew_rig_deinit(&rig);
}
