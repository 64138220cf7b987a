/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/probes/probe_relay.h"

#include <stdio.h>
#include <stdlib.h>

#include "agent/back_off.h"
#include "agent/c_string.h"
#include "agent/probes/probe_service.h"
#include "base/check.h"
#include "base/doc_msgpack.h"
#include "base/env_address.h"
#include "base/ip.h"
#include "base/pack.h"
#include "base/try.h"

struct probe_call {
    struct list link; /* In probe_relay.calls until it has ended. */
    struct probe_relay *relay;
    uint64_t id;
    struct buffer request;
    char address[ENV_ADDRESS_MAX];
    bool is_hook;
    bool is_sent;     /* To the child that runs now. */
    bool is_suspect;  /* It was running when a child failed. */
    bool is_repeated; /* It has failed once with outdated resolver files. */
    struct back_off back_off;
    network_probe_ended_fn on_ended;
    void *data;
};

struct probe_relay {
    struct child_supervisor child;
    struct list calls;
    uint64_t last_id;
    bool is_restarting;
};

static struct probe_call *call_of(struct list *link)
{
    return LIST_ITEM(link, struct probe_call, link);
}

static void send_call(struct probe_call *call)
{
    struct child_link *link = call->relay->child.link;

    for (size_t at = 0; at < call->request.size; at += CHILD_MESSAGE_MAX) {
        child_link_send(link,
            call->request.size - at > CHILD_MESSAGE_MAX ? PROBE_PART : PROBE_START,
            buffer_rest(&call->request, at, CHILD_MESSAGE_MAX));
    }
    call->is_sent = link != NULL;
}

/* Called when a suspect has ended, and at each heartbeat, so that a slow one delays the others only
 * briefly. */
static void send_next_suspect(struct probe_relay *relay)
{
    const uint64_t now_ms = env_now_ms(relay->child.env);

    for (struct list *link = relay->calls.next; link != &relay->calls; link = link->next) {
        struct probe_call *call = call_of(link);

        if (call->is_suspect && !call->is_sent &&
            now_ms - call->back_off.tried_ms >= call->back_off.delay_ms) {
            send_call(call);
            return;
        }
    }
}

static void on_started(void *data)
{
    struct probe_relay *relay = data;

    relay->is_restarting = false;
    for (struct list *link = relay->calls.next; link != &relay->calls; link = link->next) {
        if (!call_of(link)->is_suspect) {
            send_call(call_of(link));
        }
    }
    send_next_suspect(relay);
}

static void hold_back(struct probe_call *call)
{
    char text[2 * ENV_ADDRESS_MAX];

    back_off_grow(&call->back_off, env_now_ms(call->relay->child.env));
    (void)snprintf(text, sizeof text,
        "the probe or hook for %s is delayed, because " PROBE_SERVICE_NAME
        " has failed repeatedly while running it",
        call->address);
    child_supervisor_warn(&call->relay->child, text);
}

static void on_stopped(void *data, bool has_failed)
{
    struct probe_relay *relay = data;

    for (struct list *link = relay->calls.next; link != &relay->calls; link = link->next) {
        struct probe_call *call = call_of(link);

        if (has_failed && call->is_sent && call->is_suspect) {
            hold_back(call);
        }
        call->is_suspect |= has_failed && call->is_sent;
        call->is_sent = false;
    }
}

static struct probe_call *find_sent(struct probe_relay *relay, uint64_t id)
{
    for (struct list *link = relay->calls.next; link != &relay->calls; link = link->next) {
        if (call_of(link)->id == id && call_of(link)->is_sent) {
            return call_of(link);
        }
    }
    return NULL;
}

/* Only a host name needs the resolver's files. */
static bool needs_new_child(struct probe_relay *relay, const char *address)
{
    struct child_launcher *launcher = relay->child.launcher;
    char host[ENV_HOST_MAX];
    struct ip ip;
    uint16_t port;

    return relay->child.link != NULL && launcher->is_outdated != NULL &&
           env_address_split(address, host, &port, NULL) == ERR_OK &&
           !ip_read(bytes_of_string(host), &ip) && launcher->is_outdated(launcher);
}

static void replace_child(struct probe_relay *relay)
{
    relay->is_restarting = true;
    child_supervisor_restart(&relay->child);
}

static enum err take_result(struct probe_relay *relay, struct bytes content)
{
    char text[NETWORK_PROBE_TEXT_MAX];
    struct pack_reader reader;
    struct probe_call *call;
    enum err result;

    pack_reader_init(&reader, content);
    call = find_sent(relay, pack_read_uint(&reader, relay->last_id));
    result = (enum err)pack_read_uint(&reader, ERR_COUNT - 1);
    if (!c_string_fill(pack_read_str(&reader, sizeof text), text, sizeof text) ||
        pack_reader_end(&reader) != ERR_OK) {
        return ERR_PROTOCOL;
    }
    if (call == NULL) {
        return ERR_OK; /* It was cancelled. */
    }
    call->is_sent = false;
    if (result != ERR_OK && !call->is_repeated && needs_new_child(relay, call->address)) {
        call->is_repeated = true;
        replace_child(relay);
        return ERR_OK;
    }
    list_remove(&call->link);
    if (call->is_suspect) {
        send_next_suspect(relay);
    }
    call->on_ended(call->data, result, text);
    return ERR_OK;
}

static enum err on_message(void *data, uint8_t type, struct bytes content)
{
    if (type == CHILD_LINK_HEARTBEAT) {
        send_next_suspect(data);
        return ERR_OK;
    }
    return type == PROBE_RESULT ? take_result(data, content) : ERR_PROTOCOL;
}

enum err probe_relay_create(struct env *env, struct child_launcher *launcher,
    struct child_observer observer, struct probe_relay **out_relay)
{
    static const struct child_supervisor_hooks hooks = {on_started, on_message, on_stopped};
    struct probe_relay *relay = calloc(1, sizeof *relay);

    if (relay == NULL) {
        return ERR_NO_MEMORY;
    }
    list_init(&relay->calls);
    relay->child = (struct child_supervisor){
        .env = env, .launcher = launcher, .observer = observer, .hooks = &hooks, .data = relay};
    if (child_supervisor_init(&relay->child) != ERR_OK) {
        probe_relay_destroy(&relay);
        return ERR_NO_MEMORY;
    }
    child_supervisor_restart(&relay->child);
    *out_relay = relay;
    return ERR_OK;
}

void probe_relay_destroy(struct probe_relay **relay)
{
    if (*relay == NULL) {
        return;
    }
    CHECK(list_is_empty(&(*relay)->calls));
    child_supervisor_deinit(&(*relay)->child);
    free(*relay);
    *relay = NULL;
}

static enum err encode(struct probe_call *call, const struct network_probe_request *request)
{
    struct pack_writer writer;

    buffer_init(&call->request, PROBE_REQUEST_MAX);
    pack_writer_init(&writer, &call->request);
    pack_write_uint(&writer, call->id);
    pack_write_uint(&writer, request->timeout_ms);
    pack_write_bool(&writer, request->is_hook);
    pack_write_bin(&writer, bytes_of_string(call->address));
    TRY(pack_writer_result(&writer));
    return doc_msgpack_encode(request->doc, DOC_WALK_CANONICAL, &call->request);
}

static bool is_running_hook(struct probe_relay *relay)
{
    for (struct list *link = relay->calls.next; link != &relay->calls; link = link->next) {
        if (call_of(link)->is_hook && call_of(link)->is_sent) {
            return true;
        }
    }
    return false;
}

enum err probe_call_create(struct probe_relay *relay, const struct network_probe_request *request,
    network_probe_ended_fn on_ended, void *data, struct probe_call **out_call)
{
    struct probe_call *call = calloc(1, sizeof *call);
    enum err err;

    if (call == NULL) {
        return ERR_NO_MEMORY;
    }
    *call = (struct probe_call){.relay = relay,
        .id = ++relay->last_id,
        .is_hook = request->is_hook,
        .on_ended = on_ended,
        .data = data};
    (void)snprintf(call->address, sizeof call->address, "%s", request->address);
    list_push_back(&relay->calls, &call->link);
    err = encode(call, request);
    if (err != ERR_OK) {
        probe_call_destroy(&call);
        return err;
    }
    /* A new child would repeat the running hooks, so then the old one tries first. */
    if (needs_new_child(relay, call->address) && !is_running_hook(relay)) {
        replace_child(relay);
    }
    if (!relay->is_restarting) {
        send_call(call);
    }
    *out_call = call;
    return ERR_OK;
}

void probe_call_destroy(struct probe_call **call)
{
    uint8_t id[PACK_UINT_SIZE_MAX];

    if (*call == NULL) {
        return;
    }
    if ((*call)->is_sent) {
        child_link_send((*call)->relay->child.link, PROBE_CANCEL,
            bytes_of(id, (size_t)(pack_put_uint(id, (*call)->id) - id)));
    }
    list_remove(&(*call)->link);
    buffer_deinit(&(*call)->request);
    free(*call);
    *call = NULL;
}
