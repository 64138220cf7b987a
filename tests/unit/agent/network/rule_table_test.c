/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/rule_table.h"

#include "base/text.h"
#include "support/alloc_fault.h"
#include "unit/unit.h"

struct rig {
    struct rule_table table;
    struct arena arena;
    struct rule_list rules;
    struct buffer text;
};

static int set_up(void **cmocka_state)
{
    static const uint8_t seed[SIPHASH_KEY_SIZE] = {7};
    static struct rig rig;

    rule_table_init(&rig.table, seed);
    arena_init(&rig.arena, 4 << 20);
    rule_list_init(&rig.rules, &rig.arena);
    buffer_init(&rig.text, 1 << 20);
    *cmocka_state = &rig;
    return 0;
}

static int tear_down(void **cmocka_state)
{
    struct rig *rig = *cmocka_state;

    rule_table_deinit(&rig->table);
    arena_deinit(&rig->arena);
    buffer_deinit(&rig->text);
    return 0;
}

static void add(struct rig *rig, enum rule_kind kind, const char *key, const char *value)
{
    rule_list_add(&rig->rules, kind, bytes_of_string(key), bytes_of_string(value));
}

/* Claim what was added. */
static enum err claim(struct rig *rig, const char *owner, const char *rank)
{
    enum err err =
        rule_table_claim(&rig->table, bytes_of_string(owner), bytes_of_string(rank), &rig->rules);

    rule_list_init(&rig->rules, &rig->arena);
    return err;
}

static const char *write(struct rig *rig)
{
    buffer_clear(&rig->text);
    assert_int_equal(rule_table_write(&rig->table, "ip t", &rig->text, &rig->text), ERR_OK);
    assert_int_equal(buffer_append(&rig->text, "", 1), ERR_OK);
    return (const char *)rig->text.base;
}

TEST_WITH(a_change_writes_only_its_own_elements, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;

    add(rig, RULE_ELEMENT, "m a . 1", "goto pick-1");
    add(rig, RULE_ELEMENT, "m a . 2", "goto pick-1");
    add(rig, RULE_CHAIN, "pick-1", "one\ntwo");
    assert_int_equal(claim(rig, "a", "1"), ERR_OK);
    add(rig, RULE_ELEMENT, "m b . 1", "goto pick-1");
    add(rig, RULE_CHAIN, "pick-1", "one\ntwo");
    assert_int_equal(claim(rig, "b", "1"), ERR_OK);
    assert_string_equal(write(rig), "add chain ip t pick-1\n"
                                    "add rule ip t pick-1 one\n"
                                    "add rule ip t pick-1 two\n"
                                    "add element ip t m { a . 1 : goto pick-1, a . 2 : goto "
                                    "pick-1, b . 1 : goto pick-1 }\n");
    assert_string_equal(write(rig), "");
    add(rig, RULE_ELEMENT, "m b . 1", "drop");
    add(rig, RULE_SET, "s", "type ipv4_addr");
    add(rig, RULE_ELEMENT, "s 10.0.0.1", "");
    assert_int_equal(claim(rig, "b", "1"), ERR_OK);
    assert_string_equal(write(rig), "add set ip t s { type ipv4_addr; }\n"
                                    "delete element ip t m { b . 1 }\n"
                                    "add element ip t m { b . 1 : drop }\n"
                                    "add element ip t s { 10.0.0.1 }\n");
    assert_int_equal(claim(rig, "a", "1"), ERR_OK);
    assert_string_equal(write(rig), "delete element ip t m { a . 1, a . 2 }\n"
                                    "flush chain ip t pick-1\n"
                                    "delete chain ip t pick-1\n");
    assert_int_equal(claim(rig, "b", "1"), ERR_OK);
    assert_string_equal(write(rig), "delete element ip t m { b . 1 }\n"
                                    "delete element ip t s { 10.0.0.1 }\n"
                                    "delete set ip t s\n");
    assert_int_equal(rig->table.entries.count, 0);
}

TEST_WITH(the_owner_with_the_lower_rank_wins_in_any_order, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;

    add(rig, RULE_ELEMENT, "m a", "young");
    assert_int_equal(claim(rig, "young", "2"), ERR_OK);
    assert_string_equal(write(rig), "add element ip t m { a : young }\n");
    add(rig, RULE_ELEMENT, "m a", "old");
    assert_int_equal(claim(rig, "old", "1"), ERR_OK);
    assert_string_equal(
        write(rig), "delete element ip t m { a }\nadd element ip t m { a : old }\n");
    add(rig, RULE_ELEMENT, "m a", "younger");
    assert_int_equal(claim(rig, "young", "2"), ERR_OK);
    assert_string_equal(write(rig), "");
    assert_int_equal(claim(rig, "old", "1"), ERR_OK);
    assert_string_equal(
        write(rig), "delete element ip t m { a }\nadd element ip t m { a : younger }\n");
}

TEST_WITH(rules_already_in_the_kernel_are_not_rewritten, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;
    const struct rule there[] = {
        {RULE_CHAIN, bytes_of_string("pick-1"), bytes_of_string("")},
        {RULE_ELEMENT, bytes_of_string("m a"), bytes_of_string("x")},
        {RULE_ELEMENT, bytes_of_string("m b"), bytes_of_string("x")},
        {RULE_ELEMENT, bytes_of_string("m c"), bytes_of_string("x")},
    };

    for (int round = 0; round < 2; round++) {
        add(rig, RULE_CHAIN, "pick-1", "rule");
        add(rig, RULE_ELEMENT, "m a", "x");
        add(rig, RULE_ELEMENT, "m b", "y");
        assert_int_equal(claim(rig, "a", ""), ERR_OK);
        rule_table_unlearn(&rig->table);
        for (size_t i = 0; i < sizeof there / sizeof there[0]; i++) {
            assert_int_equal(rule_table_learn(&rig->table, &there[i]), ERR_OK);
        }
        assert_string_equal(
            write(rig), "delete element ip t m { b, c }\nadd element ip t m { b : y }\n");
    }
}

static int count(const char *text, const char *part)
{
    int found = 0;

    while ((text = strstr(text, part)) != NULL) {
        text += strlen(part);
        found++;
    }
    return found;
}

TEST_WITH(elements_are_batched_and_their_chain_is_deleted_last, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;
    const char *text;

    add(rig, RULE_CHAIN, "pick-1", "rule");
    for (unsigned i = 0; i < RULE_TABLE_BATCH + 10; i++) {
        add(rig, RULE_ELEMENT, (const char *)text_format(&rig->arena, "m %u%c", i, 0).base, "x");
    }
    assert_int_equal(claim(rig, "a", ""), ERR_OK);
    assert_int_equal(count(write(rig), " : x"), RULE_TABLE_BATCH);
    assert_int_equal(rig->table.due_count, 10);
    assert_int_equal(count(write(rig), " : x"), 10);
    assert_int_equal(claim(rig, "a", ""), ERR_OK);
    assert_int_equal(count(write(rig), "chain"), 0);
    text = write(rig);
    assert_non_null(strstr(text, "delete element"));
    assert_non_null(strstr(text, "delete chain ip t pick-1\n"));
    assert_int_equal(rig->table.entries.count, 0);
}

TEST_WITH(a_claim_without_memory_changes_nothing, set_up, tear_down)
{
    struct rig *rig = *cmocka_state;
    enum err err = ERR_NO_MEMORY;

    add(rig, RULE_ELEMENT, "m a", "x");
    assert_int_equal(claim(rig, "a", ""), ERR_OK);
    assert_string_equal(write(rig), "add element ip t m { a : x }\n");
    for (long n = 0; err != ERR_OK; n++) {
        add(rig, RULE_ELEMENT, "m a", "y");
        add(rig, RULE_ELEMENT, "m b", "y");
        alloc_fault_after(n);
        err = claim(rig, "a", "");
        assert_int_equal(alloc_fault_end(), err != ERR_OK);
        if (err != ERR_OK) {
            assert_int_equal(err, ERR_NO_MEMORY);
            assert_string_equal(write(rig), "");
        }
    }
    assert_string_equal(
        write(rig), "delete element ip t m { a }\nadd element ip t m { a : y, b : y }\n");
}

/* With quadratic cost, this test would take minutes. */
TEST_WITH(a_shared_chain_has_a_constant_cost_per_owner, set_up, tear_down)
{
    enum { OWNERS = 200000 };
    struct rig *rig = *cmocka_state;
    struct rule_list none;

    rule_list_init(&none, &rig->arena);
    add(rig, RULE_CHAIN, "pick-1", "drop");
    for (uint32_t i = 0; i < 2 * OWNERS; i++) {
        uint32_t number = i % OWNERS;
        struct bytes owner = bytes_of(&number, sizeof number);
        assert_int_equal(
            rule_table_claim(&rig->table, owner, owner, i < OWNERS ? &rig->rules : &none), ERR_OK);
        if (i == 0) {
            assert_non_null(strstr(write(rig), "pick-1"));
        }
        assert_int_equal(rig->table.due_count, i == 2 * OWNERS - 1);
    }
    assert_non_null(strstr(write(rig), "delete chain ip t pick-1"));
}
