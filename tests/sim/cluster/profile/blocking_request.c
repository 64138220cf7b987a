/* SPDX-License-Identifier: Apache-2.0 */
#include "sim/cluster/profile/blocking_request.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/auto.h"
#include "base/check.h"
#include "base/doc_yaml.h"
#include "base/trace.h"

enum { STEP_MS = 5, BODY_MAX = 1024, ARENA_MAX = 1 << 20 };

struct waiting {
    struct kube_sim *kube;
    const char *method, *target;
    struct api_request *request; /* NULL once it is answered. */
};

static void on_answered(void *data, const struct api_outcome *outcome)
{
    struct waiting *waiting = data;

    waiting->request = NULL;
    trace(TRACE_DEBUG, "user", "%s %s: %u", waiting->method, waiting->target, outcome->code);
    if (outcome->result != ERR_OK && waiting->kube->is_calm) {
        oracle_report(waiting->kube->plane->oracle, "%s %s fails with %u: %s", waiting->method,
            waiting->target, outcome->code, outcome->text);
    }
}

void blocking_request_send(
    struct kube_sim *kube, const char *method, const char *target, const struct doc *body)
{
    struct waiting waiting = {.kube = kube, .method = method, .target = target};
    const struct api_ask ask = {.method = method,
        .target = target,
        .content_type = strcmp(method, "PATCH") == 0 ? API_CLIENT_MERGE_PATCH : API_CLIENT_JSON,
        .body = body,
        .on_answered = on_answered,
        .data = &waiting};

    CHECK(api_client_ask(kube->user, &ask, &waiting.request) == ERR_OK);
    while (waiting.request != NULL && sim_plane_fault(kube->plane) == NULL) {
        kube_sim_run(kube, STEP_MS, kube->is_calm);
    }
    api_client_cancel(kube->user, &waiting.request);
}

void blocking_request_format(
    struct kube_sim *kube, const char *method, const char *target, const char *format, ...)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    char text[BODY_MAX];
    struct doc body;
    va_list arguments;
    int size;

    va_start(arguments, format);
    size = vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    CHECK(size < BODY_MAX);
    CHECK(doc_yaml_decode(bytes_of_string(text), &arena, &body, NULL) == ERR_OK);
    blocking_request_send(kube, method, target, &body);
}
