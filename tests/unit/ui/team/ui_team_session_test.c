/* SPDX-License-Identifier: Apache-2.0 */
#include <stdlib.h>

#include "base/env_ops.h"
#include "security/user_tokens.h"
#include "support/api_rig.h"
#include "support/case_text.h"
#include "ui/team/ui_team_impl.h"
#include "unit/unit.h"

enum { HOUR_MS = 3600000 };

static struct api_rig rig;
static struct ui_team team;
static struct user_tokens *users;
static struct team_tokens *renewal; /* The pending request to the provider. */

/* The test stands in for the worker that would call the provider. */
static void hold_job(struct env_worker *worker, struct env_job *job)
{
    (void)worker;
    renewal = LIST_ITEM(job, struct team_tokens, job);
}

static int setup(void **cmocka_state)
{
    static const struct env_ops ops = {.worker_submit = hold_job};
    static struct env_handle worker = {.ops = &ops};

    (void)cmocka_state;
    api_rig_init_simulated(&rig);
    assert_int_equal(
        user_tokens_parse(bytes_of_string("ann,ann,1,system:masters\nbob,bob,2"), &users, NULL),
        ERR_OK);
    front_set_user_tokens(rig.front, users);
    team = (struct ui_team){.options.env = rig.world.env,
        .api_address = front_address(rig.front),
        .renewals = (struct env_worker *)&worker};
    list_init(&team.sessions);
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    while (!list_is_empty(&team.sessions)) {
        team_session_end(LIST_ITEM(team.sessions.next, struct team_session, link));
    }
    team_tokens_destroy(&renewal);
    api_rig_deinit(&rig);
    user_tokens_destroy(&users);
    return 0;
}

static void fill(struct team_tokens *tokens, const char *user, const char *refresh_token)
{
    tokens->team = &team;
    tokens->subject = tokens->id_token = bytes_of_string(user);
    tokens->refresh_token = bytes_of_string(refresh_token);
    tokens->expiry_ms = env_wall_ms(rig.world.env) + HOUR_MS;
}

static struct team_session *sign_in(const char *user, const char *refresh_token)
{
    struct team_tokens *tokens = calloc(1, sizeof *tokens);

    fill(tokens, user, refresh_token);
    return team_session_create(&team, &tokens);
}

static bool exists(const char *id)
{
    return team_session_get(&team, bytes_of_string(id)) != NULL;
}

/* Make the renewal due, and let the cluster check the token. */
static void start_renewal(struct team_session *session)
{
    session->renew_ms = 0;
    team_sessions_maintain(&team);
    api_rig_run_for(&rig, 5000);
}

static void finish_renewal(enum err result, const char *user, const char *refresh_token)
{
    assert_non_null(renewal);
    fill(renewal, user, refresh_token);
    renewal->error.code = result;
    renewal->job.on_done(&renewal->job);
    renewal = NULL;
}

TEST_WITH(the_oldest_session_ends_at_the_limit_of_a_user_or_the_team, setup, teardown)
{
    const char *bob = PRINTED("%s", sign_in("bob", "")->id),
               *ann = PRINTED("%s", sign_in("ann", "")->id);

    for (int i = 0; i < 16; i++) {
        assert_true(exists(ann));
        sign_in("ann", "");
    }
    assert_false(exists(ann));
    assert_false(exists(PRINTED("%.63s", bob)));
    for (int i = 16; i < UI_TEAM_SESSIONS_MAX; i++) {
        assert_true(exists(bob));
        sign_in(PRINTED("%d", i), "");
    }
    assert_false(exists(bob));
    team_session_end(team_session_get(&team, bytes_of_string(bob)));
}

TEST_WITH(a_session_ends_when_it_expires_or_the_cluster_refuses_its_token, setup, teardown)
{
    sign_in("ann", "")->tokens->expiry_ms -= HOUR_MS;
    sign_in("ann", "")->created_ms -= UI_TEAM_SESSION_MS;
    start_renewal(sign_in("unknown", "r"));
    assert_true(list_is_empty(&team.sessions));
    assert_null(renewal);
}

TEST_WITH(only_active_sessions_with_a_refresh_token_are_renewed_when_due, setup, teardown)
{
    struct team_session *idle = sign_in("ann", "r"), *active = sign_in("bob", "r");

    idle->used_ms -= HOUR_MS;
    start_renewal(idle);
    start_renewal(sign_in("ann", ""));
    assert_null(renewal);
    start_renewal(active);
    assert_non_null(renewal);
    active->renew_ms = 0;
    team_sessions_maintain(&team);
    assert_null(active->check);
    team_session_end(active);
    assert_null(renewal->owner);
    finish_renewal(ERR_OK, "bob", "");
}

TEST_WITH(only_a_successful_renewal_for_the_same_user_replaces_the_tokens, setup, teardown)
{
    static const struct {
        enum err result;
        const char *user, *given, *kept;
    } rows[] = {{ERR_IO, "ann", "new", "old"}, {ERR_OK, "bob", "new", "old"},
        {ERR_OK, "ann", "", "old"}, {ERR_OK, "ann", "new", "new"}};
    struct team_session *session = sign_in("ann", "old");

    FOR_ROWS (rows) {
        start_renewal(session);
        finish_renewal(rows[row].result, rows[row].user, rows[row].given);
        ASSERT_ROW(text_is(session->tokens->refresh_token, rows[row].kept));
    }
}
