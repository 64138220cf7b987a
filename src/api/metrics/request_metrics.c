/* SPDX-License-Identifier: Apache-2.0 */
#include "api/metrics/request_metrics.h"

#include <stdlib.h>
#include <string.h>

#include "base/beacon.h"
#include "base/gate.h"
#include "base/health_metrics.h"
#include "base/metric_text.h"
#include "base/number.h"
#include "base/once.h"

enum { PROBES_MAX = 64, MILLI = 1000000, FIRST_OF_SLI = 2 };

/* A histogram bucket's upper bound and its `le` label. Durations are in ms, lifetimes in
 * seconds. */
struct bound {
    uint64_t value;
    const char *text;
};

/* These must equal Kubernetes' buckets, because alert rules refer to them. */
static const struct bound durations[] = {{5, "0.005"}, {25, "0.025"}, {50, "0.05"}, {100, "0.1"},
    {200, "0.2"}, {400, "0.4"}, {600, "0.6"}, {800, "0.8"}, {1000, "1"}, {1250, "1.25"},
    {1500, "1.5"}, {2000, "2"}, {3000, "3"}, {4000, "4"}, {5000, "5"}, {6000, "6"}, {8000, "8"},
    {10000, "10"}, {15000, "15"}, {20000, "20"}, {30000, "30"}, {45000, "45"}, {60000, "60"}};
static const struct bound lifetimes[] = {{0, "0"}, {1800, "1800"}, {3600, "3600"}, {7200, "7200"},
    {21600, "21600"}, {43200, "43200"}, {86400, "86400"}, {172800, "172800"}, {345600, "345600"},
    {604800, "604800"}, {2592000, "2.592e+06"}, {7776000, "7.776e+06"}, {15552000, "1.5552e+07"},
    {31104000, "3.1104e+07"}};

enum {
    DURATIONS = sizeof durations / sizeof durations[0],
    LIFETIMES = sizeof lifetimes / sizeof lifetimes[0]
};

/* The last bucket is +Inf. */
struct series {
    struct request_metrics_key key;
    struct beacon buckets[DURATIONS + 1];
    struct beacon sum_ns;
    /* Storage for the strings of `key`. They are copied because the originals can belong to a CRD,
     * and are freed when it is deleted. */
    char texts[];
};

struct request_metrics {
    struct gate *gate;                              /* Closed while series are deleted. */
    struct once series[REQUEST_METRICS_SERIES_MAX]; /* An open-addressing hash table. */
    struct beacon lost; /* Requests whose series did not fit in the table. */
    struct beacon lifetimes[LIFETIMES + 1];
    struct beacon lifetimes_sum_s;
    struct health_metrics health;
};

/* -- Counting ---------------------------------------------------------------------------------- */

static size_t bucket_of(const struct bound *bounds, size_t count, uint64_t value)
{
    size_t bucket = 0;

    while (bucket < count && value > bounds[bucket].value) {
        bucket++;
    }
    return bucket;
}

/* The output order. Series that differ only in the status code are adjacent. */
static int compare_keys(
    const struct request_metrics_key *one, const struct request_metrics_key *other)
{
    const char *const pairs[][2] = {{one->group, other->group}, {one->resource, other->resource},
        {one->version, other->version}, {one->subresource, other->subresource},
        {one->verb, other->verb}, {one->scope, other->scope}};

    for (size_t i = 0; i < sizeof pairs / sizeof pairs[0]; i++) {
        int order = pairs[i][0] == pairs[i][1] ? 0 : strcmp(pairs[i][0], pairs[i][1]);
        if (order != 0) {
            return order;
        }
    }
    return one->is_dry_run != other->is_dry_run ? (int)one->is_dry_run - (int)other->is_dry_run
                                                : (int)one->code - (int)other->code;
}

static uint32_t hash_of(const struct request_metrics_key *key)
{
    const char *const labels[] = {key->group, key->resource, key->subresource, key->verb};
    uint32_t hash = 2 * key->code + key->is_dry_run;

    for (size_t i = 0; i < sizeof labels / sizeof labels[0]; i++) {
        for (const char *next = labels[i]; *next != '\0'; next++) {
            hash = (hash ^ (uint8_t)*next) * 16777619;
        }
    }
    return hash ^ hash >> 16;
}

static struct series *make_series(const struct request_metrics_key *key)
{
    struct request_metrics_key copy = *key;
    const char **texts[] = {&copy.group, &copy.version, &copy.resource, &copy.subresource};
    struct series *series;
    size_t size = 0;

    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        size += strlen(*texts[i]) + 1;
    }
    series = calloc(1, sizeof *series + size);
    if (series == NULL) {
        return NULL;
    }
    for (size_t i = 0, at = 0; i < sizeof texts / sizeof texts[0]; i++, at += size) {
        size = strlen(*texts[i]) + 1;
        *texts[i] = memcpy(series->texts + at, *texts[i], size);
    }
    series->key = copy;
    return series;
}

/* Find or create the series. Returns NULL if the table has no room. */
static struct series *find_series(
    struct request_metrics *request_metrics, const struct request_metrics_key *key)
{
    uint32_t hash = hash_of(key);

    for (uint32_t i = 0; i < PROBES_MAX; i++) {
        struct once *entry = &request_metrics->series[(hash + i) % REQUEST_METRICS_SERIES_MAX];
        struct series *series = once_get(entry);

        if (series == NULL) {
            series = make_series(key);
            if (series == NULL || once_offer(entry, series)) {
                return series;
            }
            free(series); /* Another thread filled the slot first. */
            series = once_get(entry);
        }
        if (compare_keys(&series->key, key) == 0) {
            return series;
        }
    }
    return NULL;
}

void request_metrics_record(struct request_metrics *request_metrics,
    const struct request_metrics_key *key, uint64_t duration_ns)
{
    struct series *series;

    gate_enter(request_metrics->gate);
    series = find_series(request_metrics, key);
    if (series == NULL) {
        beacon_add(&request_metrics->lost, 1);
    } else {
        beacon_add(
            &series->buckets[bucket_of(durations, DURATIONS, (duration_ns + MILLI - 1) / MILLI)],
            1);
        beacon_add(&series->sum_ns, duration_ns);
    }
    gate_leave(request_metrics->gate);
}

void request_metrics_note_certificate(struct request_metrics *request_metrics, uint64_t left_ms)
{
    beacon_add(&request_metrics->lifetimes[bucket_of(lifetimes, LIFETIMES, left_ms / 1000)], 1);
    beacon_add(&request_metrics->lifetimes_sum_s, left_ms / 1000);
}

struct health_metrics *request_metrics_health(struct request_metrics *request_metrics)
{
    return &request_metrics->health;
}

/* -- Pruning ----------------------------------------------------------------------------------- */

/* Later series move into the freed slot if a search for them would otherwise stop there. */
static void delete_series(struct once *slots, uint32_t hole)
{
    free(once_get(&slots[hole]));
    once_init(&slots[hole]);
    for (uint32_t distance = 1; distance < PROBES_MAX; distance++) {
        uint32_t at = (hole + distance) % REQUEST_METRICS_SERIES_MAX;
        struct series *series = once_get(&slots[at]);

        if (series != NULL &&
            (at - hash_of(&series->key)) % REQUEST_METRICS_SERIES_MAX >= distance &&
            once_offer(&slots[hole], series)) {
            once_init(&slots[at]);
            hole = at;
            distance = 0;
        }
    }
}

static bool is_obsolete(const struct once *slot, request_metrics_exists_fn exists, const void *data)
{
    const struct series *series = once_get(slot);

    return series != NULL && series->key.is_custom && !exists(data, &series->key);
}

void request_metrics_prune(
    struct request_metrics *request_metrics, request_metrics_exists_fn exists, const void *data)
{
    bool has_obsolete = false;

    gate_enter(request_metrics->gate);
    for (uint32_t i = 0; !has_obsolete && i < REQUEST_METRICS_SERIES_MAX; i++) {
        has_obsolete = is_obsolete(&request_metrics->series[i], exists, data);
    }
    gate_leave(request_metrics->gate);
    if (!has_obsolete) {
        return;
    }
    gate_close(request_metrics->gate);
    for (uint32_t i = 0; i < REQUEST_METRICS_SERIES_MAX; i++) {
        while (is_obsolete(&request_metrics->series[i], exists, data)) {
            delete_series(request_metrics->series, i);
        }
    }
    gate_open(request_metrics->gate);
}

/* -- Writing ----------------------------------------------------------------------------------- */

struct found {
    const struct series *series[REQUEST_METRICS_SERIES_MAX];
    size_t count;
};

static int compare_series(const void *one, const void *other)
{
    const struct series *const *left = one, *const *right = other;

    return compare_keys(&(*left)->key, &(*right)->key);
}

static void label_series(
    struct metric_text *text, const struct request_metrics_key *key, bool has_code)
{
    char code[NUMBER_TEXT_MAX];

    if (has_code) {
        metric_text_label(text, "code", bytes_of(code, number_write_uint(key->code, code)));
    }
    metric_text_label(text, "component", bytes_of_string("apiserver"));
    metric_text_label(text, "dry_run", bytes_of_string(key->is_dry_run ? "All" : ""));
    metric_text_label(text, "group", bytes_of_string(key->group));
    metric_text_label(text, "resource", bytes_of_string(key->resource));
    metric_text_label(text, "scope", bytes_of_string(key->scope));
    metric_text_label(text, "subresource", bytes_of_string(key->subresource));
    metric_text_label(text, "verb", bytes_of_string(key->verb));
    metric_text_label(text, "version", bytes_of_string(key->version));
}

static uint64_t count_of(const struct series *series)
{
    uint64_t count = 0;

    for (size_t i = 0; i <= DURATIONS; i++) {
        count += beacon_see(&series->buckets[i]);
    }
    return count;
}

static void add_requests(struct metric_text *text, const struct found *found)
{
    static const char name[] = "apiserver_request_total";

    metric_text_family(text, name, "counter", "Completed requests.");
    for (size_t i = 0; i < found->count; i++) {
        metric_text_begin(text, name, "");
        label_series(text, &found->series[i]->key, true);
        metric_text_uint(text, count_of(found->series[i]));
    }
}

/* Count 429 responses as overload, except for evictions, where 429 comes from a
 * PodDisruptionBudget. */
static void add_terminations(struct metric_text *text, const struct found *found)
{
    static const char name[] = "apiserver_request_terminations_total";

    metric_text_family(text, name, "counter", "Requests rejected because of overload.");
    for (size_t i = 0; i < found->count; i++) {
        const struct request_metrics_key *key = &found->series[i]->key;

        if (key->code == 429 && strcmp(key->subresource, "eviction") != 0) {
            metric_text_begin(text, name, "");
            label_series(text, key, true);
            metric_text_uint(text, count_of(found->series[i]));
        }
    }
}

/* Count the consecutive series, starting at `first`, that differ only in their status code. */
static size_t count_alike(const struct found *found, size_t first)
{
    struct request_metrics_key key = found->series[first]->key;
    size_t end = first;

    while (end < found->count) {
        key.code = found->series[end]->key.code;
        if (compare_keys(&key, &found->series[end]->key) != 0) {
            break;
        }
        end++;
    }
    return end - first;
}

/* Write one histogram that sums all of `series`, omitting the buckets below index `first_bound`. */
static void add_histogram(struct metric_text *text, const char *name, size_t first_bound,
    const struct series *const *series, size_t series_count)
{
    uint64_t count = 0, sum_ns = 0;

    for (size_t i = 0; i <= DURATIONS; i++) {
        for (size_t j = 0; j < series_count; j++) {
            count += beacon_see(&series[j]->buckets[i]);
        }
        if (i >= first_bound) {
            metric_text_begin(text, name, "_bucket");
            label_series(text, &series[0]->key, false);
            metric_text_label(
                text, "le", bytes_of_string(i < DURATIONS ? durations[i].text : "+Inf"));
            metric_text_uint(text, count);
        }
    }
    for (size_t j = 0; j < series_count; j++) {
        sum_ns += beacon_see(&series[j]->sum_ns);
    }
    metric_text_begin(text, name, "_sum");
    label_series(text, &series[0]->key, false);
    metric_text_seconds(text, sum_ns);
    metric_text_begin(text, name, "_count");
    label_series(text, &series[0]->key, false);
    metric_text_uint(text, count);
}

static void add_durations(struct metric_text *text, const struct found *found, const char *name,
    const char *help, size_t first_bound)
{
    size_t alike;

    metric_text_family(text, name, "histogram", help);
    for (size_t i = 0; i < found->count; i += alike) {
        alike = count_alike(found, i);
        add_histogram(text, name, first_bound, &found->series[i], alike);
    }
}

static void add_lifetimes(struct metric_text *text, const struct request_metrics *request_metrics)
{
    static const char name[] = "apiserver_client_certificate_expiration_seconds";
    uint64_t count = 0;

    metric_text_family(
        text, name, "histogram", "Remaining lifetime of the certificates that clients present.");
    for (size_t i = 0; i <= LIFETIMES; i++) {
        count += beacon_see(&request_metrics->lifetimes[i]);
        metric_text_begin(text, name, "_bucket");
        metric_text_label(text, "le", bytes_of_string(i < LIFETIMES ? lifetimes[i].text : "+Inf"));
        metric_text_uint(text, count);
    }
    metric_text_begin(text, name, "_sum");
    metric_text_uint(text, beacon_see(&request_metrics->lifetimes_sum_s));
    metric_text_begin(text, name, "_count");
    metric_text_uint(text, count);
}

enum err request_metrics_write(const struct request_metrics *request_metrics, struct buffer *out)
{
    static const char lost[] = "reckon_api_requests_without_series_total";
    struct found *found = calloc(1, sizeof *found);
    struct metric_text text;

    if (found == NULL) {
        return ERR_NO_MEMORY;
    }
    gate_enter(request_metrics->gate);
    for (size_t i = 0; i < REQUEST_METRICS_SERIES_MAX; i++) {
        const struct series *series = once_get(&request_metrics->series[i]);
        if (series != NULL) {
            found->series[found->count++] = series;
        }
    }
    qsort(found->series, found->count, sizeof *found->series, compare_series);
    metric_text_init(&text, out);
    add_requests(&text, found);
    add_terminations(&text, found);
    add_durations(&text, found, "apiserver_request_duration_seconds",
        "Request duration until the end of the response.", 0);
    add_durations(&text, found, "apiserver_request_sli_duration_seconds",
        "Request duration for SLIs; the same as the total duration.", FIRST_OF_SLI);
    gate_leave(request_metrics->gate);
    add_lifetimes(&text, request_metrics);
    metric_text_family(
        &text, lost, "counter", "Requests that are not counted in any of the series above.");
    metric_text_begin(&text, lost, "");
    metric_text_uint(&text, beacon_see(&request_metrics->lost));
    free(found);
    return text.err;
}

/* -- Lifecycle --------------------------------------------------------------------------------- */

enum err request_metrics_create(struct request_metrics **out_request_metrics)
{
    *out_request_metrics = calloc(1, sizeof **out_request_metrics);
    if (*out_request_metrics != NULL && gate_create(&(*out_request_metrics)->gate) != ERR_OK) {
        request_metrics_destroy(out_request_metrics);
    }
    return *out_request_metrics == NULL ? ERR_NO_MEMORY : ERR_OK;
}

void request_metrics_destroy(struct request_metrics **pointer)
{
    struct request_metrics *request_metrics = *pointer;

    *pointer = NULL;
    if (request_metrics == NULL) {
        return;
    }
    for (size_t i = 0; i < REQUEST_METRICS_SERIES_MAX; i++) {
        free(once_get(&request_metrics->series[i]));
    }
    gate_destroy(&request_metrics->gate);
    free(request_metrics);
}
