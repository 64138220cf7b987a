/* SPDX-License-Identifier: Apache-2.0 */
#include "api/watch/exchange_renewals.h"

#include "api/front_impl.h"
#include "base/doc_json.h"
#include "support/case_text.h"
#include "support/kubelet_rig.h"
#include "unit/unit.h"

#define LEASES "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
#define MERGE "Content-Type: application/merge-patch+json\r\n"
#define TIME "2026-01-01T00:00:%02d.000000Z"

static struct kubelet_rig rig;
static struct exchange *watch;
static struct buffer received;
static size_t read_size, backlog;

static void on_unexpected(void *data)
{
    (void)data;
    fail();
}

static void on_streamed(void *data, struct bytes chunk)
{
    (void)data;
    assert_true(chunk.size == 0 || buffer_append(&received, chunk.base, chunk.size) == ERR_OK);
}

static size_t queued(void *data)
{
    (void)data;
    return backlog;
}

static void start_watch(const char *query)
{
    static const struct exchange_sink sink = {.on_replied = on_unexpected,
        .on_streamed = on_streamed,
        .on_ended = on_unexpected,
        .queued = queued,
        .on_wanted = on_unexpected};
    static const struct bytes masters = {(const uint8_t *)"system:masters", 14};

    watch = exchange_create(&rig.api.front->shared, &sink, NULL);
    exchange_head(watch)->method = bytes_of_string("GET");
    exchange_head(watch)->target = bytes_of_string(PRINTED(LEASES "?watch=1&resourceVersion=%llu%s",
        (unsigned long long)state_stat(rig.api.state).revision, query));
    *exchange_actor(watch) = (struct core_actor){
        .user = bytes_of_string("system:admin"), .groups = &masters, .groups_count = 1};
    exchange_start(watch);
}

/* The object of the next event within three seconds; NULL if there is none. */
static const struct doc *next_event(void)
{
    static struct doc event;
    struct bytes rest, line;

    api_rig_run_for(&rig.api, 3000);
    if (read_size == received.size) {
        return NULL;
    }
    rest = bytes_of(received.base + read_size, received.size - read_size);
    assert_true(text_next(&rest, '\n', &line));
    read_size += line.size + 1;
    assert_int_equal(doc_json_decode(line, yaml_doc_arena(), &event, NULL), ERR_OK);
    assert_string_equal(case_field(&event, "type"), "MODIFIED");
    return tree_at(&event, "object");
}

static void renew(const char *name, int second)
{
    kubelet_rig_ask(&rig, 200, "PATCH", PRINTED(LEASES "/%s", name), MERGE,
        PRINTED("{spec: {renewTime: '" TIME "'}}", second));
}

static int set_up(void **cmocka_state)
{
    (void)cmocka_state;
    api_rig_init_simulated(&rig.api);
    api_rig_make_namespace(&rig.api, "kube-node-lease");
    for (const char *name = "ab"; *name != '\0'; name++) {
        kubelet_rig_ask(&rig, 201, "POST", LEASES, "",
            PRINTED("{metadata: {name: %c, labels: {node: %c}}, spec: {renewTime: '" TIME "'}}",
                *name, *name, 0));
    }
    buffer_init(&received, 1 << 20);
    read_size = backlog = 0;
    return 0;
}

static int tear_down(void **cmocka_state)
{
    (void)cmocka_state;
    exchange_destroy(&watch);
    buffer_deinit(&received);
    api_rig_deinit(&rig.api);
    return 0;
}

TEST_WITH(a_watch_gets_each_renewal_once_and_at_its_own_revision, set_up, tear_down)
{
    const struct doc *lease;
    unsigned writes;

    start_watch("");
    api_rig_make_namespace(&rig.api, "later");
    writes = rig.api.writes;
    assert_null(next_event());
    for (int second = 1; second <= 2; second++) {
        renew("a", second);
        lease = next_event();
        assert_string_equal(case_field(lease, "spec.renewTime"), PRINTED(TIME, second));
        assert_string_equal(case_field(lease, "metadata.resourceVersion"),
            PRINTED("%llu", (unsigned long long)state_stat(rig.api.state).revision));
        assert_null(next_event());
    }
    assert_int_equal(rig.api.writes, writes);
}

TEST_WITH(renewals_obey_selectors_and_wait_for_a_slow_client, set_up, tear_down)
{
    start_watch("&labelSelector=node%3Db");
    backlog = EXCHANGE_QUEUE_MAX;
    renew("a", 1);
    renew("b", 1);
    renew("b", 2);
    assert_null(next_event());
    backlog = 0;
    assert_string_equal(case_field(next_event(), "spec.renewTime"), PRINTED(TIME, 2));
    assert_null(next_event());
}

TEST_WITH(no_renewal_follows_a_later_change, set_up, tear_down)
{
    start_watch("");
    renew("a", 1);
    kubelet_rig_ask(&rig, 200, "PATCH", LEASES "/a", MERGE, "{spec: {holderIdentity: h}}");
    assert_string_equal(case_field(next_event(), "spec.holderIdentity"), "h");
    assert_null(next_event());
}

TEST_WITH(the_version_of_a_renewal_is_a_precondition_until_the_lease_changes, set_up, tear_down)
{
    const unsigned long long revision = state_stat(rig.api.state).revision;
    const char *patch =
        PRINTED("{metadata: {resourceVersion: '%llu'}, spec: {holderIdentity: h}}", revision);

    kubelet_rig_ask(&rig, 409, "PATCH", LEASES "/a", MERGE,
        PRINTED("{metadata: {resourceVersion: '%llu'}}", revision + 1));
    kubelet_rig_ask(&rig, 200, "PATCH", LEASES "/a", MERGE, patch);
    kubelet_rig_ask(&rig, 409, "PATCH", LEASES "/a", MERGE, patch);
    kubelet_rig_ask(&rig, 409, "DELETE", LEASES "/a", "",
        PRINTED("{preconditions: {resourceVersion: '%llu'}}", revision));
    kubelet_rig_ask(&rig, 200, "DELETE", LEASES "/b", "",
        PRINTED("{preconditions: {resourceVersion: '%llu'}}", revision + 1));
}

TEST_WITH(reads_of_any_version_show_the_latest_renewal, set_up, tear_down)
{
    renew("a", 1);
    assert_string_equal(
        case_field(kubelet_rig_ask(&rig, 200, "GET", LEASES "?resourceVersion=0", "", ""),
            "items.0.spec.renewTime"),
        PRINTED(TIME, 1));
    assert_string_equal(
        case_field(kubelet_rig_ask(&rig, 200, "GET", LEASES "/a?resourceVersion=0", "", ""),
            "spec.renewTime"),
        PRINTED(TIME, 1));
}
