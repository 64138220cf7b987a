/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Kubernetes Events about pods and the node, written to the API; repetitions are counted in the
 * Event that is there.
 *
 * Owner    create/destroy; before the client.
 * Thread   loop thread.
 * Limit    EVENT_RECORDER_KEPT_MAX Events are remembered for counting; EVENT_RECORDER_WAITING_MAX
 *          wait to be written, further ones are dropped with a trace.
 */
#ifndef AGENT_EVENT_RECORDER_H
#define AGENT_EVENT_RECORDER_H

#include "agent/pod/event_limit.h"
#include "api/client/api_client.h"

#define EVENT_RECORDER_KEPT_MAX 512
#define EVENT_RECORDER_WAITING_MAX 256

struct event_recorder;

/* Texts are copied. */
struct event_about {
    const char *kind;        /* "Pod", "Node". */
    const char *api_version; /* NULL: "v1". */
    struct bytes namespace, name, uid;
    struct bytes field_path; /* "spec.containers{web}"; empty: none. */
};

MUST_USE enum err event_recorder_create(struct env *env, struct api_client *client,
    const char *component, const char *host, struct event_recorder **out_recorder);

/* Leaves NULL; accepts NULL inside. */
void event_recorder_destroy(struct event_recorder **recorder);

/* Combine and limit similar Events from now on. `limit` must outlive the recorder. */
void event_recorder_set_limit(struct event_recorder *recorder, struct event_limit *limit);

/* Write down what happened. */
void event_recorder_tell(struct event_recorder *recorder, const struct event_about *about,
    bool is_warning, const char *reason, struct bytes message);

/* A Warning about `object`, whose kind and version are in `about`. Accepts a NULL recorder. */
void event_recorder_warn(struct event_recorder *recorder, struct event_about about,
    const struct doc *object, const char *reason, const char *message);

#endif
