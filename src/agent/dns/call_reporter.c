/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/dns/call_reporter.h"

#include "agent/c_string.h"
#include "base/auto.h"
#include "base/siphash.h"
#include "base/text.h"
#include "schema/field/field.h"

enum { DAY_MS = 24 * 3600 * 1000, ARENA_MAX = 64 << 10 };

void call_reporter_deinit(struct call_reporter *reporter)
{
    event_recorder_destroy(&reporter->recorder);
}

/* Extract "db.shop" from "db-0.db.shop.svc.cluster.local". Empty if `name` is not a Service's. */
static struct bytes service_of(const char *name)
{
    const char *end = strstr(name, ".svc."), *begin = end;
    int dots = 0;

    if (end == NULL) {
        return bytes_of(NULL, 0);
    }
    while (begin > name && (begin[-1] != '.' || ++dots < 2)) {
        begin--;
    }
    return bytes_of(begin, dots == 0 ? 0 : (size_t)(end - begin));
}

/* Returns NULL if the pod has no controller. */
static const struct doc *controller_of(const struct doc *pod)
{
    FOR_EACH (owner, GET_LIST(pod, Pod.metadata.ownerReferences)) {
        if (GET_BOOL(owner, OwnerReference.controller)) {
            return owner;
        }
    }
    return NULL;
}

static uint32_t hash_of(struct bytes text)
{
    static const uint8_t seed[SIPHASH_KEY_SIZE] = {0};

    return (uint32_t)siphash(seed, text);
}

/* Remember the report and return true, unless it is a duplicate or exceeds a limit. */
static bool admit(struct call_reporter *reporter, struct call_report report)
{
    uint32_t of_namespace = 0, of_owner = 0;

    for (uint32_t i = 0; i < reporter->count; i++) {
        const struct call_report *known = &reporter->reports[i];

        if (known->owner == report.owner && known->service == report.service) {
            return false;
        }
        of_namespace += known->namespace == report.namespace;
        of_owner += known->owner == report.owner;
    }
    if (reporter->count == CALL_REPORTER_MAX || of_namespace >= CALL_REPORTER_NAMESPACE_MAX ||
        of_owner >= CALL_REPORTER_OWNER_MAX) {
        return false;
    }
    reporter->reports[reporter->count++] = report;
    return true;
}

static bool prepare_recorder(struct call_reporter *reporter)
{
    uint64_t now_ms = env_wall_ms(reporter->env);

    if (reporter->recorder != NULL && now_ms < reporter->day_start_ms + DAY_MS) {
        return true;
    }
    event_recorder_destroy(&reporter->recorder);
    reporter->day_start_ms = now_ms;
    reporter->count = 0;
    return event_recorder_create(reporter->env, reporter->client, "cluster-dns", reporter->node,
               &reporter->recorder) == ERR_OK;
}

void call_reporter_note(struct call_reporter *reporter, const struct doc *pod, const char *name)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    const struct doc *metadata = GET(pod, Pod.metadata), *controller = controller_of(pod);
    struct bytes service = service_of(name);
    struct event_about about = {.kind = "Pod",
        .namespace = GET_TEXT(metadata, ObjectMeta.namespace),
        .name = GET_TEXT(controller != NULL ? controller : metadata, ObjectMeta.name),
        .uid = GET_TEXT(controller != NULL ? controller : metadata, ObjectMeta.uid)};

    if (service.size == 0 || !prepare_recorder(reporter) ||
        !admit(reporter,
            (struct call_report){hash_of(about.namespace), hash_of(about.uid), hash_of(service)})) {
        return;
    }
    if (controller != NULL) {
        about.kind = c_string_of(&arena, GET_TEXT(controller, OwnerReference.kind));
        about.api_version = c_string_of(&arena, GET_TEXT(controller, OwnerReference.apiVersion));
    }
    if (about.kind != NULL && (controller == NULL || about.api_version != NULL)) {
        event_recorder_tell(reporter->recorder, &about, false, "ServiceLookup",
            text_format(&arena, "Resolved %.*s.svc", TEXT_OF(service)));
    }
}
