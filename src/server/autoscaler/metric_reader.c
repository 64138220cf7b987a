/* SPDX-License-Identifier: Apache-2.0 */
#include "server/autoscaler/metric_reader.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/auto.h"
#include "base/base64.h"
#include "base/check.h"
#include "base/map.h"
#include "base/text.h"
#include "base/trace.h"
#include "base/try.h"
#include "base/uuid.h"
#include "controllers/autoscaler/autoscaler_metric.h"
#include "controllers/autoscaler/autoscaler_sample.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "server/autoscaler/metric_query.h"
#include "state/object_doc.h"
#include "state/object_peek.h"
#include "state/view_resource.h"

#define MEASUREMENTS "/apis/reckon.dev/v1/measurements"
#define PREFIX AUTOSCALER_SAMPLE_PREFIX
#define TOO_LARGE "the values of the HPA's metrics exceed 256 KiB"

enum {
    WORK_MAX = 64 << 20,
    TARGET_MAX = 160,
    NAME_SIZE = sizeof PREFIX + UUID_TEXT_SIZE,
    STEP_MS = 50,   /* Between two steps, while there is work. */
    WALK_MS = 1000, /* From the end of a walk to the next. */
    STEP_OBJECTS_MAX = 2048,
    STEP_POLLS_MAX = 64,
    GATHER_MS = 1000, /* For how long a sample waits for the others of its HPA. */
    WRITES_MAX = 2 * API_CLIENT_CALLS_MAX,
    CLEANUP_MS = 60000,
    DELETIONS_MAX = 64,
    WARNING_MS = 60000
};

static const struct {
    const char *path, *name;
} apis[] = {{"/apis/custom.metrics.k8s.io/v1beta1/", "v1beta1.custom.metrics.k8s.io"},
    {"/apis/custom.metrics.k8s.io/v1beta2/", "v1beta2.custom.metrics.k8s.io"},
    {"/apis/external.metrics.k8s.io/v1beta1/", "v1beta1.external.metrics.k8s.io"},
    {"/apis/external.metrics.k8s.io/v1beta2/", "v1beta2.external.metrics.k8s.io"}};

enum { APIS = sizeof apis / sizeof apis[0] };

/* A custom or external metric of an HPA. */
struct query {
    struct list link; /* In autoscaler.queries. */
    struct autoscaler *autoscaler;
    struct metric_request request;
    struct buffer path;
    enum autoscaler_metric_type type;
    struct autoscaler_sample asked; /* The metric, and the target as it was before the request. */
    struct autoscaler_sample sample;
    struct buffer value; /* Of `sample`; empty before the first one. */
};

struct autoscaler {
    struct list link; /* In metric_reader.unpublished, or alone. */
    struct metric_reader *reader;
    uint8_t uid[OBJECT_UID_SIZE];
    uint64_t spec_hash;
    uint64_t revision; /* From which `spec_hash` is. */
    uint64_t walk;     /* The last one that saw it. */
    uint64_t due_ms;
    uint64_t changed_ms; /* When the oldest unpublished sample arrived; 0: there is none. */
    struct list queries;
    struct api_request *write;
};

struct metric_reader {
    struct metric_reader_options options;
    struct env *env;
    struct api_client *client;
    struct metric_adapter *adapters[APIS];
    struct env_timer *timer;
    uint8_t seed[SIPHASH_KEY_SIZE];
    struct map autoscalers; /* By UID. */
    struct object_key_bytes walked_to;
    uint64_t walk;
    uint64_t walk_ms, cleanup_ms, warning_ms; /* When the next ones are due or allowed. */
    struct list unpublished;
    unsigned writes, deletions; /* Requests in flight. */
};

/* -- Publishing -------------------------------------------------------------------------------- */

static enum err encode_samples(const struct autoscaler *autoscaler, struct buffer *out)
{
    AUTO(buffer_deinit) struct buffer too_large = {.size_max = 2 * sizeof TOO_LARGE};
    const struct list *queries = &autoscaler->queries;
    struct pack_writer writer;
    size_t room = AUTOSCALER_SAMPLE_VALUES_MAX;
    uint32_t count = 0;

    pack_writer_init(&writer, &too_large);
    pack_write_str(&writer, bytes_of_string(TOO_LARGE));
    TRY(pack_writer_result(&writer));
    for (struct list *link = queries->next; link != queries; link = link->next) {
        count += LIST_ITEM(link, struct query, link)->value.size > 0;
    }
    pack_writer_init(&writer, out);
    autoscaler_sample_begin(&writer, count);
    for (struct list *link = queries->next; link != queries; link = link->next) {
        const struct query *query = LIST_ITEM(link, struct query, link);
        struct autoscaler_sample sample = query->sample;
        bool fits = query->value.size <= room;

        sample.value = buffer_bytes(fits ? &query->value : &too_large);
        room -= fits ? query->value.size : 0;
        if (query->value.size > 0) {
            autoscaler_sample_write(&writer, &sample);
        }
    }
    return pack_writer_result(&writer);
}

/* The next poll writes again. Until that succeeds, the HPA reports that samples are missing. */
static void warn(struct metric_reader *reader, const char *text)
{
    if (env_now_ms(reader->env) >= reader->warning_ms) {
        reader->warning_ms = env_now_ms(reader->env) + WARNING_MS;
        trace(TRACE_WARNING, "autoscaler", "cannot publish an autoscaler's metrics: %s", text);
    }
}

static void on_created(void *data, const struct api_outcome *outcome);
static void on_patched(void *data, const struct api_outcome *outcome);

/* Create or patch the Measurement. Only the creation is a log entry. */
static enum err send_measurement(struct autoscaler *autoscaler, bool is_new)
{
    AUTO(buffer_deinit) struct buffer encoded = {.size_max = AUTOSCALER_SAMPLE_SIZE_MAX};
    AUTO(buffer_deinit) struct buffer text = {.size_max = (size_t)2 * AUTOSCALER_SAMPLE_SIZE_MAX};
    AUTO(arena_deinit) struct arena arena = {.size_max = WORK_MAX};
    struct doc measurement = doc_object(), metadata = doc_object(), status = doc_object();
    struct tree tree = {.arena = &arena};
    char name[NAME_SIZE] = PREFIX, target[TARGET_MAX];
    const struct api_ask ask = {.method = is_new ? "POST" : "PATCH",
        .target = is_new ? MEASUREMENTS : target,
        .content_type = is_new ? API_CLIENT_JSON : API_CLIENT_MERGE_PATCH,
        .body = &measurement,
        .on_answered = is_new ? on_created : on_patched,
        .data = autoscaler};

    uuid_write(autoscaler->uid, name + strlen(PREFIX));
    (void)snprintf(target, sizeof target, MEASUREMENTS "/%s", name);
    TRY(encode_samples(autoscaler, &encoded));
    TRY(base64_encode(buffer_bytes(&encoded), &text));
    SET_FIELD(&tree, &status, MeasurementStatus.figures, doc_string(buffer_bytes(&text)));
    SET_FIELD(&tree, &measurement, Measurement.status, status);
    if (is_new) {
        SET_FIELD(&tree, &metadata, ObjectMeta.name, doc_text(name));
        SET_FIELD(&tree, &measurement, Measurement.metadata, metadata);
    }
    TRY(tree.err);
    return api_client_ask(autoscaler->reader->client, &ask, &autoscaler->write);
}

static void write_measurement(struct autoscaler *autoscaler, bool is_new)
{
    enum err err = send_measurement(autoscaler, is_new);

    autoscaler->changed_ms = 0;
    if (err == ERR_OK) {
        autoscaler->reader->writes++;
    } else {
        warn(autoscaler->reader, err_text(err));
    }
}

/* Writes wait here rather than in the client, whose timeout includes its queue. */
static void write_next(struct metric_reader *reader)
{
    while (reader->writes < WRITES_MAX && !list_is_empty(&reader->unpublished)) {
        write_measurement(
            LIST_ITEM(list_pop_front(&reader->unpublished), struct autoscaler, link), false);
    }
}

static void on_created(void *data, const struct api_outcome *outcome)
{
    struct autoscaler *autoscaler = data;

    autoscaler->write = NULL;
    autoscaler->reader->writes--;
    if (outcome->result != ERR_OK) {
        warn(autoscaler->reader, outcome->text);
    }
    write_next(autoscaler->reader);
}

static void on_patched(void *data, const struct api_outcome *outcome)
{
    struct autoscaler *autoscaler = data;

    if (outcome->result != ERR_NOT_FOUND) {
        on_created(data, outcome);
        return;
    }
    autoscaler->write = NULL;
    autoscaler->reader->writes--;
    write_measurement(autoscaler, true);
}

/* Publish new samples once all of the HPA's have arrived, so that a decision sees them together, or
 * after GATHER_MS, so that a slow metric does not hold up the others. */
static void publish(struct autoscaler *autoscaler)
{
    struct metric_reader *reader = autoscaler->reader;
    const struct list *queries = &autoscaler->queries;

    if (autoscaler->changed_ms == 0 || autoscaler->write != NULL ||
        !list_is_empty(&autoscaler->link)) {
        return;
    }
    for (struct list *link = queries->next; link != queries; link = link->next) {
        if (metric_adapter_is_pending(&LIST_ITEM(link, struct query, link)->request) &&
            env_now_ms(reader->env) < autoscaler->changed_ms + GATHER_MS) {
            return;
        }
    }
    list_push_back(&reader->unpublished, &autoscaler->link);
    write_next(reader);
}

/* -- Samples ----------------------------------------------------------------------------------- */

/* Start a new sample, whose value the caller writes. */
static void begin_sample(struct query *query, struct pack_writer *out_writer)
{
    struct autoscaler *autoscaler = query->autoscaler;
    struct env *env = autoscaler->reader->env;

    query->sample = query->asked;
    query->sample.taken_ms = query->sample.received_ms = env_wall_ms(env);
    if (autoscaler->changed_ms == 0) {
        autoscaler->changed_ms = env_now_ms(env) + 1;
    }
    buffer_clear(&query->value);
    pack_writer_init(out_writer, &query->value);
}

static void set_error(struct query *query, struct bytes text)
{
    struct pack_writer writer;

    begin_sample(query, &writer);
    pack_write_str(&writer, text);
    if (pack_writer_result(&writer) != ERR_OK) {
        buffer_clear(&query->value);
    }
}

static void on_done(struct metric_request *request, const struct doc *response, struct bytes error)
{
    struct query *query = LIST_ITEM(request, struct query, request);
    struct pack_writer writer;

    if (response == NULL) {
        set_error(query, error);
    } else {
        begin_sample(query, &writer);
        query->sample.taken_ms = autoscaler_metric_time(response, request->sent_ms);
        autoscaler_metric_write(&writer, query->type, response);
        if (pack_writer_result(&writer) != ERR_OK) {
            set_error(query, bytes_of_string(TOO_LARGE));
        }
    }
    publish(query->autoscaler);
}

/* -- Polling ----------------------------------------------------------------------------------- */

/* One poll of an HPA. */
struct poll {
    const struct view *view;
    struct arena *arena;
    struct doc doc;
    struct scale_target target;
};

static enum err send_query(struct query *query, const struct poll *poll, const struct doc *metric)
{
    struct bytes path;
    size_t api = 0;

    TRY(metric_query_path(poll->view, GET_TEXT(&poll->doc, Object.metadata.namespace),
        &poll->target.selector, metric, poll->arena, &path));
    buffer_clear(&query->path);
    TRY(buffer_append(&query->path, path.base, path.size));
    while (api < APIS && !text_begins(path, apis[api].path)) {
        api++;
    }
    CHECK(api < APIS);
    query->request.path = buffer_bytes(&query->path);
    metric_adapter_send(query->autoscaler->reader->adapters[api], &query->request);
    return ERR_OK;
}

static void poll_metric(struct query *query, const struct poll *poll, const struct doc *metric)
{
    const struct scale_target *target = &poll->target;
    struct pack_writer writer;
    enum err err;

    if (metric_adapter_is_pending(&query->request)) {
        if (query->request.sent_ms == 0) {
            query->asked.replicas = target->replicas;
        }
        return;
    }
    query->asked.replicas = target->replicas;
    if (target->object != NULL) {
        memcpy(query->asked.target, object_uid(target->object), OBJECT_UID_SIZE);
    }
    /* As in Kubernetes, an inactive HPA causes no requests. */
    if (target->object == NULL || autoscaler_reference_is_disabled(&poll->doc, target)) {
        begin_sample(query, &writer);
        pack_write_nil(&writer);
        return;
    }
    err = send_query(query, poll, metric);
    if (err == ERR_NOT_FOUND) {
        set_error(query, bytes_of_string("no APIService is registered for its API group"));
    } else if (err == ERR_INVALID) {
        set_error(query, bytes_of_string("its name, selector or described object is invalid, or "
                                         "the cluster has no such kind"));
    } else if (err != ERR_OK) {
        set_error(query, bytes_of_string(err_text(err)));
    }
}

static void destroy_queries(struct list *queries)
{
    struct list *link;

    while ((link = list_pop_front(queries)) != NULL) {
        struct query *query = LIST_ITEM(link, struct query, link);

        metric_adapter_cancel(&query->request);
        buffer_deinit(&query->path);
        buffer_deinit(&query->value);
        free(query);
    }
}

static struct query *find_query(const struct list *queries, const uint8_t *id)
{
    for (struct list *link = queries->next; link != queries; link = link->next) {
        struct query *query = LIST_ITEM(link, struct query, link);

        if (memcmp(query->asked.metric, id, AUTOSCALER_METRIC_ID_SIZE) == 0) {
            return query;
        }
    }
    return NULL;
}

/* Take the metric's query out of `former`, or create one. */
static struct query *take_query(
    struct autoscaler *autoscaler, struct list *former, const struct doc *metric, const uint8_t *id)
{
    struct query *query = find_query(former, id);

    if (query != NULL) {
        list_remove(&query->link);
        return query;
    }
    query = malloc(sizeof *query);
    CHECK(query != NULL);
    *query = (struct query){.autoscaler = autoscaler,
        .request = {.on_done = on_done},
        .path = {.size_max = WORK_MAX},
        .type = autoscaler_metric_type(metric),
        .value = {.size_max = AUTOSCALER_SAMPLE_VALUES_MAX}};
    memcpy(query->asked.metric, id, AUTOSCALER_METRIC_ID_SIZE);
    return query;
}

/* Metrics that are still in the spec keep their samples and requests. */
static enum err poll_autoscaler(
    struct autoscaler *autoscaler, const struct view *view, const struct object *object)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = WORK_MAX};
    AUTO(destroy_queries) struct list former;
    struct poll poll = {.view = view, .arena = &arena};
    const struct doc *metrics;

    list_init(&former);
    TRY(object_doc_of(object, builtin_kind(KIND_HORIZONTAL_POD_AUTOSCALER), 0, &arena, &poll.doc));
    TRY(autoscaler_reference_target(view, &poll.doc, &arena, &poll.target));
    while (!list_is_empty(&autoscaler->queries)) {
        list_push_back(&former, list_pop_front(&autoscaler->queries));
    }
    metrics = GET(&poll.doc, HorizontalPodAutoscaler.spec.metrics);
    for (uint32_t i = 0; i < tree_count(metrics) && i < AUTOSCALER_METRICS_MAX; i++) {
        const struct doc *metric = &metrics->elements[i];
        uint8_t id[AUTOSCALER_METRIC_ID_SIZE];
        struct query *query;

        if (!autoscaler_metric_is_custom(metric)) {
            continue;
        }
        TRY(autoscaler_sample_identify(metric, id));
        if (find_query(&autoscaler->queries, id) == NULL) {
            query = take_query(autoscaler, &former, metric, id);
            list_push_back(&autoscaler->queries, &query->link);
            poll_metric(query, &poll, metric);
        }
    }
    if (list_is_empty(&autoscaler->queries)) {
        autoscaler->due_ms = UINT64_MAX; /* Until its spec changes. */
        autoscaler->changed_ms = 0;
    }
    return ERR_OK;
}

/* -- The walk ---------------------------------------------------------------------------------- */

/* NULL if memory runs out; the next walk tries again. */
static struct autoscaler *find_autoscaler(struct metric_reader *reader, const struct object *object)
{
    struct autoscaler *autoscaler =
        map_get(&reader->autoscalers, bytes_of(object_uid(object), OBJECT_UID_SIZE));

    if (autoscaler != NULL) {
        return autoscaler;
    }
    autoscaler = calloc(1, sizeof *autoscaler);
    CHECK(autoscaler != NULL);
    autoscaler->reader = reader;
    memcpy(autoscaler->uid, object_uid(object), OBJECT_UID_SIZE);
    list_init(&autoscaler->link);
    list_init(&autoscaler->queries);
    if (map_set(&reader->autoscalers, bytes_of(autoscaler->uid, OBJECT_UID_SIZE), autoscaler) !=
        ERR_OK) {
        free(autoscaler);
        return NULL;
    }
    return autoscaler;
}

/* Returns whether the HPA was polled. */
static bool visit(
    struct metric_reader *reader, const struct view *view, const struct object *object)
{
    struct autoscaler *autoscaler = find_autoscaler(reader, object);
    uint64_t now_ms = env_now_ms(reader->env);
    bool is_due;

    if (autoscaler == NULL) {
        return false;
    }
    autoscaler->walk = reader->walk;
    if (autoscaler->revision != object_revision(object)) {
        uint64_t hash = siphash(reader->seed, object_peek_value(object, "spec", NULL));

        autoscaler->due_ms = hash == autoscaler->spec_hash ? autoscaler->due_ms : 0;
        autoscaler->spec_hash = hash;
        autoscaler->revision = object_revision(object);
    }
    is_due = now_ms >= autoscaler->due_ms;
    if (is_due) {
        enum err err;

        autoscaler->due_ms = now_ms + METRIC_READER_MS;
        err = poll_autoscaler(autoscaler, view, object);
        if (err != ERR_OK) {
            warn(reader, err_text(err));
        }
    }
    publish(autoscaler);
    return is_due;
}

/* Forget the HPAs that the current walk has not seen. */
static void forget_unseen(struct metric_reader *reader)
{
    uint32_t cursor = 0;
    struct bytes uid;
    void *value;

    while (map_next(&reader->autoscalers, &cursor, &uid, &value)) {
        struct autoscaler *autoscaler = value;

        if (autoscaler->walk != reader->walk) {
            (void)map_remove(&reader->autoscalers, uid);
            destroy_queries(&autoscaler->queries);
            reader->writes -= autoscaler->write != NULL;
            api_client_cancel(reader->client, &autoscaler->write);
            list_remove(&autoscaler->link);
            free(autoscaler);
        }
    }
    reader->walk++;
    reader->walked_to.size = 0;
    write_next(reader);
}

static void forget_all(struct metric_reader *reader)
{
    reader->walk++;
    forget_unseen(reader);
}

static void on_deleted(void *data, const struct api_outcome *outcome)
{
    struct metric_reader *reader = data;

    reader->deletions--;
    if (outcome->result != ERR_OK) {
        reader->cleanup_ms = env_now_ms(reader->env) + CLEANUP_MS;
    }
}

/* Delete some Measurements that no HPA needs. If there are more, the next walk continues. */
static void delete_orphans(struct metric_reader *reader, const struct view *view)
{
    const struct object *object;
    struct view_list list;

    if (view_list_resource(&list, view, bytes_of_string("reckon.dev"),
            bytes_of_string("measurements"), VIEW_NO_NAMESPACE) != ERR_OK) {
        return;
    }
    while (reader->deletions < DELETIONS_MAX && (object = view_list_next(&list)) != NULL) {
        char target[TARGET_MAX];
        const struct api_ask ask = {
            .method = "DELETE", .target = target, .on_answered = on_deleted, .data = reader};
        const struct autoscaler *autoscaler;
        uint8_t uid[UUID_SIZE];
        struct object_key key;

        if (object_key_decode(object_key_encoded(object), &key) != ERR_OK ||
            !text_begins(key.name, PREFIX) ||
            !uuid_read(
                bytes_of(key.name.base + strlen(PREFIX), key.name.size - strlen(PREFIX)), uid)) {
            continue;
        }
        autoscaler = map_get(&reader->autoscalers, bytes_of(uid, sizeof uid));
        if (autoscaler == NULL || list_is_empty(&autoscaler->queries)) {
            (void)snprintf(target, sizeof target, MEASUREMENTS "/%.*s", TEXT_OF(key.name));
            reader->deletions += api_client_ask(reader->client, &ask, NULL) == ERR_OK;
        }
    }
    if (reader->deletions < DELETIONS_MAX) {
        reader->cleanup_ms = env_now_ms(reader->env) + CLEANUP_MS;
    }
}

/* Continue the walk where the last step stopped, so that every HPA gets its turn. */
static void step(struct metric_reader *reader, const struct view *view)
{
    struct object_key_range range;
    struct view_list list;
    unsigned polls = 0;

    if (object_key_range_of(bytes_of_string("autoscaling"),
            bytes_of_string("horizontalpodautoscalers"), VIEW_ALL_NAMESPACES, &range) != ERR_OK ||
        view_list_init(&list, view, &range, object_key_bytes_of(&reader->walked_to), 0) != ERR_OK) {
        return;
    }
    for (unsigned i = 0; i < STEP_OBJECTS_MAX && polls < STEP_POLLS_MAX && list.left > 0; i++) {
        polls += visit(reader, view, view_list_next(&list));
    }
    if (list.left > 0) {
        struct bytes key = view_list_continue(&list);

        memcpy(reader->walked_to.base, key.base, key.size);
        reader->walked_to.size = (uint16_t)key.size;
        return;
    }
    forget_unseen(reader);
    reader->walk_ms = env_now_ms(reader->env) + WALK_MS;
    if (reader->deletions == 0 && env_now_ms(reader->env) >= reader->cleanup_ms) {
        delete_orphans(reader, view);
    }
}

static void on_timer_expired(void *data)
{
    struct metric_reader *reader = data;
    AUTO(view_release) struct view *view = reader->options.on_view_wanted(reader->options.data);
    bool is_busy;

    if (view == NULL) {
        forget_all(reader);
    } else if (env_now_ms(reader->env) >= reader->walk_ms) {
        step(reader, view);
    }
    is_busy = reader->walked_to.size > 0;
    for (size_t i = 0; i < APIS; i++) {
        is_busy |= metric_adapter_tick(reader->adapters[i], view);
    }
    env_timer_start(reader->timer, is_busy ? STEP_MS : WALK_MS, 0);
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

static enum err init_reader(struct metric_reader *reader)
{
    env_random(reader->env, reader->seed, sizeof reader->seed);
    map_init(&reader->autoscalers, reader->seed, MAP_COUNT_MAX);
    list_init(&reader->unpublished);
    TRY(api_client_create(&reader->options.client, &reader->client));
    for (size_t i = 0; i < APIS; i++) {
        TRY(metric_adapter_create(&reader->options.adapters, apis[i].name, &reader->adapters[i]));
    }
    return env_timer_create(reader->env, on_timer_expired, reader, &reader->timer);
}

enum err metric_reader_create(
    const struct metric_reader_options *options, struct metric_reader **out_reader)
{
    struct metric_reader *reader = calloc(1, sizeof *reader);
    enum err err;

    if (reader == NULL) {
        return ERR_NO_MEMORY;
    }
    reader->options = *options;
    reader->env = options->client.env;
    err = init_reader(reader);
    if (err != ERR_OK) {
        metric_reader_destroy(&reader);
        return err;
    }
    env_timer_start(reader->timer, WALK_MS, 0);
    *out_reader = reader;
    return ERR_OK;
}

void metric_reader_destroy(struct metric_reader **pointer)
{
    struct metric_reader *reader = *pointer;

    *pointer = NULL;
    if (reader == NULL) {
        return;
    }
    forget_all(reader);
    for (size_t i = 0; i < APIS; i++) {
        metric_adapter_destroy(&reader->adapters[i]);
    }
    map_deinit(&reader->autoscalers);
    api_client_destroy(&reader->client);
    env_timer_destroy(&reader->timer);
    free(reader);
}
