/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/service_rules.h"

#include <sched.h>

#include "agent/network/nftables_linux.h"
#include "agent/network/rule_table.h"
#include "agent/network/table_listing_linux.h"
#include "base/text.h"
#include "unit/unit.h"

struct rig {
    struct rule_table table;
    struct arena arena;
    struct buffer text;
    struct error error;
    int seen; /* Rules that were read back. */
    const struct service_rules_family *family;
};

static enum err learn(void *data, const struct rule *rule)
{
    struct rig *rig = data;

    rig->seen++;
    return rule_table_learn(&rig->table, rule);
}

static void element(struct rule_list *rules, struct bytes key, struct bytes value)
{
    rule_list_add(rules, RULE_ELEMENT, key, value);
}

/* Every form of chain, and elements of every map. */
static void claim(struct rig *rig, const char *kind)
{
    const struct service_rules_protocol *protocol =
        service_rules_find_protocol(bytes_of_string(kind));
    struct service_rules_endpoint end = {.protocol = protocol, .port = 8080};
    bool is_v6 = rig->family->size == IP_V6_SIZE;
    const char *service = is_v6 ? "fd00:10:96::" : "10.96.0.";
    const char *pod = is_v6 ? "fd00:10:244:1::5" : "10.244.1.5";
    struct rule_list rules;

    assert_true(ip_read(bytes_of_string(pod), &end.address));
    rule_list_init(&rules, &rig->arena);
    for (unsigned i = 0; i < 8; i++) {
        const struct service_rules_choice choice = {.family = rig->family,
            .protocol = protocol,
            .count = 3 + i,
            .cluster_ip = end.address,
            .port = 80,
            .is_node_port = i & 1,
            .is_inside = i & 2,
            .timeout_s = i & 4 ? 60 : 0};
        struct bytes key = text_format(&rig->arena, "%s %s%u . %s . 80",
            choice.is_inside ? "inside_services" : "services", service, i + 1, protocol->number);
        rule_list_add(&rules, RULE_ELEMENT, key, service_rules_choose(&rules, &choice));
    }
    for (unsigned i = 0; i < 2; i++) {
        rule_list_add(&rules, RULE_ELEMENT,
            text_format(&rig->arena, "%sendpoints_%s %s1 . %s . 80 . 300", i == 0 ? "" : "inside_",
                protocol->name, service, protocol->number),
            text_format(&rig->arena, "%s . 8080", pod));
        end.port++;
        rule_list_add(&rules, RULE_ELEMENT,
            text_format(&rig->arena, "%schances %s1 . %s . 80 . 0", i == 0 ? "" : "inside_",
                service, protocol->number),
            service_rules_affinity_id(&rig->arena, &end));
        rule_list_add(&rules, RULE_ELEMENT,
            text_format(&rig->arena, "%sends %s1 . %s . 80 . %.*s", i == 0 ? "" : "inside_",
                service, protocol->number, TEXT_OF(service_rules_affinity_id(&rig->arena, &end))),
            service_rules_add_affinity(&rules, &end));
    }
    element(
        &rules, text_format(&rig->arena, "guards %s1 . 6 . 80", service), bytes_of_string("drop"));
    element(&rules, text_format(&rig->arena, "services %s99 . 6 . 80", service),
        bytes_of_string("goto refuse"));
    element(&rules, text_format(&rig->arena, "addresses %s1", service), bytes_of(NULL, 0));
    element(
        &rules, text_format(&rig->arena, "itself %s1 . %s1", service, service), bytes_of(NULL, 0));
    assert_int_equal(
        rule_table_claim(&rig->table, bytes_of_string(kind), bytes_of_string(""), &rules), ERR_OK);
}

static void run(struct rig *rig)
{
    assert_int_equal(buffer_append(&rig->text, "", 1), ERR_OK);
    if (nftables_run((const char *)rig->text.base, &rig->error) != ERR_OK) {
        fail_msg("%s", rig->error.text);
    }
    buffer_clear(&rig->text);
}

static bool read_back(struct rig *rig, const char *bridge)
{
    const struct service_rules_table table = {rig->family, bridge};
    bool is_ours = false;

    buffer_clear(&rig->text);
    assert_int_equal(table_listing_read(rig->family->table, &rig->text, &rig->error), ERR_OK);
    assert_int_equal(
        service_rules_read_table(&table, buffer_bytes(&rig->text), learn, rig, &is_ours), ERR_OK);
    buffer_clear(&rig->text);
    return is_ours;
}

static void write_and_read_back(const struct service_rules_family *family)
{
    static const uint8_t seed[SIPHASH_KEY_SIZE] = {7};
    const struct service_rules_table table = {family, "reckon0"};
    struct rig rig = {.family = family};

    rule_table_init(&rig.table, seed);
    arena_init(&rig.arena, 1 << 20);
    buffer_init(&rig.text, 1 << 20);
    assert_int_equal(service_rules_write_table(&table, &rig.text), ERR_OK);
    run(&rig); /* What follows uses maps that the kernel has already. */
    claim(&rig, "TCP");
    claim(&rig, "UDP");
    claim(&rig, "SCTP");
    assert_int_equal(rule_table_write(&rig.table, family->table, &rig.text, &rig.text), ERR_OK);
    run(&rig);
    assert_false(read_back(&rig, "reckon0"));
    assert_int_equal(service_rules_write_completion(&table, &rig.text), ERR_OK);
    run(&rig);
    rule_table_unlearn(&rig.table);
    assert_true(rig.table.due_count > 20);
    assert_true(read_back(&rig, "reckon0"));
    assert_int_equal(rig.table.due_count, 0);
    assert_int_equal(rig.seen, rig.table.entries.count);
    /* A table of another version is ignored. */
    rig.seen = 0;
    assert_false(read_back(&rig, "reckon1"));
    assert_int_equal(rig.seen, 0);
    rule_table_deinit(&rig.table);
    arena_deinit(&rig.arena);
    buffer_deinit(&rig.text);
}

TEST(rules_are_read_back_from_the_kernel_as_written)
{
    if (unshare(CLONE_NEWNET) != 0) {
        fail_msg("this needs the right to make network namespaces (root)");
    }
    for (int i = 0; i < SERVICE_RULES_FAMILIES; i++) {
        write_and_read_back(&service_rules_families[i]);
    }
}
