/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/admission/mountable_secrets.h"

#include "base/auto.h"
#include "base/doc_yaml.h"
#include "base/text.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

#define ACCOUNT(value)                                                                             \
    "{apiVersion: v1, kind: ServiceAccount, metadata: {name: a, namespace: default, annotations: " \
    "{kubernetes.io/enforce-mountable-secrets: '" value                                            \
    "'}}, secrets: [{name: listed}], imagePullSecrets: [{name: pull}]}"
#define VOLUME(name) "volumes: [{secret: {secretName: " name "}}]"
#define ENV(list, name) list ": [{env: [{valueFrom: {secretKeyRef: {name: " name "}}}]}]"

static struct doc pod_with(struct arena *arena, const char *spec)
{
    struct bytes text = text_format(
        arena, "{metadata: {namespace: default}, spec: {serviceAccountName: a, %s}}", spec);
    struct doc pod;

    assert_int_equal(doc_yaml_decode(text, arena, &pod, NULL), ERR_OK);
    return pod;
}

static bool allows(const char *account, const char *spec, const char *old_spec)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = 1 << 20};
    AUTO(view_release) struct view *view = NULL;
    struct doc pod = pod_with(&arena, spec),
               old = pod_with(&arena, old_spec == NULL ? spec : old_spec);
    struct tree tree = {.arena = &arena};
    struct crew_rig rig;
    struct bytes why;

    crew_rig_init(&rig, NULL, 0);
    crew_rig_put(&rig, account);
    view = state_view(rig.state);
    why = mountable_secrets_check(&tree, view, &pod, old_spec == NULL ? NULL : &old);
    assert_int_equal(tree.err, ERR_OK);
    crew_rig_deinit(&rig);
    return why.size == 0;
}

TEST(a_new_pod_may_use_only_listed_secrets)
{
    static const char *const refused[] = {VOLUME("pull"), ENV("containers", "other"),
        ENV("initContainers", "other"), "containers: [{envFrom: [{secretRef: {name: other}}]}]",
        "imagePullSecrets: [{name: listed}]"};

    for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++) {
        assert_false(allows(ACCOUNT("true"), refused[i], NULL));
        assert_true(allows(ACCOUNT("false"), refused[i], NULL));
    }
    assert_true(allows(ACCOUNT("maybe"), refused[0], NULL));
    assert_true(
        allows("{apiVersion: v1, kind: ServiceAccount, metadata: {name: b, namespace: default}}",
            refused[0], NULL));
    assert_true(allows(ACCOUNT("true"),
        VOLUME("listed") ", imagePullSecrets: [{name: pull}], " ENV("containers", "listed"), NULL));
}

TEST(an_update_is_checked_only_for_ephemeral_containers)
{
    static const char debugged[] = VOLUME("other") ", " ENV("ephemeralContainers", "other");

    assert_false(allows(ACCOUNT("true"), debugged, VOLUME("other")));
    assert_true(allows(ACCOUNT("true"), debugged, debugged));
    assert_true(allows(ACCOUNT("true"), VOLUME("other") ", " ENV("ephemeralContainers", "listed"),
        VOLUME("other")));
}

TEST(volumes_and_variables_without_a_secret_are_allowed)
{
    assert_true(allows(
        ACCOUNT("true"), "volumes: [{emptyDir: {}}], containers: [{env: [{value: a}]}]", NULL));
}
