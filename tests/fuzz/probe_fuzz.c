/* SPDX-License-Identifier: Apache-2.0 */
/* A probe or hook ends exactly once, whatever its container answers over HTTP or gRPC. The first
 * part is the pod, and the others are the responses (fuzz_world.h). */
#include "agent/probes/handler.h"
#include "agent/probes/probe_relay.h"
#include "base/auto.h"
#include "base/check.h"
#include "support/confinement/inline_child.h"
#include "support/fuzzing/fuzz_input.h"
#include "support/fuzzing/fuzz_world.h"

enum { TIMEOUT_MS = 1000, ARENA_MAX = 16 << 20 };

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

static void on_ended(void *data, enum err result, const char *text)
{
    CHECK(strlen(text) < HANDLER_TEXT_MAX);
    CHECK(result == ERR_OK || text[0] != '\0');
    ++*(unsigned *)data;
}

static void run(const struct doc *container, const char *path, struct bytes script)
{
    struct fuzz_world world;
    struct inline_child child = {.kind = INLINE_PROBES};
    struct list commands;
    struct handler *handler = NULL;
    unsigned ended = 0;
    struct handler_options options = {.runtime = &world.runtime,
        .doc = doc_lookup(container, path),
        .ports = doc_lookup(container, "ports"),
        .variables = doc_lookup(container, "env"),
        .is_hook = strchr(path, '.') != NULL,
        .container_id = "c",
        .address = "node",
        .commands = &commands,
        .timeout_ms = TIMEOUT_MS,
        .on_ended = on_ended,
        .data = &ended};
    uint8_t outcome = script.size > 0 ? script.base[0] : 0;

    if (options.doc == NULL) {
        return;
    }
    fuzz_world_init(&world);
    list_init(&commands);
    world.script = script;
    options.env = world.env;
    inline_child_init(&child, world.env, "node");
    CHECK(probe_relay_create(world.env, &child.launcher.child, inline_child_observer(&child),
              &options.probes) == ERR_OK);
    if (handler_create(&options, &handler) == ERR_OK) {
        CHECK(ended == 0);
        fuzz_world_run(&world, (outcome & 4) != 0 ? TIMEOUT_MS + 1 : 1);
        fuzz_world_end_command(&world, outcome & 1, outcome & 2);
        fuzz_world_run(&world, 5 * TIMEOUT_MS); /* An unread body is tried three times. */
        CHECK(ended == 1 || (ended == 0 && doc_lookup(options.doc, "sleep") != NULL));
    }
    handler_destroy(&handler);
    CHECK(child.failures == 0);
    probe_relay_destroy(&options.probes);
    inline_child_deinit(&child);
    handler_commands_free(&commands);
    fuzz_world_deinit(&world);
}

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    struct bytes rest = bytes_of(base, size);
    struct doc pod;

    if (fuzz_input_object(&rest, KIND_POD, &arena, &pod)) {
        run(doc_lookup(&pod, "spec.containers.0"), "livenessProbe", rest);
        run(doc_lookup(&pod, "spec.containers.0"), "lifecycle.preStop", rest);
    }
    return 0;
}
