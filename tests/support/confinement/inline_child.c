/* SPDX-License-Identifier: Apache-2.0 */
#include "support/confinement/inline_child.h"

#include <stdio.h>

#include "agent/dns/child/dns_service.h"
#include "agent/network/health/health_service.h"
#include "agent/probes/probe_service.h"
#include "base/check.h"

void inline_child_kill(struct inline_child *child)
{
    dns_service_destroy(&child->dns);
    health_service_destroy(&child->health);
    probe_service_destroy(&child->probes);
    child_link_destroy(&child->link);
}

static void on_closed(void *data, enum err cause)
{
    (void)cause;
    inline_child_kill(data);
}

static enum err ignore(void *data, uint8_t type, struct bytes content)
{
    (void)data, (void)type, (void)content;
    return ERR_OK;
}

static void on_accepted(void *data, struct env_stream *stream)
{
    struct inline_child *child = data;
    const struct child_link_options options = {.env = child->env,
        .stream = stream,
        .sends_heartbeats = child->kind != INLINE_SCRIPTED,
        .on_closed = on_closed,
        .data = child};

    inline_child_kill(child);
    child->starts++;
    child->stream = stream;
    CHECK(child_link_create(&options, &child->link) == ERR_OK);
    child_link_send(child->link, CHILD_READY, bytes_of("\0", 2));
    if (child->kind == INLINE_DNS) {
        CHECK(dns_service_create(child->env, child->link, &child->dns) == ERR_OK);
    } else if (child->kind == INLINE_HEALTH) {
        CHECK(health_service_create(child->env, child->link, NULL, &child->health) == ERR_OK);
    } else if (child->kind == INLINE_PROBES) {
        CHECK(probe_service_create(child->env, child->link, child->tls, &child->probes) == ERR_OK);
    } else {
        child_link_listen(child->link, ignore, NULL);
    }
}

static void on_connected(void *data, enum err result)
{
    (void)data;
    CHECK(result == ERR_OK);
}

static enum err start(struct child_launcher *launcher, struct env *env,
    struct env_stream **out_stream, struct error *error)
{
    const struct inline_child *child = LIST_ITEM(launcher, struct inline_child, launcher.child);

    return env_connect(
        env, env_listener_address(child->listener), on_connected, NULL, out_stream, error);
}

static int stop(struct child_launcher *launcher)
{
    inline_child_kill(LIST_ITEM(launcher, struct inline_child, launcher.child));
    return 1;
}

void inline_child_init(struct inline_child *child, struct env *env, const char *host)
{
    char address[ENV_ADDRESS_MAX];

    *child = (struct inline_child){.kind = child->kind,
        .env = env,
        .launcher.child = {.name = "child", .start = start, .stop = stop}};
    (void)snprintf(address, sizeof address, "%s:0", host);
    CHECK(env_listen(env, address, on_accepted, child, &child->listener, NULL) == ERR_OK);
}

void inline_child_deinit(struct inline_child *child)
{
    inline_child_kill(child);
    env_listener_destroy(&child->listener);
    tls_context_destroy(&child->tls);
}

static void on_failed(void *data, const char *name, const char *text)
{
    struct inline_child *child = data;

    (void)name;
    child->failures++;
    (void)snprintf(child->failure, sizeof child->failure, "%s", text);
}

struct child_observer inline_child_observer(struct inline_child *child)
{
    return (struct child_observer){.on_failed = on_failed, .data = child};
}
