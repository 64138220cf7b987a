/* SPDX-License-Identifier: Apache-2.0 */
#include "server/metric_reader.h"

#include <stdio.h>
#include <stdlib.h>

#include "api/client/api_client.h"
#include "base/auto.h"
#include "base/base64.h"
#include "base/list.h"
#include "base/text.h"
#include "base/uuid.h"
#include "controllers/autoscaler/autoscaler_metric.h"
#include "schema/builtin.h"
#include "schema/field/field.h"
#include "schema/groups/autoscaling/scale.h"
#include "server/metric_query.h"
#include "state/object_doc.h"
#include "state/registry/type_registry.h"

#define MEASUREMENTS "/apis/reckon.dev/v1/measurements"
#define PREFIX AUTOSCALER_METRIC_PREFIX

enum {
    WORK_MAX = 16 << 20,
    POLLS_PER_CLEANUP = 12,
    TARGET_MAX = 160,
    NAME_SIZE = sizeof PREFIX + UUID_TEXT_SIZE
};

/* One round of metric requests for one autoscaler. */
struct scrape {
    struct list link; /* In metric_reader.scrapes. */
    struct metric_reader *reader;
    char name[NAME_SIZE]; /* The Measurement's name. */
    struct query {
        struct scrape *scrape;
        struct api_request *request;
        struct buffer value; /* The result in MessagePack; empty if not requested. */
        struct doc metric;
    } queries[AUTOSCALER_METRICS_MAX];
    uint32_t count; /* The number of metrics. */
    uint32_t open;  /* Requests in flight. */
    struct api_request *update;
    struct arena arena;
};

struct metric_reader {
    struct metric_reader_options options;
    struct api_client *client;
    struct env_timer *timer;
    struct list scrapes;
    unsigned count; /* The length of `scrapes`. */
    unsigned polls; /* Polls since the last cleanup. */
};

/* -- Publishing -------------------------------------------------------------------------------- */

static void end_scrape(struct scrape *scrape)
{
    struct api_client *client = scrape->reader->client;

    for (uint32_t i = 0; i < scrape->count; i++) {
        api_client_cancel(client, &scrape->queries[i].request);
        buffer_deinit(&scrape->queries[i].value);
    }
    api_client_cancel(client, &scrape->update);
    list_remove(&scrape->link);
    scrape->reader->count--;
    arena_deinit(&scrape->arena);
    free(scrape);
}

static enum err encode_values(const struct scrape *scrape, struct buffer *out)
{
    struct pack_writer writer;

    pack_writer_init(&writer, out);
    pack_write_map(&writer, 2);
    pack_write_str(&writer, bytes_of_string("taken"));
    pack_write_uint(&writer, env_wall_ms(scrape->reader->options.env));
    pack_write_str(&writer, bytes_of_string("metrics"));
    pack_write_array(&writer, scrape->count);
    for (uint32_t i = 0; i < scrape->count; i++) {
        struct bytes value = buffer_bytes(&scrape->queries[i].value);

        if (value.size == 0) {
            pack_write_nil(&writer);
        } else if (writer.err == ERR_OK) {
            writer.err = buffer_append(out, value.base, value.size);
        }
    }
    return pack_writer_result(&writer);
}

static void on_created(void *data, const struct api_outcome *outcome)
{
    struct scrape *scrape = data;

    (void)outcome;
    scrape->update = NULL;
    end_scrape(scrape);
}

static void publish(struct scrape *scrape, bool is_new);

static void on_patched(void *data, const struct api_outcome *outcome)
{
    struct scrape *scrape = data;

    scrape->update = NULL;
    if (outcome->result == ERR_NOT_FOUND) {
        publish(scrape, true);
    } else {
        end_scrape(scrape);
    }
}

/* Create or patch the Measurement. Only the creation is a log entry. */
static void publish(struct scrape *scrape, bool is_new)
{
    AUTO(buffer_deinit) struct buffer encoded = {.size_max = AUTOSCALER_METRIC_SIZE_MAX};
    AUTO(buffer_deinit) struct buffer text = {.size_max = 2 * AUTOSCALER_METRIC_SIZE_MAX};
    struct doc measurement = doc_object(), metadata = doc_object(), status = doc_object();
    char target[TARGET_MAX];
    const struct api_ask ask = {.method = is_new ? "POST" : "PATCH",
        .target = target,
        .content_type = is_new ? API_CLIENT_JSON : API_CLIENT_MERGE_PATCH,
        .body = &measurement,
        .on_answered = is_new ? on_created : on_patched,
        .data = scrape};
    struct tree tree;

    (void)snprintf(target, sizeof target, is_new ? MEASUREMENTS : MEASUREMENTS "/%s", scrape->name);
    tree_init(&tree, &scrape->arena);
    tree.err = encode_values(scrape, &encoded);
    if (tree.err == ERR_OK) {
        tree.err = base64_encode(buffer_bytes(&encoded), &text);
    }
    SET_FIELD(
        &tree, &status, MeasurementStatus.figures, tree_copy_text(&tree, buffer_bytes(&text)));
    SET_FIELD(&tree, &measurement, Measurement.status, status);
    if (is_new) {
        SET_FIELD(&tree, &metadata, ObjectMeta.name, doc_text(scrape->name));
        SET_FIELD(&tree, &measurement, Measurement.metadata, metadata);
    }
    if (tree.err != ERR_OK ||
        api_client_ask(scrape->reader->client, &ask, &scrape->update) != ERR_OK) {
        end_scrape(scrape);
    }
}

/* -- Fetching ---------------------------------------------------------------------------------- */

/* Store an error message in place of the metric's value. */
static void set_error(struct query *query, const char *why)
{
    struct pack_writer writer;

    buffer_clear(&query->value);
    pack_writer_init(&writer, &query->value);
    pack_write_str(&writer, bytes_of_string(why));
}

static void on_answered(void *data, const struct api_outcome *outcome)
{
    struct query *query = data;
    struct scrape *scrape = query->scrape;
    struct pack_writer writer;

    query->request = NULL;
    if (outcome->result != ERR_OK) {
        set_error(query, outcome->text);
    } else {
        pack_writer_init(&writer, &query->value);
        autoscaler_metric_write(&writer, &query->metric, outcome->doc);
        if (pack_writer_result(&writer) != ERR_OK) {
            set_error(query, "the response is too large");
        }
    }
    if (--scrape->open == 0) {
        publish(scrape, false);
    }
}

static void fetch(struct query *query, const struct view *view, struct bytes namespace,
    const struct label_selector *pods)
{
    struct scrape *scrape = query->scrape;
    struct bytes path;
    enum err err = metric_query_path(view, namespace, pods, &query->metric, &scrape->arena, &path);
    struct api_ask request = {.method = "GET", .on_answered = on_answered, .data = query};

    buffer_init(&query->value, AUTOSCALER_METRIC_SIZE_MAX);
    if (err == ERR_OK) {
        request.target = (const char *)text_format(&scrape->arena, "%.*s", TEXT_OF(path)).base;
        err = request.target == NULL
                  ? ERR_NO_MEMORY
                  : api_client_ask(scrape->reader->client, &request, &query->request);
    }
    if (err == ERR_OK) {
        scrape->open++;
    } else {
        set_error(query,
            err == ERR_NOT_FOUND ? "no APIService is registered for its API group" : err_text(err));
    }
}

/* -- Finding autoscalers ----------------------------------------------------------------------- */

static bool has_foreign(const struct doc *metrics)
{
    FOR_EACH (metric, metrics) {
        if (autoscaler_metric_is_custom(metric)) {
            return true;
        }
    }
    return false;
}

static bool is_scraping(const struct metric_reader *reader, const char *name)
{
    for (struct list *link = reader->scrapes.next; link != &reader->scrapes; link = link->next) {
        if (strcmp(LIST_ITEM(link, struct scrape, link)->name, name) == 0) {
            return true;
        }
    }
    return false;
}

/* The pod selector of the autoscaler's target; empty if the target does not exist. */
static struct label_selector read_selector(
    const struct view *view, struct bytes namespace, const struct doc *doc, struct arena *arena)
{
    const struct doc *reference = GET(doc, HorizontalPodAutoscaler.spec.scaleTargetRef);
    const struct schema_kind *kind =
        registry_kind_referenced(view, GET_TEXT(reference, CrossVersionObjectReference.apiVersion),
            GET_TEXT(reference, CrossVersionObjectReference.kind));
    struct object_key key = {
        .namespace = namespace, .name = GET_TEXT(reference, CrossVersionObjectReference.name)};
    struct label_selector selector, none = {0};
    const struct object *object;
    struct doc target;

    if (kind == NULL) {
        return none;
    }
    key.group = bytes_of_string(kind->group);
    key.resource = bytes_of_string(kind->plural);
    object = view_get(view, &key);
    kind = registry_kind_of(view, &key);
    return object != NULL && kind != NULL &&
                   object_doc_of(object, kind, 0, arena, &target) == ERR_OK &&
                   scale_selector(kind, &target, arena, &selector) == ERR_OK
               ? selector
               : none;
}

static void start_scrape(
    struct metric_reader *reader, const struct view *view, const struct object *object)
{
    struct scrape *scrape = calloc(1, sizeof *scrape);
    const struct doc *metrics;
    struct object_key key;
    struct label_selector pods;
    struct doc doc;

    if (scrape == NULL) {
        return;
    }
    scrape->reader = reader;
    arena_init(&scrape->arena, WORK_MAX);
    list_push_back(&reader->scrapes, &scrape->link);
    reader->count++;
    (void)snprintf(scrape->name, sizeof scrape->name, PREFIX);
    uuid_write(object_uid(object), scrape->name + strlen(PREFIX));
    if (object_key_decode(object_key_encoded(object), &key) != ERR_OK ||
        object_doc_of(object, builtin_kind(KIND_HORIZONTAL_POD_AUTOSCALER), 0, &scrape->arena,
            &doc) != ERR_OK ||
        !has_foreign(GET(&doc, HorizontalPodAutoscaler.spec.metrics))) {
        end_scrape(scrape);
        return;
    }
    metrics = GET(&doc, HorizontalPodAutoscaler.spec.metrics);
    pods = read_selector(view, key.namespace, &doc, &scrape->arena);
    scrape->open = 1; /* Prevents publishing until all requests have been sent. */
    for (uint32_t i = 0; i < tree_count(metrics) && i < AUTOSCALER_METRICS_MAX; i++) {
        struct query *query = &scrape->queries[scrape->count++];

        query->scrape = scrape;
        query->metric = metrics->elements[i];
        if (autoscaler_metric_is_custom(&query->metric)) {
            fetch(query, view, key.namespace, &pods);
        }
    }
    if (--scrape->open == 0) {
        publish(scrape, false);
    }
}

/* A cheap filter on the encoded body. Few autoscalers use custom or external metrics, and only
 * those need decoding. */
static bool may_have_foreign(const struct object *object)
{
    struct bytes body = object_body(object);
    static const char *const words[] = {"Pods", "Object", "External"};

    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if (memmem(body.base, body.size, words[i], strlen(words[i])) != NULL) {
            return true;
        }
    }
    return false;
}

/* Delete the Measurements of autoscalers that no longer exist. */
static void delete_orphans(struct metric_reader *reader, const struct view *view,
    const struct object_key_range *measurements)
{
    struct view_list list, all;
    struct object_key_range range;
    const struct object *object, *autoscaler;

    if (view_list_init(&list, view, measurements, bytes_of(NULL, 0), 0) != ERR_OK ||
        object_key_range_of(bytes_of_string("autoscaling"),
            bytes_of_string("horizontalpodautoscalers"), bytes_of(NULL, 0), &range) != ERR_OK) {
        return;
    }
    while ((object = view_list_next(&list)) != NULL) {
        struct object_key key;
        uint8_t uid[UUID_SIZE];
        char target[TARGET_MAX];
        const struct api_ask ask = {.method = "DELETE", .target = target};
        bool exists = false;

        if (object_key_decode(object_key_encoded(object), &key) != ERR_OK ||
            !text_begins(key.name, PREFIX) ||
            !uuid_read(
                bytes_of(key.name.base + strlen(PREFIX), key.name.size - strlen(PREFIX)), uid) ||
            view_list_init(&all, view, &range, bytes_of(NULL, 0), 0) != ERR_OK) {
            continue;
        }
        while (!exists && (autoscaler = view_list_next(&all)) != NULL) {
            exists = memcmp(object_uid(autoscaler), uid, sizeof uid) == 0;
        }
        (void)snprintf(target, sizeof target, MEASUREMENTS "/%.*s", TEXT_OF(key.name));
        if (!exists) {
            (void)!api_client_ask(reader->client, &ask, NULL);
        }
    }
}

static void on_due(void *data)
{
    struct metric_reader *reader = data;
    AUTO(view_release) struct view *view = reader->options.on_view_wanted(reader->options.data);
    struct object_key_range range, measurements;
    struct view_list list;
    const struct object *object;

    if (view == NULL ||
        object_key_range_of(bytes_of_string("autoscaling"),
            bytes_of_string("horizontalpodautoscalers"), bytes_of(NULL, 0), &range) != ERR_OK ||
        object_key_range_of(bytes_of_string("reckon.dev"), bytes_of_string("measurements"),
            bytes_of(NULL, 0), &measurements) != ERR_OK ||
        view_list_init(&list, view, &range, bytes_of(NULL, 0), 0) != ERR_OK) {
        return;
    }
    while (
        reader->count < METRIC_READER_AUTOSCALERS_MAX && (object = view_list_next(&list)) != NULL) {
        char name[NAME_SIZE] = PREFIX;

        uuid_write(object_uid(object), name + strlen(PREFIX));
        if (may_have_foreign(object) && !is_scraping(reader, name)) {
            start_scrape(reader, view, object);
        }
    }
    if (++reader->polls == POLLS_PER_CLEANUP) {
        reader->polls = 0;
        delete_orphans(reader, view, &measurements);
    }
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

enum err metric_reader_create(
    const struct metric_reader_options *options, struct metric_reader **out_reader)
{
    struct metric_reader *reader = calloc(1, sizeof *reader);
    const struct api_client_options client = {.env = options->env,
        .tls = options->tls,
        .server_name = options->server_name,
        .agent = "reckon-autoscaler/" RECKON_VERSION,
        .addresses = &options->address,
        .addresses_count = 1};
    enum err err;

    if (reader == NULL) {
        return ERR_NO_MEMORY;
    }
    reader->options = *options;
    list_init(&reader->scrapes);
    err = api_client_create(&client, &reader->client);
    if (err == ERR_OK) {
        err = env_timer_create(options->env, on_due, reader, &reader->timer);
    }
    if (err != ERR_OK) {
        metric_reader_destroy(&reader);
        return err;
    }
    env_timer_start(reader->timer, METRIC_READER_MS, METRIC_READER_MS);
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
    while (!list_is_empty(&reader->scrapes)) {
        end_scrape(LIST_ITEM(reader->scrapes.next, struct scrape, link));
    }
    api_client_destroy(&reader->client);
    env_timer_destroy(&reader->timer);
    free(reader);
}
