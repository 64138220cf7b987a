/* SPDX-License-Identifier: Apache-2.0 */
#include "api/metrics/request_metrics.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/auto.h"
#include "unit/unit.h"

#define LIST                                                                                       \
    "{component=\"apiserver\",dry_run=\"\",group=\"\",resource=\"pods\",scope=\"cluster\","        \
    "subresource=\"\",verb=\"LIST\",version=\"v1\""

static struct request_metrics *request_metrics;

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    return request_metrics_create(&request_metrics) == ERR_OK ? 0 : -1;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    request_metrics_destroy(&request_metrics);
    return 0;
}

static struct request_metrics_key key_of(const char *verb, unsigned code)
{
    return (struct request_metrics_key){.group = "",
        .version = "v1",
        .resource = "pods",
        .subresource = "",
        .verb = verb,
        .scope = "cluster",
        .code = code};
}

static const char *write(struct buffer *out)
{
    assert_int_equal(request_metrics_write(request_metrics, out), ERR_OK);
    assert_int_equal(buffer_append(out, "", 1), ERR_OK);
    return (const char *)out->base;
}

TEST_WITH(requests_are_counted_by_code_and_timed_without_it, setup, teardown)
{
    AUTO(buffer_deinit) struct buffer out = {.size_max = 1 << 20};
    const struct request_metrics_key good = key_of("LIST", 200), gone = key_of("LIST", 410);
    const struct request_metrics_key other = key_of("GET", 200);
    const char *text;

    request_metrics_record(request_metrics, &good, 5000000);
    request_metrics_record(request_metrics, &good, 5000001);
    request_metrics_record(request_metrics, &gone, 61000000000);
    request_metrics_record(request_metrics, &other, 1);
    text = write(&out);
    assert_non_null(strstr(text, "apiserver_request_total{code=\"200\",component=\"apiserver\","
                                 "dry_run=\"\",group=\"\",resource=\"pods\",scope=\"cluster\","
                                 "subresource=\"\",verb=\"LIST\",version=\"v1\"} 2\n"));
    assert_non_null(
        strstr(text, "apiserver_request_duration_seconds_bucket" LIST ",le=\"0.005\"} 1\n"));
    assert_non_null(
        strstr(text, "apiserver_request_duration_seconds_bucket" LIST ",le=\"0.025\"} 2\n"));
    assert_non_null(
        strstr(text, "apiserver_request_sli_duration_seconds_bucket" LIST ",le=\"0.05\"} 2\n"));
    assert_non_null(
        strstr(text, "apiserver_request_sli_duration_seconds_bucket" LIST ",le=\"60\"} 2\n"));
    assert_non_null(
        strstr(text, "apiserver_request_sli_duration_seconds_bucket" LIST ",le=\"+Inf\"} 3\n"));
    assert_non_null(strstr(text, "apiserver_request_duration_seconds_sum" LIST "} 61.010000001\n"));
    assert_non_null(strstr(text, "apiserver_request_duration_seconds_count" LIST "} 3\n"));
    assert_null(strstr(text, "sli_duration_seconds_bucket" LIST ",le=\"0.025\""));
}

TEST_WITH(a_blocked_eviction_is_not_counted_as_a_termination, setup, teardown)
{
    AUTO(buffer_deinit) struct buffer out = {.size_max = 1 << 20};
    struct request_metrics_key eviction = key_of("POST", 429);
    const struct request_metrics_key crowd = key_of("LIST", 429);
    const char *text;

    eviction.subresource = "eviction";
    request_metrics_record(request_metrics, &eviction, 1);
    request_metrics_record(request_metrics, &crowd, 1);
    text = strstr(write(&out), "# TYPE apiserver_request_terminations_total counter\n");
    assert_non_null(text);
    text = strchr(text, '\n') + 1;
    assert_ptr_equal(strstr(text, "apiserver_request_terminations_total{code=\"429\""), text);
    assert_non_null(strstr(text, "verb=\"LIST\",version=\"v1\"} 1\n# HELP"));
    assert_true(strstr(text, "eviction") > strstr(text, "# HELP"));
}

/* The value in the line that begins with `name`, whose labels have no blanks. */
static unsigned long long number_behind(const char *text, const char *name)
{
    const char *line = strstr(text, name);

    assert_non_null(line);
    return strtoull(strchr(line, ' '), NULL, 10);
}

TEST_WITH(series_beyond_the_limit_are_counted_as_overflow, setup, teardown)
{
    AUTO(buffer_deinit) struct buffer out = {.size_max = 64 << 20};
    struct request_metrics_key key = key_of("LIST", 0);
    unsigned long long lost, kept;
    const char *text;

    for (unsigned i = 0; i < REQUEST_METRICS_SERIES_MAX + 10; i++) {
        key.code = i;
        request_metrics_record(request_metrics, &key, 1);
    }
    text = write(&out);
    lost = number_behind(text, "\nreckon_api_requests_without_series_total");
    kept = number_behind(text, "\napiserver_request_duration_seconds_count");
    assert_true(lost >= 10);
    assert_int_equal(lost + kept, REQUEST_METRICS_SERIES_MAX + 10);
}

TEST_WITH(certificates_are_counted_by_remaining_lifetime, setup, teardown)
{
    AUTO(buffer_deinit) struct buffer out = {.size_max = 1 << 20};
    const char *text;

    request_metrics_note_certificate(request_metrics, 3600000);
    request_metrics_note_certificate(request_metrics, UINT64_C(40000000) * 1000);
    text = write(&out);
    assert_non_null(
        strstr(text, "apiserver_client_certificate_expiration_seconds_bucket{le=\"1800\"} 0\n"
                     "apiserver_client_certificate_expiration_seconds_bucket{le=\"3600\"} 1\n"));
    assert_non_null(strstr(text, "apiserver_client_certificate_expiration_seconds_sum 40003600\n"
                                 "apiserver_client_certificate_expiration_seconds_count 2\n"));
}

TEST_WITH(the_labels_outlive_a_custom_resource_definition, setup, teardown)
{
    AUTO(buffer_deinit) struct buffer out = {.size_max = 1 << 20};
    struct request_metrics_key key = key_of("LIST", 200);
    char plural[] = "widgets";

    key.resource = plural;
    request_metrics_record(request_metrics, &key, 1);
    memset(plural, 'x', strlen(plural));
    assert_non_null(strstr(write(&out), "resource=\"widgets\""));
}

static bool is_kept(const void *data, const struct request_metrics_key *key)
{
    (void)data;
    return strcmp(key->group, "kept") == 0;
}

static void record_custom(const char *group, unsigned first, unsigned count)
{
    struct request_metrics_key key = key_of("GET", 200);
    char name[16];

    key.is_custom = true;
    key.group = group;
    key.resource = name;
    for (unsigned i = first; i < first + count; i++) {
        snprintf(name, sizeof name, "r%u", i);
        request_metrics_record(request_metrics, &key, 1);
    }
}

TEST_WITH(the_series_of_deleted_resources_make_room_for_others, setup, teardown)
{
    AUTO(buffer_deinit) struct buffer out = {.size_max = 4 << 20};
    const char *text;

    for (unsigned round = 0; round < 4; round++) {
        record_custom("deleted", round * 3000, 3000);
        record_custom("kept", 0, 100);
        request_metrics_prune(request_metrics, is_kept, NULL);
    }
    text = write(&out);
    assert_null(strstr(text, "deleted"));
    assert_null(strstr(text, "} 1\n")); /* No series was split in two. */
    assert_non_null(strstr(text, "} 4\n"));
    assert_non_null(strstr(text, "\nreckon_api_requests_without_series_total 0\n"));
}
