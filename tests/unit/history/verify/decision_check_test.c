/* SPDX-License-Identifier: Apache-2.0 */
#include "history/verify/decision_check.h"

#include <stdio.h>
#include <string.h>

#include "base/auto.h"
#include "base/text.h"
#include "controllers/roster.h"
#include "history/replay/entries/marker.h"
#include "state/image.h"
#include "state/mirror.h"
#include "support/crew_rig.h"
#include "support/history_rig.h"
#include "unit/unit.h"

#define WEB                                                                                        \
    "{apiVersion: apps/v1, kind: Deployment, metadata: {name: web, namespace: default}, spec: "    \
    "{replicas: 3, selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: "      \
    "web}}, spec: {containers: [{name: c, image: i}]}}}}"

/* A controller manager with all controllers, whose entries are written into a log. */
struct court {
    struct crew_rig crew;
    struct history_rig record;
    /* These members make the log differ from the real decisions. */
    const char *lie; /* Corrupt the byte after this text in the first decision that has it. */
    uint64_t lied;   /* The corrupted entry. */
    uint32_t version_ahead;
};

static void on_entry(void *data, const struct crew_rig_proposal *proposal, struct bytes body)
{
    struct court *court = data;
    struct history_rig *record = &court->record;
    uint8_t *found = NULL;

    record->causes = (struct causes){0};
    record->time_ms = court->crew.now_ms;
    if (proposal == NULL) {
        (void)history_rig_write_body(record, COMMAND_OBJECTS, body);
        return;
    }
    record->causes.reactor = bytes_of_string(proposal->reactor->name);
    record->causes.reactor_version = proposal->reactor->version + court->version_ahead;
    record->causes.count = proposal->causes_count;
    memcpy(record->causes.indices, proposal->causes,
        proposal->causes_count * sizeof proposal->causes[0]);
    if (court->lie != NULL && court->lied == 0) {
        found = memmem(body.base, body.size, court->lie, strlen(court->lie));
    }
    if (found != NULL) {
        found[strlen(court->lie)]++; /* The controllers keep an intact copy. */
        court->lied = record->index_next;
    }
    (void)history_rig_write_body(
        record, proposal->has_look ? COMMAND_ORIGIN : COMMAND_OBJECTS, body);
    if (found != NULL) {
        found[strlen(court->lie)]--;
    }
}

static void court_init(struct court *court)
{
    uint32_t count;
    const struct reactor *const *reactors = roster_reactors(&count);

    history_rig_init(&court->record);
    crew_rig_init_told(&court->crew, reactors, count, on_entry, court);
    crew_mail_begin(&court->crew.mail);
    crew_rig_settle(&court->crew);
}

static void court_deinit(struct court *court)
{
    crew_rig_deinit(&court->crew);
    history_rig_deinit(&court->record);
}

static void try_all(struct court *court, struct decision_check *out_decision_check)
{
    const struct decision_check_task task = {.log = &court->record.log};

    *out_decision_check = (struct decision_check){0};
    assert_int_equal(decision_check_run(&task, out_decision_check), ERR_OK);
}

TEST(a_replay_reproduces_the_decisions)
{
    AUTO(decision_check_deinit) struct decision_check decision_check = {0};
    struct court court = {0};

    court_init(&court);
    crew_rig_put(&court.crew, WEB);
    crew_rig_wait(&court.crew, 5000);
    assert_int_equal(crew_rig_count(&court.crew, "pods"), 3);
    try_all(&court, &decision_check);
    assert_int_equal(decision_check.difference.size, 0);
    assert_int_equal(decision_check.first, 1);
    assert_int_equal(decision_check.last, court.record.index_next - 1);
    assert_true(decision_check.same >= 5); /* Account, certificate, set, pods, status. */
    assert_true(decision_check.events >= 1);
    assert_int_equal(decision_check.same + decision_check.events, court.crew.entries);
    court_deinit(&court);
}

static void put_node(struct court *court)
{
    crew_rig_put(&court->crew,
        "{apiVersion: v1, kind: Node, metadata: {name: n1}, status: {allocatable: {cpu: '2', "
        "memory: 1Gi, pods: '110'}, conditions: [{type: Ready, status: 'True'}]}}");
    crew_rig_settle(&court->crew);
}

static void put_pod(struct court *court, int number, const char *requests)
{
    crew_rig_put(&court->crew,
        (const char *)text_format(&court->crew.arena,
            "{apiVersion: v1, kind: Pod, metadata: {name: p%02d, namespace: default}, spec: "
            "{containers: [{name: c, image: i, resources: {requests: {%s}}}]}}%c",
            number, requests, '\0')
            .base);
}

static void assert_no_difference(struct court *court)
{
    AUTO(decision_check_deinit) struct decision_check decision_check = {0};

    try_all(court, &decision_check);
    assert_int_equal(decision_check.difference.size, 0);
    assert_int_equal(decision_check.same + decision_check.events, court->crew.entries);
}

TEST(a_batch_of_bindings_is_replayed)
{
    struct court court = {0};
    struct doc pod;
    uint32_t entries;

    court_init(&court);
    put_node(&court);
    entries = court.crew.entries;
    for (int i = 0; i < 40; i++) {
        put_pod(&court, i, "");
    }
    crew_rig_settle(&court.crew);
    pod = crew_rig_get(&court.crew, "pods", "p39");
    assert_string_equal(crew_rig_text(&court.crew, &pod, "spec.nodeName"), "n1");
    assert_in_range(court.crew.entries - entries, 1, 5);
    assert_no_difference(&court);
    court_deinit(&court);
}

/* p01 takes the memory that p00 would need too. The leader does not look at p00 again, but the
 * replay does, and reports its new reason before that of p02. */
TEST(the_replay_may_report_on_pods_that_the_scheduler_skipped)
{
    struct court court = {0};

    court_init(&court);
    put_node(&court);
    put_pod(&court, 0, "cpu: '3', memory: 600Mi");
    crew_rig_settle(&court.crew);
    put_pod(&court, 1, "memory: 600Mi");
    crew_rig_settle(&court.crew);
    court.crew.again = UINT32_MAX; /* The fixture's own replay expects the same index. */
    put_pod(&court, 2, "cpu: '4'");
    crew_rig_settle(&court.crew);
    assert_no_difference(&court);
    court_deinit(&court);
}

TEST(the_first_differing_decision_is_named)
{
    AUTO(decision_check_deinit) struct decision_check decision_check = {0};
    struct court court = {.lie = "\xa8replicas"};
    char text[512];

    court_init(&court);
    crew_rig_put(&court.crew, WEB);
    crew_rig_wait(&court.crew, 5000);
    assert_true(court.lied > 0);
    try_all(&court, &decision_check);
    assert_int_equal(decision_check.last, court.lied);
    snprintf(text, sizeof text, "%.*s", (int)decision_check.difference.size,
        (const char *)decision_check.difference.base);
    assert_non_null(strstr(text, "deployment-controller 3, based on entry "));
    assert_non_null(strstr(text, "decides spec.replicas 3 of replicasets default/web-"));
    assert_non_null(strstr(text, "; the log has 4"));
    court_deinit(&court);
}

TEST(the_method_of_a_mirror_does_not_skip_the_replay)
{
    AUTO(decision_check_deinit) struct decision_check decision_check = {0};
    struct court court = {.lie = "\xa8replicas"};

    court_init(&court);
    court.record.method = bytes_of_string(MIRROR_BY_AUDIT);
    crew_rig_put(&court.crew, WEB);
    crew_rig_wait(&court.crew, 5000);
    try_all(&court, &decision_check);
    assert_true(decision_check.difference.size > 0);
    assert_int_equal(decision_check.last, court.lied);
    court_deinit(&court);
}

TEST(decisions_of_other_controller_versions_are_counted)
{
    AUTO(decision_check_deinit) struct decision_check decision_check = {0};
    struct court court = {.version_ahead = 1};

    court_init(&court);
    crew_rig_put(&court.crew, WEB);
    crew_rig_wait(&court.crew, 5000);
    try_all(&court, &decision_check);
    assert_int_equal(decision_check.difference.size, 0);
    assert_int_equal(decision_check.same, 0);
    assert_true(decision_check.strangers_count >= 3);
    assert_true(decision_check.strangers[0].decisions > 0);
    assert_true(decision_check.strangers[0].version > 1);
    court_deinit(&court);
}

TEST(decisions_that_depend_on_purged_data_are_not_differences)
{
    AUTO(decision_check_deinit) struct decision_check decision_check = {0};
    struct court court = {0};
    uint64_t web;

    court_init(&court);
    web = court.record.index_next;
    crew_rig_put(&court.crew, WEB);
    crew_rig_wait(&court.crew, 5000);
    history_rig_redact(&court.record, web);
    try_all(&court, &decision_check);
    assert_int_equal(decision_check.difference.size, 0);
    assert_true(decision_check.purged > 0); /* Decisions that read the purged Deployment. */
    assert_true(decision_check.same > 0);
    court_deinit(&court);
}

/* Decisions whose input state is not retained are not checked. */
TEST(a_truncated_log_is_replayed_from_its_oldest_state)
{
    AUTO(decision_check_deinit) struct decision_check decision_check = {0};
    struct court court = {0};
    uint64_t image;

    court_init(&court);
    crew_rig_put(&court.crew, WEB);
    crew_rig_wait(&court.crew, 5000);
    image = court.record.index_next - 1;
    history_rig_image(&court.record);
    crew_rig_put(&court.crew, "{apiVersion: v1, kind: Namespace, metadata: {name: other}}");
    crew_rig_wait(&court.crew, 5000);
    history_rig_trim(&court.record, image);
    try_all(&court, &decision_check);
    assert_int_equal(decision_check.difference.size, 0);
    assert_int_equal(decision_check.first, image + 1);
    assert_int_equal(decision_check.last, court.record.index_next - 1);
    assert_true(decision_check.same >= 2); /* The namespace's account and certificate. */
    assert_int_equal(decision_check.early, 0);
    court_deinit(&court);
}

/* Append a state-hash record by `user`, which is wrong unless `is_true`. */
static void state_hash(struct history_rig *record, const char *user, bool is_true)
{
    AUTO(view_release) struct view *view = history_rig_view(record);
    struct origin origin = {.state_hash.index = view_stat(view)->index};

    assert_int_equal(image_hash(view, origin.state_hash.hash), ERR_OK);
    origin.state_hash.hash[0] ^= !is_true;
    (void)history_rig_put(record, "later", "{}");
    record->user = user;
    record->origin = &origin;
    assert_int_equal(history_rig_write(record, NULL, 0), ERR_OK);
    record->origin = NULL;
}

TEST(a_state_hash_mismatch_is_reported)
{
    AUTO(decision_check_deinit) struct decision_check decision_check = {0};
    struct court court = {0};

    history_rig_init(&court.record);
    (void)history_rig_put(&court.record, "a", "{'k': 1}");
    state_hash(&court.record, MARKER_SERVER, true);
    state_hash(&court.record, "ann", false); /* Only the servers' hashes count. */
    state_hash(&court.record, MARKER_SERVER, false);
    try_all(&court, &decision_check);
    assert_int_equal(decision_check.fixes, 1);
    assert_int_equal(decision_check.last, court.record.index_next - 1);
    assert_non_null(memmem(
        decision_check.difference.base, decision_check.difference.size, " after entry 5 ", 15));
    history_rig_deinit(&court.record);
}

static void assert_replays(const char *path, uint64_t decisions_min)
{
    AUTO(decision_check_deinit) struct decision_check decision_check = {0};
    struct court court = {0};

    history_rig_init(&court.record);
    history_rig_load(&court.record, path);
    try_all(&court, &decision_check);
    if (decision_check.difference.size > 0) {
        fail_msg("entry %llu: %.*s", (unsigned long long)decision_check.last,
            (int)decision_check.difference.size, (const char *)decision_check.difference.base);
    }
    assert_int_equal(decision_check.silent + decision_check.early + decision_check.purged, 0);
    assert_true(decision_check.same >= decisions_min);
    history_rig_deinit(&court.record);
}

/* If this fails, a controller's decisions have changed and its version must be incremented.
 * Regenerate the newer log with kube_sim_run --log once too few of its decisions can be checked. */
TEST(the_golden_logs_replay_the_same_in_every_build)
{
    assert_replays(TESTS_DIR "/golden/decisions-1.bin", 0);
    assert_replays(TESTS_DIR "/golden/decisions-2.bin", 100);
}
