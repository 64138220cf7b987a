/* SPDX-License-Identifier: Apache-2.0 */
#include "server/state_machine.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/auto.h"
#include "log/entry.h"
#include "server/state_query.h"
#include "state/command_pack.h"

static uint64_t applied;
static uint64_t revision;

static enum err put_at(struct machine *machine, struct object_key key, uint32_t kind)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = 4096};
    struct operation operation = {.kind = OPERATION_PUT,
        .key = key,
        .uid = (const uint8_t *)"0123456789abcdef",
        .is_expecting = true,
        .payload = bytes_of("\x80", 1)};
    struct machine_entry entry = {.kind = kind, .operations = 1};
    enum err err;

    assert_int_equal(command_encode(&operation, 1, &body), ERR_OK);
    entry.index = ++applied;
    entry.revision = revision + 1;
    entry.body = buffer_bytes(&body);
    err = machine->ops->apply(machine, &entry);
    revision++;
    return err;
}

static void ask(struct machine *machine, const struct state_query *query, struct buffer *out,
    struct state_answer *answer)
{
    AUTO(buffer_deinit) struct buffer encoded = {.size_max = 4096};
    struct pack_reader reader;

    assert_int_equal(state_query_encode(query, &encoded), ERR_OK);
    assert_int_equal(machine->ops->query(machine, buffer_bytes(&encoded), out), ERR_OK);
    pack_reader_init(&reader, buffer_bytes(out));
    state_query_read_answer(&reader, answer);
    for (uint32_t i = 0; i < answer->records_count; i++) {
        struct state_record record;
        state_query_read_record(&reader, &record);
    }
    assert_int_equal(pack_reader_end(&reader), ERR_OK);
}

static enum err put(struct machine *machine, const char *name, uint32_t kind)
{
    return put_at(machine, object_key_of("", "things", "default", name), kind);
}

static void fill(struct machine *machine, int count)
{
    applied = 0;
    revision = 0;
    for (int i = 0; i < count; i++) {
        char name[16] = {'n', (char)('a' + i / 26), (char)('a' + i % 26)};
        assert_int_equal(put(machine, name, COMMAND_OBJECTS), ERR_OK);
    }
}

static void what_was_applied_is_answered(void **cmocka_state)
{
    AUTO(state_machine_destroy) struct state_machine *machine = NULL;
    AUTO(buffer_deinit) struct buffer out = {.size_max = 1 << 20};
    struct state_query query = {
        .kind = STATE_QUERY_GET, .key = object_key_of("", "things", "default", "naa")};
    struct state_answer answer;

    (void)cmocka_state;
    assert_int_equal(state_machine_create(NULL, &machine), ERR_OK);
    fill(state_machine_of(machine), 3);
    assert_int_equal(put(state_machine_of(machine), "naa", COMMAND_OBJECTS), ERR_EXISTS);
    ask(state_machine_of(machine), &query, &out, &answer);
    assert_int_equal(answer.records_count, 1);
    assert_int_equal(answer.index, 4);
    assert_int_equal(answer.revision, 4);
    assert_int_equal(answer.count, 3);
    buffer_clear(&out);
    query.key = object_key_of("", "things", "default", "zz");
    ask(state_machine_of(machine), &query, &out, &answer);
    assert_int_equal(answer.records_count, 0);
}

static void a_list_comes_page_by_page(void **cmocka_state)
{
    AUTO(state_machine_destroy) struct state_machine *machine = NULL;
    struct state_query query = {
        .kind = STATE_QUERY_LIST, .key = object_key_of("", "things", "", ""), .limit = 7};
    uint8_t after[OBJECT_KEY_SIZE_MAX];
    uint32_t count = 0;

    (void)cmocka_state;
    assert_int_equal(state_machine_create(NULL, &machine), ERR_OK);
    fill(state_machine_of(machine), 30);
    do {
        AUTO(buffer_deinit) struct buffer out = {.size_max = 1 << 20};
        struct state_answer answer;
        ask(state_machine_of(machine), &query, &out, &answer);
        assert_true(answer.records_count <= 7);
        count += answer.records_count;
        memcpy(after, answer.after.base == NULL ? (const void *)"" : answer.after.base,
            answer.after.size);
        query.after = bytes_of(after, answer.after.size);
    } while (query.after.size > 0);
    assert_int_equal(count, 30);
}

static void an_unknown_kind_changes_nothing_and_is_the_same_everywhere(void **cmocka_state)
{
    AUTO(state_machine_destroy) struct state_machine *machine = NULL;

    (void)cmocka_state;
    assert_int_equal(state_machine_create(NULL, &machine), ERR_OK);
    fill(state_machine_of(machine), 1);
    assert_int_equal(put(state_machine_of(machine), "new", 77), ERR_UNSUPPORTED);
    assert_int_equal(state_stat(state_machine_state(machine)).count, 1);
    assert_int_equal(state_stat(state_machine_state(machine)).index, 2);
}

static void apply_packed(
    struct machine *machine, uint32_t kind, struct bytes body, enum err outcome)
{
    struct machine_entry entry = {.kind = kind, .operations = 0, .index = ++applied, .body = body};

    entry.revision = revision + 1;
    assert_int_equal(machine->ops->apply(machine, &entry), outcome);
}

static void operations_may_say_where_they_come_from(void **cmocka_state)
{
    AUTO(state_machine_destroy) struct state_machine *machine = NULL;
    static const uint8_t without[] = {0x90};
    static const uint8_t with[] = {0x90, 0x81, 0x09, 0xc0};

    (void)cmocka_state;
    assert_int_equal(state_machine_create(NULL, &machine), ERR_OK);
    fill(state_machine_of(machine), 1);
    apply_packed(state_machine_of(machine), COMMAND_ORIGIN, bytes_of(with, sizeof with), ERR_OK);
    apply_packed(state_machine_of(machine), COMMAND_ORIGIN, bytes_of(without, sizeof without),
        ERR_MALFORMED);
    apply_packed(
        state_machine_of(machine), COMMAND_OBJECTS, bytes_of(with, sizeof with), ERR_MALFORMED);
}

static void operations_may_be_packed(void **cmocka_state)
{
    AUTO(state_machine_destroy) struct state_machine *machine = NULL;
    AUTO(buffer_deinit) struct buffer packed = {.size_max = 1000};
    static const uint8_t body[] = {0x90, 0x81, 0x03, 0x07};

    (void)cmocka_state;
    assert_int_equal(state_machine_create(NULL, &machine), ERR_OK);
    fill(state_machine_of(machine), 1);
    assert_int_equal(command_pack_make(bytes_of(body, sizeof body), &packed), ERR_OK);
    apply_packed(state_machine_of(machine), COMMAND_PACKED, buffer_bytes(&packed), ERR_OK);
    packed.size--;
    apply_packed(state_machine_of(machine), COMMAND_PACKED, buffer_bytes(&packed), ERR_MALFORMED);
}

static void note_purge(void *data, const struct purge *purge, uint64_t index)
{
    assert_true(index > purge->indices[0]);
    *(uint64_t *)data = purge->indices[0];
}

static void what_is_to_be_purged_is_told(void **cmocka_state)
{
    AUTO(state_machine_destroy) struct state_machine *machine = NULL;
    static const uint8_t purge[] = {0x90, 0x91, 0x01};
    static const uint8_t redaction[] = {0x90, 0x91, 0x92, 0x02, 0x90};
    uint64_t purged = 0;

    (void)cmocka_state;
    assert_int_equal(state_machine_create(NULL, &machine), ERR_OK);
    state_machine_on_purge(machine, note_purge, &purged);
    fill(state_machine_of(machine), 3);
    apply_packed(state_machine_of(machine), COMMAND_PURGE, bytes_of(purge, sizeof purge), ERR_OK);
    assert_int_equal(purged, 1);
    apply_packed(state_machine_of(machine), COMMAND_REDACTION,
        bytes_of(redaction, sizeof redaction), ERR_OK);
    assert_int_equal(purged, 2);
    apply_packed(
        state_machine_of(machine), COMMAND_REDACTION, bytes_of(purge, sizeof purge), ERR_MALFORMED);
}

static void count_heard(void *data, struct object *object)
{
    assert_int_equal(object_revision(object), 1);
    ++*(unsigned *)data;
}

static void ignore_changes(void *data, const struct change_list *changes)
{
    (void)data;
    (void)changes;
}

static void who_wants_to_know_is_told_of_heartbeats(void **cmocka_state)
{
    AUTO(state_machine_destroy) struct state_machine *machine = NULL;
    AUTO(buffer_deinit) struct buffer body = {.size_max = 4096};
    struct operation operation = {.kind = OPERATION_PUT,
        .key = object_key_of("coordination.k8s.io", "leases", "kube-node-lease", "n"),
        .uid = (const uint8_t *)"0123456789abcdef",
        .is_expecting = true,
        .expected_revision = 1,
        .payload = bytes_of("\x80", 1)};
    unsigned heard = 0;
    struct state_machine_listener deaf = {.on_changed = ignore_changes};
    struct state_machine_listener listener = {
        .on_changed = ignore_changes, .on_heard = count_heard, .data = &heard};
    struct machine *log;

    (void)cmocka_state;
    assert_int_equal(state_machine_create(NULL, &machine), ERR_OK);
    log = state_machine_of(machine);
    applied = revision = 0;
    assert_int_equal(put_at(log, operation.key, COMMAND_OBJECTS), ERR_OK);
    state_machine_listen(machine, &deaf);
    state_machine_listen(machine, &listener);
    assert_int_equal(command_encode(&operation, 1, &body), ERR_OK);
    assert_int_equal(log->ops->hear(log, buffer_bytes(&body)), ERR_OK);
    assert_int_equal(heard, 1);
    assert_int_equal(log->ops->hear(log, bytes_of_string("nothing")), ERR_MALFORMED);
    assert_int_equal(heard, 1);
    assert_int_equal(state_stat(state_machine_state(machine)).index, 1);
}

static void a_question_that_cannot_be_read_is_refused(void **cmocka_state)
{
    AUTO(state_machine_destroy) struct state_machine *machine = NULL;
    AUTO(buffer_deinit) struct buffer out = {.size_max = 4096};
    struct machine *log;

    (void)cmocka_state;
    assert_int_equal(state_machine_create(NULL, &machine), ERR_OK);
    log = state_machine_of(machine);
    assert_int_equal(log->ops->query(log, bytes_of_string("nonsense"), &out), ERR_MALFORMED);
}

static void an_image_makes_an_equal_machine(void **cmocka_state)
{
    AUTO(state_machine_destroy) struct state_machine *from = NULL;
    AUTO(state_machine_destroy) struct state_machine *to = NULL;
    AUTO(buffer_deinit) struct buffer chunk = {.size_max = 1 << 20};
    struct machine_image *image;
    struct machine *log;
    uint8_t before[32];
    uint8_t after[32];

    (void)cmocka_state;
    assert_int_equal(state_machine_create(NULL, &from), ERR_OK);
    assert_int_equal(state_machine_create(NULL, &to), ERR_OK);
    fill(state_machine_of(from), 30);
    log = state_machine_of(to);
    image = state_machine_of(from)->ops->image_begin(state_machine_of(from));
    assert_non_null(image);
    assert_int_equal(log->ops->install_begin(log), ERR_OK);
    do {
        buffer_clear(&chunk);
        assert_int_equal(log->ops->image_next(image, 100, &chunk), ERR_OK);
        assert_int_equal(log->ops->install_feed(log, buffer_bytes(&chunk), NULL), ERR_OK);
    } while (chunk.size > 0);
    log->ops->image_end(image);
    log->ops->digest(log, before);
    assert_int_equal(log->ops->install_finish(log, NULL), ERR_OK);
    state_machine_of(from)->ops->digest(state_machine_of(from), after);
    assert_memory_not_equal(before, after, sizeof after);
    log->ops->digest(log, before);
    assert_memory_equal(before, after, sizeof after);
    assert_int_equal(log->ops->install_begin(log), ERR_OK);
    log->ops->install_abort(log);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_was_applied_is_answered),
        cmocka_unit_test(a_list_comes_page_by_page),
        cmocka_unit_test(an_unknown_kind_changes_nothing_and_is_the_same_everywhere),
        cmocka_unit_test(operations_may_say_where_they_come_from),
        cmocka_unit_test(operations_may_be_packed),
        cmocka_unit_test(what_is_to_be_purged_is_told),
        cmocka_unit_test(who_wants_to_know_is_told_of_heartbeats),
        cmocka_unit_test(a_question_that_cannot_be_read_is_refused),
        cmocka_unit_test(an_image_makes_an_equal_machine),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
