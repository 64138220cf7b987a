/* SPDX-License-Identifier: Apache-2.0 */
/* A NetworkPolicy and a pod, as nftables rules: neither can add a statement of its own, and a
 * policy that cannot be read allows nothing. The parts are the policy and the pod. */
#include "agent/network/policy.h"
#include "base/auto.h"
#include "base/check.h"
#include "schema/tree.h"
#include "support/fuzzing/fuzz_input.h"

enum { SIZE_LIMIT = 64 << 20 };

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

static void check_rules(struct bytes text)
{
    for (size_t i = 0; i < text.size; i++) {
        CHECK(text.base[i] == '\n' || (text.base[i] >= ' ' && text.base[i] <= '~'));
        CHECK(strchr(";#\"$\\", text.base[i]) == NULL);
    }
}

static void write_rules(
    const struct policy *policy, const struct policy_pod *pod, struct arena *arena)
{
    struct rule_list rules;

    rule_list_init(&rules, arena);
    policy_add_sets(policy, pod->family, &rules);
    CHECK(rules.count <= policy_cost(policy).sets);
    policy_add_member(policy, pod, &rules);
    for (uint32_t i = 0; i < rules.count; i++) {
        check_rules(rules.items[i].key);
    }
    for (enum policy_direction direction = 0; direction < POLICY_DIRECTIONS; direction++) {
        AUTO(buffer_deinit) struct buffer text = {.size_max = SIZE_LIMIT};

        if (policy_isolates(policy, direction, pod) &&
            policy_write(policy, direction, pod, &text) == ERR_OK) {
            check_rules(buffer_bytes(&text));
            CHECK(policy_failure(policy) == ERR_OK || text.size == 0);
        }
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    static const char *const addresses[SERVICE_RULES_FAMILIES] = {"10.244.0.5", "fd00::5"};
    AUTO(arena_deinit) struct arena arena = {.size_max = SIZE_LIMIT};
    AUTO(policy_destroy) struct policy *policy = NULL;
    struct bytes rest = bytes_of(base, size);
    struct doc object, pod;

    if (!fuzz_input_object(&rest, KIND_NETWORK_POLICY, &arena, &object)) {
        return 0;
    }
    (void)fuzz_input_object(&rest, KIND_POD, &arena, &pod);
    CHECK(policy_create(&object, &policy) == ERR_OK);
    for (size_t i = 0; i < SERVICE_RULES_FAMILIES; i++) {
        const struct policy_pod member = {.pod = &pod,
            .namespace = tree_text(tree_at(&pod, "metadata"), "namespace"),
            .namespace_labels = doc_lookup(&pod, "metadata.labels"),
            .is_namespace_unknown = doc_lookup(&pod, "metadata.labels") == NULL,
            .family = &service_rules_families[i],
            .address = addresses[i]};
        struct ip address = policy_pod_address(&pod, member.family);

        CHECK(address.size == 0 || address.size == member.family->size);
        write_rules(policy, &member, &arena);
    }
    return 0;
}
