/* SPDX-License-Identifier: Apache-2.0 */
#include "sim/cluster/profile/profile_webhook.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/base64.h"
#include "base/check.h"
#include "base/text.h"
#include "schema/field/field.h"
#include "support/fake_webhook.h"

#define ANNOTATION "profile.reckon.test/webhook"

enum { PATCH_MAX = 1024 };

struct profile_webhook {
    struct fake_webhook server;
    struct webhook_client *clients[SIM_PLANE_SERVERS]; /* NULL until a server's first call. */
    struct webhook_client_metrics *metrics;
    struct seal_keys keys; /* None: the webhook gets no Secrets. */
    struct view *view;     /* NULL: the webhook has a URL, and no Service to look up. */
};

static const char *annotate(const struct doc *request, struct arena *arena)
{
    AUTO(buffer_deinit) struct buffer encoded = {.size_max = PATCH_MAX};
    const char *patch = HAS(tree_at(request, "object"), Object.metadata.annotations)
                            ? "[{\"op\":\"add\",\"path\":\"/metadata/annotations/"
                              "profile.reckon.test~1webhook\",\"value\":\"called\"}]"
                            : "[{\"op\":\"add\",\"path\":\"/metadata/annotations\","
                              "\"value\":{\"" ANNOTATION "\":\"called\"}}]";
    struct bytes response;

    CHECK(base64_encode(bytes_of_string(patch), &encoded) == ERR_OK);
    response = text_format(arena, "\"allowed\":true,\"patchType\":\"JSONPatch\",\"patch\":\"%.*s\"",
        TEXT_OF(buffer_bytes(&encoded)));
    return (const char *)response.base;
}

struct profile_webhook *profile_webhook_create(struct env_sim *sim)
{
    struct profile_webhook *webhook = calloc(1, sizeof *webhook);

    CHECK(webhook != NULL);
    CHECK(webhook_client_metrics_create(&webhook->metrics) == ERR_OK);
    seal_keys_init(&webhook->keys, NULL);
    fake_webhook_init(&webhook->server, sim);
    webhook->server.build_response = annotate;
    return webhook;
}

void profile_webhook_destroy(struct profile_webhook **pointer)
{
    struct profile_webhook *webhook = *pointer;

    *pointer = NULL;
    if (webhook == NULL) {
        return;
    }
    for (int i = 0; i < SIM_PLANE_SERVERS; i++) {
        webhook_client_destroy(&webhook->clients[i]);
    }
    fake_webhook_deinit(&webhook->server);
    seal_keys_deinit(&webhook->keys);
    webhook_client_metrics_destroy(&webhook->metrics);
    free(webhook);
}

static void on_called(struct webhook_batch *batch, enum err result)
{
    struct front_webhook_job *job = LIST_ITEM(batch, struct front_webhook_job, batch);

    job->on_done(job, result);
}

enum err profile_webhook_call(
    struct profile_webhook *webhook, struct sim_server *server, struct front_webhook_job *job)
{
    struct webhook_client **client = &webhook->clients[server->id - 1];
    const struct webhook_client_options options = {.env = job->home,
        .view = &webhook->view,
        .seal_keys = &webhook->keys,
        .metrics = webhook->metrics};

    if (*client == NULL) {
        CHECK(webhook_client_create(&options, client) == ERR_OK);
    }
    job->batch = (struct webhook_batch){
        .cache = job->cache, .timeout_ms = job->timeout_ms, .on_done = on_called};
    return webhook_client_send(*client, &job->batch);
}

void profile_webhook_disconnect(struct profile_webhook *webhook, const struct sim_server *server)
{
    webhook_client_destroy(&webhook->clients[server->id - 1]);
}

void profile_webhook_check(struct cluster_queries *look, const struct change_list *changes)
{
    for (uint32_t i = 0; i < changes->count; i++) {
        const struct change *change = &changes->items[i];

        if (change->before == NULL && kube_sim_is_of(change->after, "pods")) {
            const struct doc pod = kube_sim_read(look, change->after);

            if (!text_is(tree_text(GET(&pod, Pod.metadata.annotations), ANNOTATION), "called")) {
                kube_sim_report(look, "the pod %.*s was created without the webhook",
                    TEXT_OF(GET_TEXT(&pod, Pod.metadata.name)));
            }
        }
    }
}
