/* SPDX-License-Identifier: Apache-2.0 */
#include "state/quota/quota_ledger.h"

#include "base/auto.h"
#include "state/object_peek.h"
#include "state/quota/quota_charge.h"
#include "support/alloc_fault.h"
#include "support/case_text.h"
#include "support/dice.h"
#include "support/packed.h"
#include "unit/unit.h"

enum { LOG_MAX = 4096, BODY_MAX = 1024 };

static const uint8_t uid[OBJECT_UID_SIZE] = {1};

/* A leader whose log the test applies by hand. */
static struct {
    struct state *state;
    struct quota_ledger ledger;
    struct buffer log[LOG_MAX];
    uint64_t term, last, applied, now_ms;
    struct buffer payloads[3];
    unsigned payloads_used;
} rig;

static struct operation operation_of(enum operation_kind kind, const char *name, const char *text)
{
    return (struct operation){.kind = kind,
        .key = object_key_of("", "resourcequotas", "default", name),
        .uid = uid,
        .payload = packed(&rig.payloads[rig.payloads_used++ % 3], text)};
}

static const struct object *quota_of(const char *name)
{
    const struct object_key key = object_key_of("", "resourcequotas", "default", name);

    return state_get(rig.state, &key);
}

static uint64_t revision_of(const char *name)
{
    return object_revision(quota_of(name));
}

static int64_t pods_in(const char *name, const char *first, const char *second)
{
    struct quantity amount;

    assert_true(quota_charge_find(
        object_peek_value(quota_of(name), first, second), bytes_of_string("pods"), &amount));
    return quantity_units(&amount);
}

static struct operation charge(const char *name, uint64_t revision, int pods)
{
    struct operation operation = operation_of(
        OPERATION_DELTA, name, PRINTED("{'status':[2,{'used':[2,{'pods':[4,'%d']}]}]}", pods));

    operation.is_expecting = revision != 0;
    operation.expected_revision = revision;
    return operation;
}

static struct operation put(const char *name, int hard, int used)
{
    return operation_of(OPERATION_PUT, name,
        PRINTED("{'spec':{'hard':{'pods':'%d'}},'status':{'used':{'pods':'%d'}}}", hard, used));
}

/* An operation that fails, and with it its command. */
static struct operation missing(void)
{
    return (struct operation){
        .kind = OPERATION_DELETE, .key = object_key_of("", "pods", "default", "missing")};
}

static struct buffer *append_unseen(const struct operation *operations, uint32_t count)
{
    struct buffer *body = &rig.log[++rig.last];

    buffer_init(body, BODY_MAX);
    assert_int_equal(command_encode(operations, count, body), ERR_OK);
    return body;
}

static enum err admit(const struct buffer *body, struct buffer *out_body)
{
    return quota_ledger_admit(&rig.ledger, rig.state,
        &(struct quota_ledger_command){.term = rig.term,
            .index = rig.last,
            .applied = rig.applied,
            .now_ms = rig.now_ms,
            .body = buffer_bytes(body)},
        out_body);
}

static void append_all(const struct operation *operations, uint32_t count)
{
    struct buffer *body = append_unseen(operations, count);
    struct buffer replacement = {.size_max = BODY_MAX};

    assert_int_equal(admit(body, &replacement), ERR_OK);
    if (replacement.size > 0) {
        assert_true(quota_charge_is_same_command(buffer_bytes(body), buffer_bytes(&replacement)));
        buffer_deinit(body);
        *body = replacement;
    }
}

static void append(struct operation operation)
{
    append_all(&operation, 1);
}

static enum err apply_next(void)
{
    AUTO(change_list_deinit) struct change_list changes = {0};
    struct state_entry entry = {.index = ++rig.applied,
        .first_revision = state_stat(rig.state).revision + 1,
        .body = buffer_bytes(&rig.log[rig.applied])};
    uint32_t failed;

    assert_int_equal(command_operation_count(entry.body, &entry.operations), ERR_OK);
    return state_apply(rig.state, &entry, &changes, &failed);
}

/* Apply the rest of the log. `expected` has "+" for each entry that succeeds, else "-". */
static void assert_outcomes(const char *expected)
{
    char outcomes[16] = "";

    for (size_t i = 0; rig.applied < rig.last; i++) {
        outcomes[i] = apply_next() == ERR_OK ? '+' : '-';
    }
    assert_string_equal(outcomes, expected);
}

static int setup(void **cmocka_state)
{
    (void)cmocka_state;
    memset(&rig, 0, sizeof rig);
    rig.state = state_create();
    rig.term = 1;
    for (int i = 0; i < 3; i++) {
        buffer_init(&rig.payloads[i], BODY_MAX);
    }
    append(missing()); /* Takes the revision that no quota has. */
    append(put("q", 3, 0));
    assert_outcomes("-+");
    return 0;
}

static int teardown(void **cmocka_state)
{
    (void)cmocka_state;
    for (uint64_t i = 1; i <= rig.last; i++) {
        buffer_deinit(&rig.log[i]);
    }
    for (int i = 0; i < 3; i++) {
        buffer_deinit(&rig.payloads[i]);
    }
    quota_ledger_deinit(&rig.ledger);
    state_destroy(&rig.state);
    return 0;
}

TEST_WITH(concurrent_charges_succeed_until_the_quota_is_full, setup, teardown)
{
    for (int i = 0; i < 5; i++) {
        append(charge("q", revision_of("q"), 1));
    }
    assert_outcomes("+++--");
    assert_int_equal(pods_in("q", "status", "used"), 3);
}

TEST_WITH(a_charge_may_be_older_than_applied_charges, setup, teardown)
{
    uint64_t seen = revision_of("q");

    for (int i = 0; i < 4; i++) {
        append(charge("q", seen, 1));
        assert_outcomes(i < 3 ? "+" : "-");
    }
}

TEST_WITH(a_release_makes_room_only_once_it_is_applied, setup, teardown)
{
    append(charge("q", revision_of("q"), 3));
    assert_outcomes("+");
    append_all((struct operation[]){charge("q", revision_of("q"), -1), missing()}, 2);
    append(charge("q", revision_of("q"), 1));
    append(charge("q", revision_of("q"), -1));
    assert_outcomes("--+");
}

TEST_WITH(a_failed_command_gives_its_room_back, setup, teardown)
{
    uint64_t seen = revision_of("q");

    append_all((struct operation[]){charge("q", seen, 3), missing()}, 2);
    assert_outcomes("-");
    append(charge("q", seen, 1));
    append(charge("q", seen, 2));
    assert_outcomes("++");
}

TEST_WITH(a_command_that_one_quota_refuses_holds_no_room_in_another, setup, teardown)
{
    append(put("wide", 4, 0));
    assert_outcomes("+");
    append(charge("q", revision_of("q"), 3));
    append_all((struct operation[]){charge("wide", revision_of("wide"), 4),
                   charge("q", revision_of("q"), 1)},
        2);
    append(charge("wide", revision_of("wide"), 2));
    append(charge("wide", revision_of("wide"), 2));
    assert_outcomes("+-++");
}

/* Admission lets some writes exceed a quota, such as a change of a pod's status. */
TEST_WITH(a_charge_that_saw_the_current_quota_is_not_limited_again, setup, teardown)
{
    append(charge("q", revision_of("q"), 9));
    assert_outcomes("+");
}

TEST_WITH(another_write_fails_the_charges_that_did_not_see_it, setup, teardown)
{
    uint64_t seen = revision_of("q");

    append(charge("q", seen, 1));
    append(put("q", 9, 0));
    append(charge("q", seen, 1));
    assert_outcomes("++-");
    append(charge("q", seen, -1));
    append(charge("q", revision_of("q"), 1));
    append(charge("q", revision_of("q"), 1));
    assert_outcomes("-++");
}

static struct operation edit_at(uint64_t revision)
{
    struct operation operation = put("q", 100, 0);

    operation.is_expecting = true;
    operation.expected_revision = revision;
    return operation;
}

static void assert_charge_after(uint64_t ms, const char *outcome)
{
    rig.now_ms += ms;
    append(charge("q", revision_of("q"), 0));
    assert_outcomes(outcome);
}

static void lose_to_a_charge(void)
{
    append(charge("q", revision_of("q"), 0));
    append(edit_at(revision_of("q")));
    assert_outcomes("+-");
}

TEST_WITH(charges_give_way_to_a_write_that_lost_to_them, setup, teardown)
{
    static const uint64_t holds_ms[] = {250, 1000, 4000, 4000};

    rig.now_ms = 1;
    FOR_ROWS (holds_ms) {
        lose_to_a_charge();
        assert_charge_after(holds_ms[row] - 1, "-");
        assert_charge_after(1, "+");
    }
    rig.now_ms += 30000;
    lose_to_a_charge();
    assert_charge_after(250, "+");
    lose_to_a_charge();
    append(edit_at(revision_of("q")));
    assert_outcomes("+");
    assert_charge_after(0, "+");
}

TEST_WITH(a_command_that_lost_one_quota_holds_all_that_it_writes, setup, teardown)
{
    struct operation other;

    append(put("other", 3, 0));
    assert_outcomes("+");
    rig.now_ms = 1;
    append(charge("other", revision_of("other"), 1));
    other = put("other", 9, 0);
    other.is_expecting = true;
    other.expected_revision = revision_of("other");
    append_all((struct operation[]){edit_at(revision_of("q")), other}, 2);
    assert_outcomes("+-");
    assert_charge_after(249, "-");
}

TEST_WITH(a_write_that_lost_to_another_write_holds_nothing_back, setup, teardown)
{
    uint64_t seen = revision_of("q");

    rig.now_ms = 1;
    append(edit_at(seen));
    assert_outcomes("+");
    assert_charge_after(0, "+");
    append(edit_at(seen));
    assert_outcomes("-");
    assert_charge_after(0, "+");
}

TEST_WITH(a_new_leader_keeps_preconditions_until_its_log_is_applied, setup, teardown)
{
    uint64_t seen = revision_of("q");

    append(charge("q", seen, 1));
    assert_outcomes("+");
    (void)append_unseen((struct operation[]){charge("q", 0, 2)}, 1);
    rig.term++;
    append(charge("q", revision_of("q"), -1));
    append(charge("q", revision_of("q"), 1));
    assert_outcomes("+--");
}

TEST_WITH(a_charge_that_a_former_leader_changed_fails, setup, teardown)
{
    append(charge("q", 0, 1));
    assert_outcomes("-");
}

TEST_WITH(an_unread_or_unchangeable_command_counts_as_another_write, setup, teardown)
{
    (void)append_unseen((struct operation[]){put("q", 0, 0)}, 1);
    quota_ledger_skip(&rig.ledger, rig.term, rig.last);
    append(charge("q", revision_of("q"), 1));
    append(charge("q", revision_of("q"), 1));
    assert_outcomes("+--");
    append(put("q", 3, 0));
    assert_outcomes("+");
    assert_int_equal(
        admit(append_unseen((struct operation[]){charge("q", revision_of("q"), 1)}, 1), NULL),
        ERR_OK);
    append(charge("q", revision_of("q"), 1));
    assert_outcomes("+-");
}

TEST_WITH(a_resource_that_the_quota_lacks_has_no_room, setup, teardown)
{
    append(operation_of(OPERATION_PUT, "q", "{'spec':{},'status':{'used':{'pods':'0'}}}"));
    assert_outcomes("+");
    append(charge("q", revision_of("q"), 1));
    append(charge("q", revision_of("q"), 1));
    assert_outcomes("+-");
}

TEST_WITH(concurrent_releases_succeed_on_an_exceeded_quota, setup, teardown)
{
    append(put("q", 3, 9));
    assert_outcomes("+");
    append(charge("q", revision_of("q"), -1));
    append(charge("q", revision_of("q"), -1));
    assert_outcomes("++");
}

TEST_WITH(a_resource_with_an_unreadable_usage_has_no_room, setup, teardown)
{
    append(operation_of(OPERATION_PUT, "q",
        "{'spec':{'hard':{'cpu':'9','pods':'9'}},'status':{'used':{'cpu':'0','pods':'many'}}}"));
    assert_outcomes("+");
    for (int i = 0; i < 2; i++) {
        struct operation both = charge("q", revision_of("q"), 1);

        both.payload = operation_of(
            OPERATION_DELTA, "q", "{'status':[2,{'used':[2,{'cpu':[4,'1'],'pods':[4,'1']}]}]}")
                           .payload;
        append(both);
    }
    assert_outcomes("+-");
}

TEST_WITH(running_out_of_memory_refuses_the_command, setup, teardown)
{
    const struct buffer *body;
    bool is_failed = true;
    long failures = 0;

    append(put("other", 3, 0));
    assert_outcomes("+");
    append(charge("q", revision_of("q"), 0));
    body = append_unseen((struct operation[]){charge("other", revision_of("other"), 0),
                             charge("q", revision_of("q"), 0)},
        2);
    for (; is_failed; failures++) {
        AUTO(buffer_deinit) struct buffer replacement = {.size_max = BODY_MAX};
        enum err err;

        alloc_fault_after(failures);
        err = admit(body, &replacement);
        is_failed = alloc_fault_end();
        assert_int_equal(err, is_failed ? ERR_NO_MEMORY : ERR_OK);
    }
    assert_true(failures > 2);
}

/* The test's record of one entry, and of the quota as a writer saw it. */
struct intent {
    int pods, hard; /* `hard` is -1 for a charge. */
};

struct sight {
    uint64_t revision;
    int used, hard;
};

static void append_random(struct dice *dice, const struct sight *seen, struct intent *intents)
{
    struct intent intent = {.pods = (int)dice_below(dice, 6) - 2, .hard = -1};
    struct operation operations[2] = {charge("q", seen->revision, intent.pods), missing()};

    if (dice_below(dice, 30) == 0) {
        intent = (struct intent){.hard = 5 + (int)dice_below(dice, 40)};
        operations[0] = put("q", intent.hard, 0);
    } else if (intent.pods > 0 && seen->used + intent.pods > seen->hard) {
        return; /* Admission refuses it. */
    }
    append_all(operations, dice_below(dice, 8) == 0 ? 2 : 1);
    intents[rig.last] = intent;
}

TEST_WITH(no_order_of_writers_and_leaders_exceeds_a_quota, setup, teardown)
{
    static struct intent intents[LOG_MAX];
    struct dice dice = dice_start(__func__, 1);
    struct sight now = {.revision = revision_of("q"), .hard = 3}, seen = now;
    unsigned overlapping = 0;

    while (rig.last + 1 < LOG_MAX) {
        uint64_t step = dice_below(&dice, 100);

        if (step < 40) {
            append_random(&dice, &seen, intents);
        } else if (step < 60) {
            seen = now;
        } else if (step == 60) {
            rig.term++;
        } else if (rig.applied < rig.last && apply_next() == ERR_OK) {
            const struct intent *intent = &intents[rig.applied];

            now.used = intent->hard < 0 ? now.used + intent->pods : 0;
            now.hard = intent->hard < 0 ? now.hard : intent->hard;
            overlapping += intent->hard < 0 && seen.revision < now.revision;
            now.revision = revision_of("q");
            assert_true(now.used <= now.hard);
            assert_int_equal(pods_in("q", "status", "used"), now.used);
        }
    }
    assert_true(overlapping > 0);
}
