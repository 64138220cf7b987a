/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The scheduler on a paper cluster, with each pass repeated without its memory, as the decision
 * check does. The repetition tries every pod on every node, so it also shows a missed retry.
 *
 * Owner    the test, one rig at a time; a failure in here fails the running test.
 */
#ifndef SUPPORT_REPLAYED_SCHEDULER_H
#define SUPPORT_REPLAYED_SCHEDULER_H

#include "controllers/scheduler/scheduler_impl.h"
#include "support/case_text.h"
#include "support/scheduler_rig.h"

/* The memory of the last pass, for its counters of work. */
static const struct memory *replayed_scheduler_memory;

/* The repetition may also replace the messages of pods that the pass has skipped. */
static inline void replayed_scheduler_compare(
    const struct reaction *first, const struct reaction *again)
{
    uint32_t next = 0;

    for (uint32_t i = 0; i < again->decisions_count; i++) {
        const struct decision *decision = &again->decisions[i];

        if (next < first->decisions_count &&
            doc_is_equal(&first->decisions[next].doc, &decision->doc)) {
            next++;
        } else if (decision->outcome != scheduler_refused) {
            fail_msg("only the repetition decides on %.*s",
                TEXT_OF(tree_text(tree_at(&decision->doc, "metadata"), "name")));
        }
    }
    assert_int_equal(next, first->decisions_count);
}

static inline enum err replayed_scheduler_react(
    const struct reactor_input *input, struct reaction *out_reaction)
{
    static struct reaction again;
    struct reactor_input without = *input;
    void *memory = NULL;

    assert_int_equal(scheduler_reactor.react(input, out_reaction), ERR_OK);
    replayed_scheduler_memory = *input->memory;
    without.memory = &memory;
    memset(&again, 0, sizeof again);
    assert_int_equal(scheduler_reactor.react(&without, &again), ERR_OK);
    scheduler_reactor.forget(memory);
    replayed_scheduler_compare(out_reaction, &again);
    return ERR_OK;
}

static inline void replayed_scheduler_init(struct scheduler_rig *rig, uint64_t seed)
{
    static struct reactor reactor;
    static const struct reactor *const reactors[] = {&reactor};

    reactor = scheduler_reactor;
    reactor.react = replayed_scheduler_react;
    paper_cluster_init(&rig->cluster, reactors, 1, seed);
    paper_cluster_raise_level(&rig->cluster);
    arena_init(&rig->arena, 256 << 20);
}

/* Let the scheduler finish, including the passes that it asks for within a second. */
static inline void replayed_scheduler_settle(struct scheduler_rig *rig)
{
    for (int i = 0; i < 10; i++) {
        paper_cluster_settle(&rig->cluster);
        paper_cluster_advance(&rig->cluster, 100);
    }
    paper_cluster_settle(&rig->cluster);
}

static inline void replayed_scheduler_create(struct scheduler_rig *rig, const char *yaml)
{
    assert_int_equal(paper_cluster_create_doc(&rig->cluster, yaml_doc("%s", yaml)), ERR_OK);
}

/* Create a pod. The arguments are YAML: its labels, more fields of its container and of its spec.
 */
static inline void replayed_scheduler_put_pod(struct scheduler_rig *rig, const char *name,
    const char *labels, const char *container, const char *spec)
{
    replayed_scheduler_create(
        rig, PRINTED("{apiVersion: v1, kind: Pod, metadata: {name: %s, namespace: default, labels: "
                     "{%s}}, spec: {containers: [{name: c, image: i, %s}], "
                     "terminationGracePeriodSeconds: 0, %s}}",
                 name, labels, container, spec));
}

/* Delete an object. Returns false if there is none. */
static inline bool replayed_scheduler_delete(
    struct scheduler_rig *rig, const char *group, const char *resource, const char *name)
{
    struct doc doc;

    if (!paper_cluster_get(&rig->cluster, group, resource, name, &rig->arena, &doc)) {
        return false;
    }
    assert_int_equal(paper_cluster_delete(&rig->cluster, &doc), ERR_OK);
    return true;
}

#endif
