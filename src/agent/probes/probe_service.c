/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/probes/probe_service.h"

#include <stdlib.h>

#include "agent/c_string.h"
#include "base/auto.h"
#include "base/doc_msgpack.h"
#include "base/pack.h"
#include "base/try.h"
#include "base/utf8.h"

enum { ARENA_MAX = 64 << 20 };

struct run {
    struct list link; /* In `running` or `ended`. */
    struct probe_service *service;
    struct network_probe *probe;
    uint64_t id;
};

struct probe_service {
    struct env *env;
    struct child_link *link;
    struct tls_context *tls;
    struct buffer request; /* The parts so far. */
    struct list running, ended;
    struct env_timer *timer; /* Frees the ended runs, which their callback must not do. */
};

static void free_run(struct run *run)
{
    list_remove(&run->link);
    network_probe_destroy(&run->probe);
    free(run);
}

static void free_runs(struct list *runs)
{
    struct list *next;

    for (struct list *link = runs->next; link != runs; link = next) {
        next = link->next;
        free_run(LIST_ITEM(link, struct run, link));
    }
}

static void on_timer_expired(void *data)
{
    free_runs(&((struct probe_service *)data)->ended);
}

static void on_ended(void *data, enum err result, const char *text)
{
    AUTO(buffer_deinit) struct buffer message = {.size_max = CHILD_MESSAGE_MAX};
    struct run *run = data;
    struct probe_service *service = run->service;
    char valid[NETWORK_PROBE_TEXT_MAX - 1];
    struct pack_writer writer;

    pack_writer_init(&writer, &message);
    pack_write_uint(&writer, run->id);
    pack_write_uint(&writer, result);
    pack_write_str(&writer, bytes_of(valid, utf8_mend(bytes_of_string(text), valid, sizeof valid)));
    if (pack_writer_result(&writer) != ERR_OK) {
        child_link_fail(service->link, ERR_NO_MEMORY);
    }
    child_link_send(service->link, PROBE_RESULT, buffer_bytes(&message));
    list_remove(&run->link);
    list_push_back(&service->ended, &run->link);
    env_timer_start(service->timer, 0, 0);
}

static enum err start(struct probe_service *service)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    struct run *run = calloc(1, sizeof *run);
    char address[ENV_ADDRESS_MAX];
    struct pack_reader reader;
    struct doc doc;
    struct network_probe_options options = {.env = service->env,
        .tls = service->tls,
        .request = {.doc = &doc, .address = address},
        .on_ended = on_ended,
        .data = run};

    if (run == NULL) {
        return ERR_NO_MEMORY;
    }
    run->service = service;
    list_push_back(&service->running, &run->link);
    pack_reader_init(&reader, buffer_bytes(&service->request));
    run->id = pack_read_uint(&reader, UINT64_MAX);
    options.request.timeout_ms = pack_read_uint(&reader, UINT64_MAX);
    options.request.is_hook = pack_read_bool(&reader);
    if (!c_string_fill(pack_read_bin(&reader, sizeof address), address, sizeof address)) {
        return ERR_PROTOCOL;
    }
    TRY(doc_msgpack_decode(pack_read_value(&reader), &arena, &doc, NULL));
    TRY(pack_reader_end(&reader));
    buffer_clear(&service->request);
    return network_probe_create(&options, &run->probe);
}

static enum err cancel(struct probe_service *service, struct bytes content)
{
    struct pack_reader reader;
    uint64_t id;

    pack_reader_init(&reader, content);
    id = pack_read_uint(&reader, UINT64_MAX);
    for (struct list *link = service->running.next; link != &service->running; link = link->next) {
        struct run *run = LIST_ITEM(link, struct run, link);

        if (run->id == id) {
            free_run(run);
            break;
        }
    }
    return pack_reader_end(&reader);
}

static enum err on_message(void *data, uint8_t type, struct bytes content)
{
    struct probe_service *service = data;

    if (type == PROBE_CANCEL) {
        return cancel(service, content);
    }
    if (type != PROBE_PART && type != PROBE_START) {
        return ERR_PROTOCOL;
    }
    TRY(buffer_append(&service->request, content.base, content.size));
    return type == PROBE_START ? start(service) : ERR_OK;
}

enum err probe_service_create(struct env *env, struct child_link *link, struct tls_context *tls,
    struct probe_service **out_service)
{
    struct probe_service *service = calloc(1, sizeof *service);

    if (service == NULL ||
        env_timer_create(env, on_timer_expired, service, &service->timer) != ERR_OK) {
        free(service);
        return ERR_NO_MEMORY;
    }
    service->env = env;
    service->link = link;
    service->tls = tls;
    buffer_init(&service->request, PROBE_REQUEST_MAX);
    list_init(&service->running);
    list_init(&service->ended);
    child_link_listen(link, on_message, service);
    *out_service = service;
    return ERR_OK;
}

void probe_service_destroy(struct probe_service **service)
{
    if (*service == NULL) {
        return;
    }
    free_runs(&(*service)->running);
    free_runs(&(*service)->ended);
    env_timer_destroy(&(*service)->timer);
    buffer_deinit(&(*service)->request);
    free(*service);
    *service = NULL;
}
