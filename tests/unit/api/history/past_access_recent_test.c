/* SPDX-License-Identifier: Apache-2.0 */
/* How far back users without the role reckon:past can read. */
#include "unit/api/access_rig.h"

#define READ RULE("get, list, watch, update", "configmaps")
#define BOT AS("system:serviceaccount:shop:bot")
#define NODE AS("system:node:m") IN("system:nodes")

enum { FIVE_MINUTES_MS = 310000 };

static unsigned long long then;

/* The ConfigMap has a password at the revision `then`, and loses it in the next. */
static void remove_password(void)
{
    rollback_rig_create("configmaps/settings", "data: {password: canary}");
    api_rig_keep_past(&rollback_rig.api, 0);
    then = state_stat(rollback_rig.api.state).revision;
    rollback_rig_delete("configmaps/settings");
}

static void wait_five_minutes(void)
{
    api_rig_run_for(&rollback_rig.api, FIVE_MINUTES_MS);
}

static void restart(void)
{
    api_rig_restart(&rollback_rig.api, NULL);
    set_token_file("ann-token,ann,u1,staff\n");
}

static void expect_watch(const char *user, const char *path, bool is_resumed)
{
    get(user, FORMAT("%swatch=true&timeoutSeconds=1&resourceVersion=%llu", path, then), 200);
    assert_says("\"code\":410", !is_resumed);
}

static void expect_password(const char *user, bool is_shown)
{
    get(user, FORMAT(SHOP "/configmaps?resourceVersionMatch=Exact&resourceVersion=%llu", then),
        is_shown ? 200 : 410);
    assert_says("canary", is_shown);
    expect_watch(user, SHOP "/configmaps?", is_shown);
    assert_says("canary", is_shown);
}

static void bind_group(const char *group)
{
    rollback_rig_create("roles/group", "rules: [" READ "]");
    rollback_rig_create("rolebindings/group",
        FORMAT("roleRef: {kind: Role, name: group}, subjects: [{kind: Group, name: '%s'}]", group));
}

ACCESS_TEST(a_newcomer_reads_back_five_minutes)
{
    remove_password();
    (void)grant_in_shop(READ);
    expect_password(ANN, true);
    wait_five_minutes();
    expect_password(ANN, false); /* The watch cache has the change. */
    restart();
    expect_password(ANN, false); /* The log has it. */
    (void)grant_everywhere(PATH_RULE("/at/*"));
    expect_password(ANN, true);
}

/* Whoever may act as an account could otherwise use its past. */
ACCESS_TEST(an_old_permission_reaches_no_further)
{
    rollback_rig_create("serviceaccounts/bot", "");
    bind_group("system:serviceaccounts:shop");
    (void)grant_everywhere(READ);
    remove_password();
    expect_password(BOT, true);
    wait_five_minutes();
    expect_password(BOT, false);
    expect_password(ANN, false);
    restart();
    expect_password(BOT, false);
    expect_password(ANN, false);
}

ACCESS_TEST(a_watch_that_has_missed_nothing_resumes)
{
    remove_password();
    (void)grant_in_shop(RULE("watch", "configmaps, secrets"));
    for (int i = 0; i < 2; i++) {
        (i == 0 ? wait_five_minutes : restart)();
        rollback_rig_create(FORMAT("secrets/new%d", i), "");
        expect_watch(ANN, FORMAT(SHOP "/secrets?fieldSelector=metadata.name=new%d&", i), true);
        assert_says("ADDED", true);
        expect_watch(ANN, SHOP "/configmaps?fieldSelector=metadata.name=other&", true);
        expect_watch(ANN, SHOP "/configmaps?labelSelector=guess&", false);
    }
}

ACCESS_TEST(a_watch_is_checked_again_where_the_log_ends_and_the_cache_begins)
{
    (void)grant_in_shop(RULE("get", "pods"));
    then = state_stat(rollback_rig.api.state).revision;
    rollback_rig_create("secrets/a", "");
    restart();
    rollback_rig_create("configmaps/settings", "data: {password: canary}");
    rollback_rig_delete("configmaps/settings");
    (void)grant_in_shop(READ);
    wait_five_minutes();
    expect_watch(ANN, SHOP "/configmaps?", false);
    assert_says("canary", false);
}

ACCESS_TEST(a_node_resumes_only_if_it_has_missed_nothing)
{
    const char *own = "/api/v1/pods?fieldSelector=spec.nodeName=m&";

    rollback_rig_create("nodes/m", "");
    then = state_stat(rollback_rig.api.state).revision;
    rollback_rig_create("configmaps/used", "");
    rollback_rig_create("pods/p", "spec: {nodeName: m, automountServiceAccountToken: false, "
                                  "containers: [{name: c, image: i}], volumes: [{name: v, "
                                  "configMap: {name: used}}]}");
    restart();
    expect_watch(NODE, own, false);
    expect_watch(NODE, SHOP "/configmaps?fieldSelector=metadata.name=used&", false);
    expect_watch(NODE, "/api/v1/nodes?fieldSelector=metadata.name=m&", true);
}

ACCESS_TEST(what_a_server_applies_late_is_not_recent)
{
    struct api_rig *api = &rollback_rig.api;
    const struct operation deletion = {
        .kind = OPERATION_DELETE, .key = object_key_of("", "configmaps", "shop", "settings")};
    AUTO(buffer_deinit) struct buffer body = {.size_max = 1024};
    struct state_entry entry = {.operations = 1};
    uint32_t failed;

    rollback_rig_create("configmaps/settings", "data: {password: canary}");
    api_rig_keep_past(api, 0);
    then = state_stat(api->state).revision;
    assert_int_equal(command_encode(&deletion, 1, &body), ERR_OK);
    entry.index = ++api->index;
    entry.first_revision = then + 1;
    entry.body = buffer_bytes(&body);
    assert_int_equal(state_apply(api->state, &entry, &api->changes, &failed), ERR_OK);
    api->changes.items[0].time_ms = env_wall_ms(api->world.env) - FIVE_MINUTES_MS;
    api_rig_publish(api);
    (void)grant_in_shop(READ);
    get(ANN, FORMAT(SHOP "/configmaps?resourceVersionMatch=Exact&resourceVersion=%llu", then), 410);
}

static void expect_rollback_and_fork(const char *user, unsigned code)
{
    rollback_rig.user = user;
    rollback_rig_ask("\"dryRun\":true,\"objects\":[{\"resource\":\"configmaps\",\"namespace\":"
                     "\"shop\",\"name\":\"settings\"}]",
        code);
    assert_says("reckon:past", code == 403);
    get(FORMAT("Impersonate-User: %s\r\n", user), FORMAT("/record/fork?at=%llu", then), code);
}

ACCESS_TEST(rollbacks_and_forks_reach_back_five_minutes)
{
    (void)grant_everywhere(RULE("get, create", "configmaps") "," PATH_RULE("/record/*"));
    remove_password();
    expect_rollback_and_fork("ann", 200);
    wait_five_minutes();
    expect_rollback_and_fork("ann", 403);
    (void)grant_everywhere(PATH_RULE("/at/*"));
    expect_rollback_and_fork("ann", 200);
}
