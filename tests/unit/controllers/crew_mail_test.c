/* SPDX-License-Identifier: Apache-2.0 */
#include "base/auto.h"
#include "base/text.h"
#include "support/crew_rig.h"
#include "unit/unit.h"

/* Counts the ConfigMap notifications that the test controller receives. */
static struct told {
    unsigned changes, looks, heard;
    uint64_t silent_ms;
    char last; /* The first character of the latest ConfigMap's name. */
} told;

static void note_change(const struct change *change, const struct schema_kind *kind,
    const struct view *view, struct reactor_touch *touch)
{
    struct object_key key;

    if (!text_is(bytes_of_string(kind->plural), "configmaps")) {
        return;
    }
    assert_int_equal(object_key_decode(change_key(change), &key), ERR_OK);
    assert_true((view_get(view, &key) != NULL) == (change->after != NULL));
    told.changes++;
    told.last = (char)key.name.base[0];
    reactor_touch(touch, change_key(change));
}

static void note_heartbeat(
    const struct object *object, const struct schema_kind *kind, struct reactor_touch *touch)
{
    (void)kind;
    told.heard++;
    reactor_hear(touch, object_key_encoded(object));
}

static enum err look(const struct reactor_input *input, struct reaction *reaction)
{
    (void)reaction;
    told.looks++;
    told.silent_ms = input->silent_ms;
    return ERR_OK;
}

static const struct reactor listener = {.name = "listener",
    .version = 1,
    .on_change = note_change,
    .on_heard = note_heartbeat,
    .react = look};
static const struct reactor *const reactors[] = {&listener};

static void begin(struct crew_rig *rig)
{
    crew_rig_lead(rig, reactors, 1);
    told = (struct told){0};
}

static void put_map(struct crew_rig *rig, const char *name)
{
    char yaml[128];

    (void)snprintf(
        yaml, sizeof yaml, "{apiVersion: v1, kind: ConfigMap, metadata: {name: %s}}", name);
    crew_rig_put(rig, yaml);
}

TEST(changes_between_iterations_are_delivered_in_order)
{
    struct crew_rig rig;

    begin(&rig);
    assert_true(crew_mail_is_empty(&rig.mail));
    put_map(&rig, "a");
    put_map(&rig, "b");
    assert_false(crew_mail_is_empty(&rig.mail));
    assert_int_equal(told.changes, 0);
    crew_rig_turn(&rig);
    assert_int_equal(told.changes, 2);
    assert_int_equal(told.last, 'b');
    assert_int_equal(told.looks, 2);
    assert_true(crew_mail_is_empty(&rig.mail));
    crew_rig_deinit(&rig);
}

TEST(a_heartbeat_counts_from_its_arrival)
{
    struct crew_rig rig;

    begin(&rig);
    put_map(&rig, "a");
    crew_rig_hear(&rig, "configmaps", "default", "a");
    rig.now_ms += 700; /* The controller manager was busy. */
    crew_rig_turn(&rig);
    assert_int_equal(told.heard, 1);
    assert_int_equal(told.silent_ms, 700);
    crew_rig_deinit(&rig);
}

TEST(draining_the_queue_frees_its_capacity)
{
    struct crew_rig rig;
    struct crew_mail taken;

    begin(&rig);
    crew_mail_init(&taken);
    crew_mail_take(&taken, &rig.mail);
    assert_true(crew_mail_is_empty(&taken));
    put_map(&rig, "a");
    crew_mail_take(&taken, &rig.mail);
    assert_true(crew_mail_is_empty(&rig.mail));
    put_map(&rig, "b");
    crew_mail_deliver(&taken, rig.crew);
    assert_int_equal(told.changes, 1);
    assert_int_equal(told.last, 'a');
    crew_rig_turn(&rig);
    assert_int_equal(told.last, 'b');
    crew_rig_deinit(&rig);
}

TEST(a_new_leader_resyncs_without_earlier_changes)
{
    struct crew_rig rig;

    begin(&rig);
    put_map(&rig, "a");
    crew_mail_end(&rig.mail);
    put_map(&rig, "b");
    crew_rig_turn(&rig);
    assert_int_equal(told.changes, 0); /* This server is not the leader. */
    put_map(&rig, "c");
    crew_mail_begin(&rig.mail);
    put_map(&rig, "d");
    crew_rig_settle(&rig);
    assert_int_equal(told.looks, 4);
    assert_int_equal(told.changes, 4 + 1); /* A full resync, plus one later change. */
    crew_mail_begin(&rig.mail);
    crew_mail_end(&rig.mail);
    put_map(&rig, "e");
    crew_rig_settle(&rig);
    assert_int_equal(told.looks, 4);
    crew_rig_deinit(&rig);
}

/* An overflow of the queue causes a full resync. */
TEST(a_queue_overflow_causes_a_full_resync)
{
    struct crew_rig rig;
    struct view *view;
    struct object_key key = object_key_of("", "configmaps", "default", "a");
    struct change change = {.revision = 1};
    struct change_list changes = {.items = &change, .count = 1};

    begin(&rig);
    put_map(&rig, "a");
    crew_rig_settle(&rig);
    view = state_view(rig.state);
    change.after = view_get(view, &key);
    for (uint32_t i = 0; i < CREW_MAIL_MAX; i++) {
        crew_mail_applied(&rig.mail, &changes, rig.index);
    }
    view_release(&view);
    told = (struct told){0};
    put_map(&rig, "b");
    crew_rig_turn(&rig);
    assert_int_equal(told.changes, CREW_MAIL_MAX);
    assert_int_equal(told.looks, 1);
    crew_rig_settle(&rig);
    assert_int_equal(told.last, 'b');
    assert_int_equal(told.looks, 1 + 2);
    crew_rig_deinit(&rig);
}

static void put_event(struct crew_rig *rig, unsigned count)
{
    char yaml[128];

    (void)snprintf(
        yaml, sizeof yaml, "{apiVersion: v1, kind: Event, metadata: {name: e}, count: %u}", count);
    crew_rig_put(rig, yaml);
}

TEST(a_limited_number_of_event_writes_can_wait)
{
    struct crew_rig rig;

    begin(&rig);
    for (unsigned count = 1; count <= CREW_MAIL_WAITING_MAX; count++) {
        put_event(&rig, count);
        assert_true(crew_mail_can_wait(&rig.mail));
    }
    put_event(&rig, 0);
    assert_false(crew_mail_can_wait(&rig.mail));
    crew_rig_deinit(&rig);
}

TEST(no_other_message_can_wait)
{
    enum { OTHER_KIND, DELETION, HEARTBEAT, BEGIN, END, LOSS, CASES };
    const struct object_key key = object_key_of("", "events", "default", "e");
    struct crew_rig rig;

    for (int one = 0; one < CASES; one++) {
        AUTO(view_release) struct view *view = NULL;
        struct change deletion = {.revision = 1};

        begin(&rig);
        put_event(&rig, 1);
        view = state_view(rig.state);
        deletion.before = view_get(view, &key);
        if (one == OTHER_KIND) {
            put_map(&rig, "a");
        } else if (one == DELETION) {
            crew_mail_applied(
                &rig.mail, &(struct change_list){.items = &deletion, .count = 1}, rig.index);
        } else if (one == HEARTBEAT) {
            crew_mail_heard(&rig.mail, deletion.before, 0);
        } else if (one == BEGIN) {
            crew_mail_begin(&rig.mail);
        } else if (one == END) {
            crew_mail_end(&rig.mail);
        } else {
            rig.mail.is_lossy = true;
        }
        put_event(&rig, 2);
        assert_false(crew_mail_can_wait(&rig.mail));
        view_release(&view);
        crew_rig_deinit(&rig);
    }
}
