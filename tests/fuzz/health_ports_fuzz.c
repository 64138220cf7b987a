/* SPDX-License-Identifier: Apache-2.0 */
/* Clients of the health ports, which need no credentials, while their Service changes. Each part is
 * a step: see run_step(). Afterwards the node's port still answers. */
#include "agent/network/health_ports.h"
#include "base/auto.h"
#include "base/check.h"
#include "base/text.h"
#include "support/fuzzing/fuzz_input.h"
#include "support/fuzzing/fuzz_world.h"

#define NODE_ADDRESS "node:10256"
#define SERVICE_ADDRESS "node:30000"

enum { NODE_PORT = 10256, SERVICE_PORT = 30000, STEPS_MAX = 32, STEP_MS = 5, RESPONSE_MAX = 4096 };

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

struct rig {
    struct fuzz_world world;
    struct health_ports *ports;
    struct env_stream *clients[STEPS_MAX];
    unsigned count;
    bool is_healthy;
};

static bool is_healthy(void *data)
{
    return ((struct rig *)data)->is_healthy;
}

static void set_node(struct rig *rig, uint8_t flags)
{
    rig->is_healthy = (flags & 1) != 0;
    health_ports_set_node(rig->ports, &(struct health_ports_node){.port = NODE_PORT,
                                          .is_leaving = (flags & 2) != 0,
                                          .is_healthy = is_healthy,
                                          .data = rig});
}

static void run_step(struct rig *rig, struct bytes step)
{
    static const uint16_t numbers[] = {SERVICE_PORT, SERVICE_PORT + 1, NODE_PORT, 0};
    uint8_t letter = fuzz_input_byte(&step);
    uint8_t argument = fuzz_input_byte(&step);

    if (letter == 'n' || letter == 's') { /* A request to the node's port, or the Service's. */
        rig->clients[rig->count] =
            fuzz_stream_open(rig->world.env, letter == 'n' ? NODE_ADDRESS : SERVICE_ADDRESS, NULL);
        fuzz_stream_send(rig->clients[rig->count++], step);
    } else if (letter == 'S' && step.size <= 127) { /* The longest "namespace/name". */
        health_ports_set(rig->ports, step, numbers[argument % 4], argument / 4 % 4);
    } else if (letter == 'N') {
        set_node(rig, argument);
    } else if (letter == 'x') {
        env_stream_destroy(&rig->clients[argument % STEPS_MAX]);
    }
    fuzz_world_run(&rig->world, letter == 'w' ? HEALTH_PORTS_DEADLINE_MS : argument % STEP_MS);
}

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    AUTO(buffer_deinit) struct buffer response = {.size_max = RESPONSE_MAX};
    struct bytes rest = bytes_of(base, size), step;
    struct env_stream *last;
    struct rig rig = {0};

    fuzz_world_init(&rig.world);
    CHECK(health_ports_create(rig.world.env, &rig.ports) == ERR_OK);
    set_node(&rig, 1);
    for (int i = 0; i < STEPS_MAX && fuzz_input_next(&rest, &step); i++) {
        run_step(&rig, step);
    }
    last = fuzz_stream_open(rig.world.env, NODE_ADDRESS, &response);
    fuzz_stream_send(last, bytes_of_string("GET /healthz HTTP/1.1\r\n\r\n"));
    fuzz_world_run(&rig.world, 10 * STEP_MS);
    CHECK(text_begins(buffer_bytes(&response), "HTTP/1.1 "));
    env_stream_destroy(&last);
    health_ports_destroy(&rig.ports);
    while (rig.count > 0) {
        env_stream_destroy(&rig.clients[--rig.count]);
    }
    fuzz_world_deinit(&rig.world);
    return 0;
}
