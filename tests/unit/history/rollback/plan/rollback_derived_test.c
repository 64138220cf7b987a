/* SPDX-License-Identifier: Apache-2.0 */
#include "support/plan_script.h"
#include "unit/unit.h"

#define REVERT(commands, lines)                                                                    \
    (script_run(commands), script.history.release.is_found = true,                                 \
        script_expect(__LINE__, script_plan(), lines))
#define CHART(version) "metadata.labels: {helm.sh/chart: shop-" #version "}"
#define CHECKSUM(digit) "spec.template.metadata.annotations: {checksum/config: abcdef0" #digit "}"

TEST_WITH(a_later_version_label_stays_without_a_conflict, NULL, script_teardown)
{
    script_given("cm/a data.k: old, " CHART(1) "; then; cm/a data.k: new, " CHART(2) "; after");
    REVERT("cm/a " CHART(3), "restore cm/a []");
    WANTS("cm/a", "data.k: old, " CHART(3));
    REVERT("cm/a metadata.labels: null", "restore cm/a []");
    WANTS("cm/a", "metadata.labels: null");
    REVERT("", "restore cm/a []");
    WANTS("cm/a", CHART(1));
    REVERT("cm/a data.k: newer, " CHART(3), "keep cm/a [stays (data.k)]");
    PLAN("cm/a " CHART(3), "restore cm/a, keep cm/a");
}

TEST_WITH(other_labels_and_annotations_still_conflict, NULL, script_teardown)
{
    REVERT("cm/a; then; cm/a metadata.labels.team: a; after; cm/a metadata.labels.team: b",
        "keep cm/a [team]");
    REVERT("cm/a; then; cm/a metadata.annotations.hash: ip; after; "
           "cm/a metadata.annotations.hash: uri",
        "keep cm/a [hash]");
}

#define VERSION "app.kubernetes.io/version"
#define PODS(key, value) "deploy/d spec.template.metadata.labels: {" key ": " #value "}"
#define RELEASES(key) PODS(key, v1) "; then; " PODS(key, v2) "; after; " PODS(key, v3)

TEST_WITH(a_pod_label_that_may_be_selected_still_conflicts, NULL, script_teardown)
{
    REVERT(RELEASES("version"), "keep deploy/d [version]");
    REVERT(RELEASES(VERSION), "");
    REVERT("svc/s spec.selector: {app: d}; " RELEASES(VERSION), "");
    REVERT("svc/s spec.selector: {" VERSION ": v1}; " RELEASES(VERSION), "keep deploy/d [version]");
    REVERT("svc/s spec.selector: {" VERSION ": v1}; " PODS(VERSION,
               v1) "; then; delete svc/s; " PODS(VERSION, v2) "; after; " PODS(VERSION, v3),
        "undelete svc/s, keep deploy/d [version]");
    REVERT("pdb/p spec.selector.matchLabels: {" VERSION ": v1}; " RELEASES(VERSION),
        "keep deploy/d [version]");
    REVERT("netpol/n spec.egress: [{to: [{podSelector: {matchExpressions: [{key: " VERSION
           ", operator: In, values: [v1]}]}}]}]; " RELEASES(VERSION),
        "keep deploy/d [version]");
}

TEST_WITH(a_new_object_is_deleted_despite_a_later_version_label, NULL, script_teardown)
{
    script_given("then; cm/a " CHART(2) "; after; cm/a " CHART(3));
    REVERT("", "delete cm/a");
    REVERT("cm/a data.k: new", "keep cm/a [changed again later]");
}

TEST_WITH(a_checksum_of_a_pod_template_is_reverted_to_restart_the_pods, NULL, script_teardown)
{
    script_given("deploy/d " CHECKSUM(1) "; then; deploy/d spec.minReadySeconds: 1");
    REVERT("deploy/d " CHECKSUM(2) "; after; deploy/d " CHECKSUM(3), "restore deploy/d []");
    WANTS("deploy/d", CHECKSUM(1));
    REVERT("after; deploy/d " CHECKSUM(3), "restore deploy/d []");
    WANTS("deploy/d", CHECKSUM(3));
    REVERT("deploy/d " CHECKSUM(2) "; after; deploy/d spec.template.metadata.annotations: null",
        "restore deploy/d []");
    WANTS("deploy/d", "spec.template.metadata.annotations: null");
}

TEST_WITH(a_replaced_object_keeps_a_later_version_label, NULL, script_teardown)
{
    REVERT("cm/a data.k: old, " CHART(1) "; then; cm/a data.k: new, " CHART(
               2) "; after; "
                  "cm/a " CHART(3) "; replace cm/a; --replace --recreate",
        "undelete cm/a []");
    WANTS("cm/a", "data.k: old, " CHART(3));
}
