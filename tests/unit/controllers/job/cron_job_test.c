/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "controllers/roster.h"
#include "schema/builtin.h"
#include "schema/moment.h"
#include "schema/tree.h"
#include "support/crew_rig.h"
#include "support/wire_vector.h"
#include "unit/unit.h"

enum { MINUTE = 60000, HOUR = 60 * MINUTE };

static struct crew_rig rig;

static int setup(void **cmocka_state)
{
    static const struct reactor *const reactors[] = {&cron_job_reactor};

    (void)cmocka_state;
    crew_rig_lead(&rig, reactors, 1);
    /* 2026-03-28T12:00:30Z: the next night clocks in Berlin are set forward. */
    rig.now_ms = UINT64_C(1774699230000);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    assert_int_equal(rig.failures, 0);
    crew_rig_deinit(&rig);
    return 0;
}

static void put_cron_job(const char *more)
{
    struct moment now = {.seconds = (int64_t)(rig.now_ms / 1000)};
    char yaml[1024], text[MOMENT_TEXT_MAX];
    size_t size = moment_write(&now, false, text);

    (void)snprintf(yaml, sizeof yaml,
        "{apiVersion: batch/v1, kind: CronJob, metadata: {name: c, creationTimestamp: \"%.*s\"}, "
        "spec: {%s, jobTemplate: {metadata: {labels: {a: b}}, spec: {template: {spec: "
        "{restartPolicy: Never, containers: [{name: c, image: i}]}}}}}}",
        (int)size, text, more);
    crew_rig_put(&rig, yaml);
    crew_rig_settle(&rig);
}

static const char *cron_job(const char *path)
{
    struct doc doc = crew_rig_get(&rig, "cronjobs", "c");

    return crew_rig_text(&rig, &doc, path);
}

/* End the newest Job. */
static void end_job(const char *type)
{
    struct doc job = crew_rig_nth(&rig, "jobs", crew_rig_count(&rig, "jobs") - 1);
    struct tree tree;
    char text[256];

    (void)snprintf(text, sizeof text,
        "{\"conditions\":[{\"type\":\"%s\",\"status\":\"True\"}],\"completionTime\":"
        "\"2026-03-28T13:00:00Z\"}",
        type);
    tree_init(&tree, &rig.arena);
    tree_set(&tree, &job, "status", wire_vector_json(text, &rig.arena));
    crew_rig_put_doc(&rig, builtin_kind(KIND_JOB), job);
    crew_rig_settle(&rig);
}

TEST_WITH(a_job_is_created_at_each_scheduled_time, setup, teardown)
{
    struct doc job;

    put_cron_job("schedule: \"0 * * * *\"");
    assert_int_equal(crew_rig_count(&rig, "jobs"), 0);
    crew_rig_wait(&rig, HOUR);
    assert_int_equal(crew_rig_count(&rig, "jobs"), 1);
    job = crew_rig_nth(&rig, "jobs", 0);
    assert_string_equal(crew_rig_text(&rig, &job, "metadata.name"), "c-29578380");
    assert_string_equal(crew_rig_text(&rig, &job, "metadata.labels.a"), "b");
    assert_string_equal(crew_rig_text(&rig, &job, "spec.backoffLimit"), "6");
    assert_string_equal(crew_rig_text(&rig, &job, "metadata.ownerReferences.0.kind"), "CronJob");
    assert_string_equal(cron_job("status.lastScheduleTime"), "2026-03-28T13:00:00Z");
    assert_string_equal(cron_job("status.active.0.name"), "c-29578380");
    end_job("Complete");
    assert_string_equal(cron_job("status.active.0.name"), "");
    assert_string_equal(cron_job("status.lastSuccessfulTime"), "2026-03-28T13:00:00Z");
    crew_rig_wait(&rig, 2 * HOUR);
    assert_string_equal(cron_job("status.lastScheduleTime"), "2026-03-28T15:00:00Z");
}

TEST_WITH(a_schedule_without_any_date_gets_a_warning, setup, teardown)
{
    put_cron_job("schedule: \"15 4 30 4 *\"");
    assert_int_equal(crew_rig_count_events(&rig, "InvalidSchedule"), 0);
    put_cron_job("schedule: \"15 4 29 2 *\"");
    assert_int_equal(crew_rig_count_events(&rig, "InvalidSchedule"), 0);
    put_cron_job("schedule: \"15 4 31 4 *\"");
    assert_int_equal(crew_rig_count_events(&rig, "InvalidSchedule"), 1);
}

/* The Job exists, but lastScheduleTime does not record it. */
TEST_WITH(a_scheduled_time_with_an_existing_job_is_not_repeated, setup, teardown)
{
    put_cron_job("schedule: \"0 * * * *\"");
    crew_rig_put(&rig, "{apiVersion: batch/v1, kind: Job, metadata: {name: c-29578380}, spec: "
                       "{template: {spec: {restartPolicy: Never, containers: [{name: c, image: "
                       "i}]}}}}");
    crew_rig_wait(&rig, HOUR);
    assert_int_equal(crew_rig_count(&rig, "jobs"), 1);
    assert_string_equal(cron_job("status.lastScheduleTime"), "2026-03-28T13:00:00Z");
}

TEST_WITH(a_refused_job_is_reported_and_created_later, setup, teardown)
{
    static const char quota[] = "{apiVersion: v1, kind: ResourceQuota, metadata: {name: q}, spec: "
                                "{hard: {count/jobs.batch: '%d'}}}";
    char yaml[256];

    (void)snprintf(yaml, sizeof yaml, quota, 0);
    crew_rig_put(&rig, yaml);
    put_cron_job("schedule: \"0 * * * *\"");
    crew_rig_wait(&rig, HOUR);
    assert_int_equal(crew_rig_count(&rig, "jobs"), 0);
    crew_rig_assert_refused(&rig,
        "Error creating job: jobs.batch \"c-29578380\" is forbidden: exceeded quota: q, requested: "
        "count/jobs.batch=1, used: count/jobs.batch=0, limited: count/jobs.batch=0");
    (void)snprintf(yaml, sizeof yaml, quota, 1);
    crew_rig_put(&rig, yaml);
    crew_rig_wait(&rig, 60000);
    assert_int_equal(crew_rig_count(&rig, "jobs"), 1);
}

TEST_WITH(time_zones_and_daylight_saving_are_obeyed, setup, teardown)
{
    put_cron_job("schedule: \"0 8 * * *\", timeZone: Europe/Berlin");
    crew_rig_wait(&rig, 24 * HOUR);
    assert_string_equal(cron_job("status.lastScheduleTime"), "2026-03-29T06:00:00Z");
}

TEST_WITH(a_job_that_runs_forbids_the_next_one_or_is_replaced, setup, teardown)
{
    struct doc job;

    put_cron_job("schedule: \"0 * * * *\", concurrencyPolicy: Forbid");
    crew_rig_wait(&rig, HOUR);
    crew_rig_wait(&rig, HOUR);
    assert_int_equal(crew_rig_count(&rig, "jobs"), 1);
    put_cron_job("schedule: \"0 * * * *\", concurrencyPolicy: Replace");
    crew_rig_wait(&rig, HOUR);
    assert_int_equal(crew_rig_count(&rig, "jobs"), 1);
    job = crew_rig_nth(&rig, "jobs", 0);
    assert_string_equal(crew_rig_text(&rig, &job, "metadata.name"), "c-29578500");
}

TEST_WITH(a_run_past_its_starting_deadline_is_skipped, setup, teardown)
{
    put_cron_job("schedule: \"0 * * * *\", startingDeadlineSeconds: 60, suspend: true");
    crew_rig_wait(&rig, HOUR);
    assert_int_equal(crew_rig_count(&rig, "jobs"), 0);
    put_cron_job("schedule: \"0 * * * *\", startingDeadlineSeconds: 20");
    assert_int_equal(crew_rig_count(&rig, "jobs"), 0);
    crew_rig_wait(&rig, HOUR - 25000);
    assert_int_equal(crew_rig_count(&rig, "jobs"), 1);
}

TEST_WITH(only_the_newest_jobs_that_ended_are_kept, setup, teardown)
{
    put_cron_job("schedule: \"0 * * * *\", successfulJobsHistoryLimit: 2, failedJobsHistoryLimit: "
                 "0");
    for (int i = 0; i < 4; i++) {
        crew_rig_wait(&rig, HOUR);
        end_job("Complete");
    }
    assert_int_equal(crew_rig_count(&rig, "jobs"), 2);
    crew_rig_wait(&rig, HOUR);
    end_job("Failed");
    assert_int_equal(crew_rig_count(&rig, "jobs"), 2);
}

TEST_WITH(a_deleted_job_is_reported_as_missing, setup, teardown)
{
    put_cron_job("schedule: \"0 * * * *\"");
    crew_rig_wait(&rig, HOUR);
    assert_int_equal(crew_rig_count_events(&rig, "MissingJob"), 0);
    crew_rig_drop(&rig, "jobs", "c-29578380");
    crew_rig_settle(&rig);
    assert_string_equal(cron_job("status.active.0.name"), "");
    assert_int_equal(crew_rig_count_events(&rig, "MissingJob"), 1);
}
