/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage_limits.h"

#include <stdio.h>

#include "base/text.h"
#include "schema/quantity.h"
#include "schema/tree.h"

#define NANOS 1000000000

/* A limit of 0 is none. */
static bool read_limit(struct bytes text, struct quantity *out_limit)
{
    return text.size > 0 && quantity_parse(text, out_limit) == ERR_OK && out_limit->nanos > 0;
}

static bool read_limit_of_volume(const struct doc *volume, struct quantity *out_limit)
{
    const struct doc *empty = tree_at(volume, "emptyDir");

    return tree_text(empty, "medium").size == 0 &&
           read_limit(tree_text(empty, "sizeLimit"), out_limit);
}

static bool read_limit_of_container(
    const struct pod_spec_container *container, struct quantity *out_limit)
{
    const struct doc *limits = tree_at(container->doc, "resources.limits");

    return !container->is_ephemeral &&
           read_limit(tree_text(limits, "ephemeral-storage"), out_limit);
}

bool storage_limits_are_of_containers(const struct pod_spec *spec)
{
    struct quantity limit;

    for (uint32_t i = 0; i < spec->count; i++) {
        if (read_limit_of_container(&spec->containers[i], &limit)) {
            return true;
        }
    }
    return false;
}

bool storage_limits_are_set(const struct pod_spec *spec)
{
    const struct doc *volumes = tree_at(spec->pod, "spec.volumes");
    struct quantity limit;

    for (uint32_t i = 0; i < tree_count(volumes); i++) {
        if (read_limit_of_volume(&volumes->elements[i], &limit)) {
            return true;
        }
    }
    return storage_limits_are_of_containers(spec);
}

static bool is_above(uint64_t bytes, const struct quantity *limit)
{
    return (__int128)bytes * NANOS > limit->nanos;
}

static bool has_full_volume(
    const struct pod_spec *spec, const struct pod_use *use, char out_message[POD_MESSAGE_MAX])
{
    const struct doc *volumes = tree_at(spec->pod, "spec.volumes");

    for (uint32_t i = 0; i < tree_count(volumes) && i < VOLUMES_COUNT_MAX; i++) {
        struct bytes name = tree_text(&volumes->elements[i], "name");
        char text[QUANTITY_TEXT_MAX];
        struct quantity limit;

        if (read_limit_of_volume(&volumes->elements[i], &limit) &&
            is_above(use->volumes[i], &limit)) {
            snprintf(out_message, POD_MESSAGE_MAX,
                "Usage of EmptyDir volume \"%.*s\" exceeds the limit \"%.*s\". ", TEXT_OF(name),
                (int)quantity_write(&limit, text), text);
            return true;
        }
    }
    return false;
}

/* What the containers may write together: as much as those that run side by side, or an init
 * container that runs before them beside the sidecars that are there by then. */
static struct quantity sum_limits(const struct pod_spec *spec)
{
    struct quantity sum = {0};
    struct quantity peak = {0};

    for (uint32_t i = 0; i < spec->count; i++) {
        const struct pod_spec_container *container = &spec->containers[i];
        struct quantity limit, beside;

        if (!read_limit_of_container(container, &limit)) {
            continue;
        }
        beside = quantity_add(&sum, &limit);
        if (!container->is_init || container->is_sidecar) {
            sum = beside;
        } else if (quantity_compare(&beside, &peak) > 0) {
            peak = beside;
        }
    }
    return quantity_compare(&sum, &peak) > 0 ? sum : peak;
}

static bool has_full_containers(
    const struct pod_spec *spec, const struct pod_use *use, char out_message[POD_MESSAGE_MAX])
{
    struct quantity limit = sum_limits(spec);
    char text[QUANTITY_TEXT_MAX];
    uint64_t bytes = 0;

    for (uint32_t i = 0; i < VOLUMES_COUNT_MAX; i++) {
        bytes += use->volumes[i];
    }
    for (uint32_t i = 0; i < spec->count; i++) {
        bytes += use->containers[i].disk;
    }
    if (limit.nanos > 0 && is_above(bytes, &limit)) {
        snprintf(out_message, POD_MESSAGE_MAX,
            "Pod ephemeral local storage usage exceeds the total limit of containers %.*s. ",
            (int)quantity_write(&limit, text), text);
        return true;
    }
    for (uint32_t i = 0; i < spec->count; i++) {
        const struct pod_spec_container *container = &spec->containers[i];

        if (read_limit_of_container(container, &limit) &&
            is_above(use->containers[i].disk, &limit)) {
            snprintf(out_message, POD_MESSAGE_MAX,
                "Container %.*s exceeded its local ephemeral storage limit \"%.*s\". ",
                TEXT_OF(container->name), (int)quantity_write(&limit, text), text);
            return true;
        }
    }
    return false;
}

bool storage_limits_are_exceeded(
    const struct pod_spec *spec, const struct pod_use *use, char out_message[POD_MESSAGE_MAX])
{
    return has_full_volume(spec, use, out_message) || has_full_containers(spec, use, out_message);
}
