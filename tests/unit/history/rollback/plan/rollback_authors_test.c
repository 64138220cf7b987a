/* SPDX-License-Identifier: Apache-2.0 */
#include "history/rollback/plan/rollback_authors.h"

#include "base/text_match.h"
#include "support/plan_script.h"
#include "unit/unit.h"

#define TLS "secret/tls type: kubernetes.io/tls, data.k: "
#define ANNOTATES(value)                                                                           \
    "as user; sa/account metadata: {annotations: {reckon.dev/operator: " value "}}"

TEST_WITH(an_account_that_deploys_is_undone_in_every_object, NULL, script_teardown)
{
    script_given(
        "cm/a data.k: old; " TLS "b2xk; pod/p; then; as operator; cm/a data.k: new; " TLS "bmV3");
#define KEEPS "keep cm/a [default:operator maintains it], keep secret/tls"
#define UNDOES "restore cm/a [], restore secret/tls [earlier value]"
    PLAN("", KEEPS);
    PLAN("deploy/d", UNDOES ", delete deploy/d");
    PLAN("cronjob/c spec.jobTemplate.spec.template.spec.containers: [{name: c}]; delete cronjob/c",
        UNDOES);
    PLAN("pod/q; delete pod/q", UNDOES);
    PLAN("role/r", UNDOES ", delete role/r");
    PLAN("secret/sh.helm.release.v1.a.v1 type: helm.sh/release.v1, metadata.labels: "
         "{owner: helm, name: a, version: '1', status: deployed}; "
         "delete secret/sh.helm.release.v1.a.v1",
        UNDOES);
    PLAN("pod/q metadata.ownerReferences: [{kind: K, name: k}]; delete pod/q", KEEPS);
    PLAN("pod/p metadata.labels.k: v", KEEPS ", keep pod/p");
    PLAN("as account other; deploy/d", KEEPS ", delete deploy/d");
}

TEST_WITH(a_deployment_before_the_target_counts_too, NULL, script_teardown)
{
    PLAN("as operator; deploy/d; cm/a data.k: old; then; cm/a data.k: new", "restore cm/a []");
}

static bool is_undecided(const char *commands)
{
    bool has_any = false;

    script_run(commands);
    assert_int_equal(script_plan(), ERR_OK);
    rollback_authors_find_undecided(&script.plan, &script.source, script.scopes);
    for (const struct rollback_author *author = script.history.writers.authors; author != NULL;
         author = author->next) {
        has_any |= author->is_undecided;
    }
    return has_any;
}

TEST_WITH(a_secret_of_an_account_without_evidence_needs_a_decision, NULL, script_teardown)
{
    script_given("sa/account; cm/a data.k: old; " TLS "b2xk; then; as account");
    assert_true(is_undecided(TLS "bmV3"));
    assert_true(is_undecided(TLS "bmV3; cm/a data.k: new"));
    assert_true(is_undecided("delete secret/tls"));
    assert_true(is_undecided("secret/new"));
    assert_true(is_undecided(TLS "bmV3; " ANNOTATES("other")));
    assert_false(is_undecided(TLS "bmV3; " ANNOTATES("'false'")));
    assert_false(is_undecided("cm/a data.k: new"));
    assert_false(is_undecided(TLS "bmV3; deploy/d"));
    assert_false(is_undecided(TLS "bmV3; name secret/tls"));
    assert_false(is_undecided(TLS "bmV3; as user; secret/tls data.j: bmV3; exclude "
                                  "system:serviceaccount:default:account"));
    assert_false(is_undecided("after; " TLS "bmV3"));
    assert_false(is_undecided("as operator; " TLS "bmV3"));
    assert_false(is_undecided("as user; " TLS "bmV3"));
}

TEST_WITH(secrets_do_not_make_an_operator, NULL, script_teardown)
{
    script_given("cm/a data.k: old; " TLS "b2xk; then; as account");
    PLAN(TLS "bmV3; cm/a data.k: new", "restore secret/tls, restore cm/a");
    PLAN(TLS "bmV3; name secret/tls", "restore secret/tls [earlier value]");
    PLAN(TLS "bmV3; --no-history", "restore secret/tls []");
    PLAN("as user; " TLS "bmV3", "restore secret/tls [replaced by user]");
}

TEST_WITH(an_annotation_overrides_the_log_and_outlasts_the_plan, NULL, script_teardown)
{
    script_given("sa/account; cm/a data.k: old; " TLS "b2xk; then; as account");
    PLAN("cm/a data.k: new; deploy/d; " ANNOTATES("'true'"),
        "keep cm/a, keep deploy/d, keep sa/account [only if you name it]");
    PLAN(TLS "bmV3; " ANNOTATES("'false'"), "restore secret/tls, keep sa/account");
    PLAN(TLS "bmV3; " ANNOTATES("other"), "restore secret/tls, keep sa/account");
    PLAN(ANNOTATES("'true'") "; name sa/account", "restore sa/account");
    PLAN(ANNOTATES("'true'") "; then; as account; cm/a data.k: new; as user; delete sa/account",
        "keep cm/a, undelete sa/account");
}

TEST_WITH(the_changes_of_a_shared_object_are_told_apart, NULL, script_teardown)
{
    script_given("cm/a data: {k: old, u: old}; manages kubectl cm/a data.k data.u; then");
#define RENEWS "as operator; cm/a data.k: new; as user"
    PLAN("cm/a data.u: new; " RENEWS, "restore cm/a, keep cm/a [maintains it]");
    WANTS("cm/a", "data: {k: new, u: old}");
    PLAN(RENEWS "; cm/a data.k: typo", "restore cm/a, keep cm/a");
    WANTS("cm/a", "data.k: new");
    PLAN("cm/a data.k: typo; " RENEWS, "keep cm/a");
    PLAN("delete cm/a; as operator; cm/a data.k: new; manages kubectl cm/a data.k", "keep cm/a");
    PLAN(RENEWS "; delete cm/a", "undelete cm/a, keep cm/a");
    WANTS("cm/a", "data: {k: new, u: old}");
    PLAN("delete cm/a; " RENEWS "; delete cm/a", "undelete cm/a");
    WANTS("cm/a", "data.k: old");
    PLAN(RENEWS "; delete cm/a; --fork --no-history", "undelete cm/a");
    WANTS("cm/a", "data.k: old");
    PLAN("cm/a data.u: new; after; " RENEWS, "restore cm/a");
    WANTS("cm/a", "data: {k: new, u: old}");
}

/* An undelete through a mirror gives a new UID, so an operator's change is in an object that is
 * neither the target's nor the present one. */
TEST_WITH(an_operators_change_outlasts_undeletes_with_new_uids, NULL, script_teardown)
{
    script_given("cm/a data: {k: old, u: old}; manages kubectl cm/a data.k data.u; then; "
                 "recreate cm/a; " RENEWS);
    PLAN("recreate cm/a; recreate cm/a; cm/a data.u: new", "restore cm/a, keep cm/a");
    WANTS("cm/a", "data: {k: new, u: old}");
    PLAN("delete cm/a; cm/a data.k: other; manages kubectl cm/a data.k", "restore cm/a");
    WANTS("cm/a", "data: {k: old, u: old}");
}

TEST_WITH(an_erased_version_never_brings_back_a_retired_value, NULL, script_teardown)
{
    script_given("cm/a data.k: old; then; as operator; cm/a data.k: new; redact cm/a; as user");
    PLAN("cm/a data.u: new, metadata.annotations: null", "keep cm/a [an erased version]");
    PLAN("delete cm/a", "undelete cm/a [cannot be read]");
}

TEST_WITH(an_operator_goes_on_owning_its_fields_but_loses_an_adoption, NULL, script_teardown)
{
    script_given("cm/a data.u: old; manages kubectl cm/a data.u; then");
    PLAN("cm/a data.u: new; as operator; cm/a data.l: new; manages operator cm/a data.l",
        "restore cm/a, keep cm/a");
    assert_non_null(doc_lookup(&script_step("cm/a")->managers, "1.fieldsV1.f:data.f:l"));
    PLAN("cm/owner; as operator; controls cm/owner cm/a", "delete cm/owner, restore cm/a");
    WANTS("cm/a", "metadata.ownerReferences: null");
}

TEST_WITH(a_new_object_stays_if_only_operators_wrote_it, NULL, script_teardown)
{
    script_given("then; as operator; cm/a");
    PLAN("", "keep cm/a [maintains it]");
    PLAN("after", "keep cm/a [maintains it]");
    PLAN("as user; cm/a data.k: v", "delete cm/a");
    PLAN("name cm/a", "delete cm/a");
    PLAN("ns/b; as user; b:cm/b", "keep cm/a, keep ns/b, delete b:cm/b");
    PLAN("ns/b; name ns/b", "delete ns/b");
    PLAN("as cluster; cm/b", "keep cm/a, delete cm/b");
}

TEST_WITH(a_job_that_a_queue_admitted_goes_on_running, NULL, script_teardown)
{
    script_given("job/j spec.suspend: true, spec.manualSelector: true, "
                 "spec.selector.matchLabels.a: b, spec.template.metadata.labels.a: b; then");
#define ADMITS "job/j spec.suspend: false, spec.template.spec.nodeSelector: {a: b}"
    PLAN("as operator; " ADMITS, "keep job/j [maintains it]");
    PLAN(
        "as operator; " ADMITS "; as user; job/j spec.parallelism: 5", "restore job/j, keep job/j");
    WANTS("job/j", "spec.suspend: false, spec.parallelism: 1");
    PLAN("as account; job/j spec.suspend: false", "restore job/j []");
}

TEST_WITH(a_mirror_takes_each_field_manager_for_an_account, NULL, script_teardown)
{
    script_given(TLS "b2xk; cm/a; --mirror; then");
    PLAN("as manager issuer; " TLS "bmV3", "restore secret/tls");
    assert_true(is_undecided("as manager issuer; " TLS "bmV3"));
    PLAN("as manager kubectl-edit; " TLS "bmV3", "restore secret/tls");
    PLAN("as manager shipit; cm/a data.k: new", "restore cm/a");
    PLAN("as unknown; " TLS "bmV3", "restore secret/tls");
}

static bool may_read(void *data, struct bytes key)
{
    (void)data;
    return !text_contains(key, "hidden");
}

static void expect_counts(const char *name, uint32_t undone, uint32_t kept)
{
    const struct rollback_author *author =
        map_get(&script.history.writers.names, bytes_of_string(name));

    assert_non_null(author);
    assert_int_equal(author->undone, undone);
    assert_int_equal(author->kept, kept);
}

TEST_WITH(each_author_is_counted_in_the_objects_that_the_user_may_get, NULL, script_teardown)
{
    PLAN("cm/a; cm/b; then; as user ann; cm/a data.a: v; cm/new; cm/out; cm/out-hidden; "
         "as user bob; cm/a data.b: v; cm/bob-hidden; as operator; cm/b data.k: v; cm/hidden; "
         "exclude bob; exclude cm/out*",
        "restore cm/a, delete cm/new, keep cm/b, keep cm/hidden");
    assert_int_equal(rollback_authors_count(&script.plan, &script.source, may_read), 1);
    expect_counts("ann", 2, 0);
    expect_counts("bob", 0, 1);
    expect_counts("system:serviceaccount:default:operator", 0, 1);
}
