/* SPDX-License-Identifier: Apache-2.0 */
/* The volumes of a pod: no file leaves its volume. The parts are the pod, and then the ConfigMap,
 * the Secret and the claim that answer all of its references. */
#include "agent/host/host_facts.h"
#include "agent/volumes/volume_plan.h"
#include "base/auto.h"
#include "base/check.h"
#include "base/doc_yaml.h"
#include "base/text.h"
#include "schema/tree.h"
#include "support/fuzzing/fuzz_input.h"

enum { VOLUMES_MAX = 8, ARENA_MAX = 64 << 20 };

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

struct objects {
    struct doc pod, claim;
    struct doc documents[VOLUME_PART_PERSISTENT + 1];
    const struct doc *answers[VOLUME_PART_PERSISTENT + 1]; /* NULL: the object is missing. */
};

static void check_path(const char *path)
{
    struct bytes rest = bytes_of_string(path), part;

    CHECK(rest.size > 0 && rest.size <= VOLUME_FILE_PATH_MAX);
    CHECK(!text_begins(rest, "..")); /* Such names are the agent's own. */
    while (text_next(&rest, '/', &part)) {
        CHECK(part.size > 0 && !text_is(part, ".."));
    }
}

static void plan_volume(const struct objects *objects, const struct doc *volume)
{
    static const struct host_facts host = {.cpu_millis = 2000, .memory = 1 << 30, .disk = 1 << 30};
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    const struct doc *pod = &objects->pod;
    struct error error = {0};
    struct volume_plan plan;
    struct volume_file *files;
    size_t count;
    bool leads_on;

    if (volume_plan_make(pod, volume, &arena, &plan, &error) != ERR_OK) {
        CHECK(error.text[0] != '\0');
        return;
    }
    CHECK(strchr(plan.name, '/') == NULL && plan.name[0] != '.');
    plan.host = &host;
    (void)volume_plan_is_used(pod, bytes_of_string(plan.name), "volumeMounts");
    CHECK(volume_plan_memory_size(pod, &plan) <= (uint64_t)host.memory);
    for (size_t i = 0; i < plan.parts_count; i++) {
        plan.parts[i].answer = objects->answers[plan.parts[i].kind];
        (void)!volume_plan_follow(pod, &plan.parts[i], &objects->claim, &arena, &leads_on, &error);
    }
    if (plan.type != VOLUME_FILES ||
        volume_plan_files(pod, &plan, &arena, &files, &count, &error) != ERR_OK) {
        return;
    }
    for (size_t i = 0; i < count; i++) {
        check_path(files[i].path);
        CHECK(files[i].mode <= 0777);
    }
}

static void read_answer(struct objects *objects, enum volume_part_kind part, enum builtin kind,
    struct bytes *rest, struct arena *arena)
{
    if (fuzz_input_object(rest, kind, arena, &objects->documents[part])) {
        objects->answers[part] = &objects->documents[part];
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    struct bytes rest = bytes_of(base, size);
    struct objects objects = {0};
    const struct doc *volumes;

    if (!fuzz_input_object(&rest, KIND_POD, &arena, &objects.pod)) {
        return 0;
    }
    read_answer(&objects, VOLUME_PART_CONFIG_MAP, KIND_CONFIG_MAP, &rest, &arena);
    read_answer(&objects, VOLUME_PART_SECRET, KIND_SECRET, &rest, &arena);
    (void)fuzz_input_object(&rest, KIND_PERSISTENT_VOLUME_CLAIM, &arena, &objects.claim);
    CHECK(doc_yaml_decode(bytes_of_string("status: {token: t}"), &arena,
              &objects.documents[VOLUME_PART_TOKEN], NULL) == ERR_OK);
    objects.answers[VOLUME_PART_TOKEN] = &objects.documents[VOLUME_PART_TOKEN];
    (void)volume_storage(doc_lookup(&objects.claim, "status.capacity"));
    volumes = doc_lookup(&objects.pod, "spec.volumes");
    for (uint32_t i = 0; i < tree_count(volumes) && i < VOLUMES_MAX; i++) {
        plan_volume(&objects, &volumes->elements[i]);
    }
    return 0;
}
