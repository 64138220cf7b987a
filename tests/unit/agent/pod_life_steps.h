/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Drives one pod's state machine in a test, and inspects the actions of its last step.
 *
 * Owner    the test, from begin() to end().
 */
#ifndef UNIT_AGENT_POD_LIFE_STEPS_H
#define UNIT_AGENT_POD_LIFE_STEPS_H

#include <stdio.h>

#include "agent/pod_life.h"
#include "base/text.h"
#include "support/wire_vector.h"
#include "unit/unit.h"

/* A pod and what it ordered last. */
static struct arena arena;
static struct doc doc;
static struct pod_spec spec;
static struct pod_life life;
static struct pod_life_container containers[4];
static struct pod_output output;
static uint64_t now_ms;

static inline void begin(const char *more)
{
    char text[2048];

    (void)snprintf(text, sizeof text,
        "{\"metadata\":{\"uid\":\"u\",\"name\":\"p\",\"namespace\":\"n\"},\"spec\":{%s}}", more);
    arena_init(&arena, 1 << 20);
    doc = wire_vector_json(text, &arena);
    assert_int_equal(pod_spec_read(&doc, &spec), ERR_OK);
    memset(containers, 0, sizeof containers);
    life = (struct pod_life){.containers = containers};
    now_ms = 1000;
}

static inline void end(void)
{
    arena_deinit(&arena);
}

static inline void step(struct pod_input input)
{
    input.now_ms = now_ms;
    input.wall_ms = 1700000000000 + now_ms;
    output.arena = &arena;
    output.count = 0;
    output.wake_ms = 0;
    pod_life_step(&life, &spec, &input, &output);
}

static inline void give(enum pod_input_kind kind, uint32_t container)
{
    step((struct pod_input){.kind = kind, .container = container, .id = "id", .image_id = "image"});
}

static inline void give_exit(uint32_t container, int exit_code)
{
    step((struct pod_input){
        .kind = POD_INPUT_EXITED, .container = container, .exit_code = exit_code});
}

static inline unsigned ordered(enum pod_order_kind kind)
{
    unsigned count = 0;

    for (uint32_t i = 0; i < output.count; i++) {
        count += output.orders[i].kind == kind;
    }
    return count;
}

/* What the event of that reason says; NULL: there is none. */
static inline const char *told(const char *reason)
{
    static char text[256];

    for (uint32_t i = 0; i < output.count; i++) {
        const struct pod_order *order = &output.orders[i];
        if (order->kind == POD_ORDER_EVENT && strcmp(order->reason, reason) == 0) {
            (void)snprintf(text, sizeof text, "%.*s", TEXT_OF(order->text));
            return text;
        }
    }
    return NULL;
}

static inline int signal_sent(void)
{
    for (uint32_t i = 0; i < output.count; i++) {
        if (output.orders[i].kind == POD_ORDER_KILL) {
            return output.orders[i].signal;
        }
    }
    return -1;
}

static inline void run_up_to_sandbox(void)
{
    give(POD_INPUT_TICK, 0);
    assert_int_equal(ordered(POD_ORDER_PREPARE), 1);
    give(POD_INPUT_PREPARED, 0);
    assert_int_equal(ordered(POD_ORDER_SANDBOX), 1);
    give(POD_INPUT_SANDBOX, 0);
}

static inline void run_container(uint32_t i)
{
    assert_int_equal(ordered(POD_ORDER_PULL), 1);
    give(POD_INPUT_PULLED, i);
    assert_int_equal(ordered(POD_ORDER_CREATE), 1);
    give(POD_INPUT_CREATED, i);
    assert_int_equal(ordered(POD_ORDER_START), 1);
    give(POD_INPUT_STARTED, i);
}

static inline void expect_cleaning_after_the_report(void)
{
    assert_int_equal(ordered(POD_ORDER_CLEAN), 0);
    spec.is_finished = true;
    give(POD_INPUT_TICK, 0);
    assert_int_equal(ordered(POD_ORDER_CLEAN), 1);
}

#endif
