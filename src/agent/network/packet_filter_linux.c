/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/network/packet_filter_linux.h"

#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>

#include "agent/network/guard_table_linux.h"
#include "agent/network/nftables_linux.h"
#include "agent/network/table_listing_linux.h"
#include "agent/network/udp_flows_linux.h"
#include "base/check.h"
#include "base/list.h"
#include "base/text.h"
#include "base/trace.h"

struct filter {
    struct packet_filter filter;
    struct env_worker *worker;
    struct guard_table guards[2]; /* IPv4 and IPv6; used by the worker only. */
};

struct call {
    struct env_job job;
    struct buffer text, listing;
    const char *table; /* The table to list. */
    struct filter *filter;
    bool is_v6; /* The family and the bridge to guard. */
    char bridge[IF_NAMESIZE];
    struct error error;
    packet_filter_answered_fn on_answered;
    void *data;
};

static struct filter *filter_of(struct packet_filter *filter)
{
    return LIST_ITEM(filter, struct filter, filter);
}

static void run_call(struct env_job *job)
{
    struct call *call = LIST_ITEM(job, struct call, job);
    const char *text = (const char *)call->text.base;

    /* A marker would turn a query into a change. */
    call->error.code = text_begins(buffer_bytes(&call->text), "list ")
                           ? nftables_run(text, &call->error)
                           : nftables_run_marked(text, &call->error);
}

static void answer_call(struct env_job *job)
{
    struct call *call = LIST_ITEM(job, struct call, job);

    call->on_answered(call->data, &call->error, buffer_bytes(&call->listing));
    buffer_deinit(&call->text);
    buffer_deinit(&call->listing);
    free(call);
}

static void ask(struct packet_filter *filter, struct buffer *text,
    packet_filter_answered_fn on_answered, void *data)
{
    struct call *call = calloc(1, sizeof *call);

    CHECK(call != NULL);
    CHECK(text->size > 0 && text->base[text->size - 1] == '\0');
    call->job = (struct env_job){.run = run_call, .on_done = answer_call};
    call->text = *text;
    call->on_answered = on_answered;
    call->data = data;
    buffer_init(text, text->size_max);
    env_worker_submit(filter_of(filter)->worker, &call->job);
}

static void run_list(struct env_job *job)
{
    struct call *call = LIST_ITEM(job, struct call, job);

    call->error.code = table_listing_read(call->table, &call->listing, &call->error);
}

static void list(struct packet_filter *filter, const char *table,
    packet_filter_answered_fn on_answered, void *data)
{
    struct call *call = calloc(1, sizeof *call);

    CHECK(call != NULL);
    *call = (struct call){.job = {.run = run_list, .on_done = answer_call},
        .table = table,
        .on_answered = on_answered,
        .data = data};
    buffer_init(&call->listing, PACKET_FILTER_LISTING_MAX);
    env_worker_submit(filter_of(filter)->worker, &call->job);
}

static void run_forget(struct env_job *job)
{
    struct call *call = LIST_ITEM(job, struct call, job);

    if (udp_flows_forget((const struct udp_end *)(const void *)call->text.base,
            call->text.size / sizeof(struct udp_end), &call->error) != ERR_OK) {
        trace(TRACE_WARNING, "balancer", "%s", call->error.text);
    }
}

static void end_forget(struct env_job *job)
{
    struct call *call = LIST_ITEM(job, struct call, job);

    buffer_deinit(&call->text);
    free(call);
}

static void forget(struct packet_filter *filter, struct buffer *ends)
{
    struct call *call = calloc(1, sizeof *call);

    CHECK(call != NULL);
    call->job = (struct env_job){.run = run_forget, .on_done = end_forget};
    call->text = *ends;
    buffer_init(ends, ends->size_max);
    env_worker_submit(filter_of(filter)->worker, &call->job);
}

static void run_guard(struct env_job *job)
{
    struct call *call = LIST_ITEM(job, struct call, job);

    if (guard_table_open(&call->filter->guards[call->is_v6], call->is_v6, call->bridge,
            &call->error) != ERR_OK) {
        trace(TRACE_WARNING, "balancer",
            "NetworkPolicies will lapse briefly if the rules are flushed (needs Linux 5.13): %s",
            call->error.text);
    }
}

static void guard(struct packet_filter *filter, bool is_v6, const char *bridge)
{
    struct call *call = calloc(1, sizeof *call);

    CHECK(call != NULL);
    *call = (struct call){.job = {.run = run_guard, .on_done = end_forget},
        .is_v6 = is_v6,
        .filter = filter_of(filter)};
    (void)snprintf(call->bridge, sizeof call->bridge, "%s", bridge);
    env_worker_submit(call->filter->worker, &call->job);
}

static void destroy(struct packet_filter *packet_filter)
{
    struct filter *filter = filter_of(packet_filter);

    env_worker_destroy(&filter->worker);
    guard_table_close(&filter->guards[0]);
    guard_table_close(&filter->guards[1]);
    free(filter);
}

static const struct packet_filter_ops filter_ops = {
    .ask = ask, .list = list, .forget = forget, .guard = guard, .destroy = destroy};

enum err packet_filter_linux_create(
    struct env *env, struct packet_filter **out_filter, struct error *error)
{
    struct filter *filter = calloc(1, sizeof *filter);
    enum err err = filter == NULL ? ERR_NO_MEMORY : ERR_OK;

    if (err == ERR_OK) {
        filter->filter.ops = &filter_ops;
        err = env_worker_create(env, "reckon-filter", &filter->worker);
    }
    if (err != ERR_OK) {
        free(filter);
        return error_set(error, err, "cannot start the nftables worker: %s", err_text(err));
    }
    *out_filter = &filter->filter;
    return ERR_OK;
}
