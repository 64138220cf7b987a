/* SPDX-License-Identifier: Apache-2.0 */
#include "api/metrics/object_metrics.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/doc_msgpack.h"
#include "base/number.h"
#include "base/pack.h"
#include "base/text.h"
#include "base/uuid.h"
#include "schema/apply/client_side_apply.h"
#include "schema/field/field.h"
#include "schema/moment.h"
#include "schema/quantity.h"
#include "state/object_key.h"
#include "state/object_peek.h"

enum { LABELS_MAX = 8, WORDS_MAX = 6, WORD_SIZE = 64, FIELDS_MAX = 1024, PAIRS_MAX = 256 };

enum kind {
#define KIND(id, group, resource, word, has_uid) KIND_OF_##id,
#define METRIC(...)
#define COMMON(...)
#include "api/metrics/object_metrics.def"
#undef KIND
    KINDS
};

static const struct {
    const char *group, *resource, *word;
    bool has_uid;
} kinds[] = {
#define KIND(id, group, resource, word, has_uid) {group, resource, word, has_uid},
#include "api/metrics/object_metrics.def"
#undef KIND
#undef METRIC
#undef COMMON
};

/* How samples are computed from the field. */
enum form {
    ONE,        /* Always 1; the labels carry the information. */
    NUMBER,     /* A number or boolean; 0 if missing. */
    LENGTH,     /* The number of elements. */
    PRESENCE,   /* 1 if the field is set. */
    TIME,       /* Unix time; no sample if missing. */
    WORDS,      /* One sample for each possible enum value. */
    CONDITIONS, /* For each condition a sample for true, false and unknown. */
    AMOUNT,     /* A quantity. */
    AMOUNTS,    /* A quantity for each resource. */
    LABELS,     /* Always 1, with the object's allowlisted labels. */
    ANNOTATIONS
};

/*
 * `path` selects the label's value:
 *
 *   =text               the literal text
 *   /first/second.rest  a nested field of the object
 *   !first              a top-level field of the object
 *   @kind, @name        the kind or name of the object's controller
 *   @address            a node's InternalIP
 *   .                   the current element
 *   #                   the element's map key, without the prefix
 *
 * Anything else is a path within the element. A trailing "?" makes a missing value "false".
 */
struct label {
    const char *name, *path;
};

struct series {
    enum kind kind;
    const char *name, *help;
    enum form form;
    const char *at[2];  /* The first two keys of the field's path, or NULL. */
    const char *below;  /* The rest of the path, or NULL. */
    bool is_each;       /* Write samples for each element of the list or map. */
    const char *inner;  /* A path within each element, or NULL. */
    const char *prefix; /* If set, only map keys with this prefix are used. */
    const char *type;   /* If set, only the condition of this type is used. */
    const char *word;   /* The label that holds the enum value. */
    const char *words[WORDS_MAX];
    struct label labels[LABELS_MAX];
    bool is_counter;
    bool is_optional;   /* A missing field gives no sample. */
    bool reports_empty; /* An empty list gives one sample with empty labels. */
    bool is_plain;      /* Keep resource names unchanged, and omit the unit. */
};

static const struct series all_series[] = {
#define KIND(...)
#define METRIC(of, called, helped, ...)                                                            \
    {.kind = KIND_OF_##of, .name = #called, .help = helped, __VA_ARGS__},
#define COMMON(of, word)                                                                           \
    METRIC(of, kube_##word##_created, "Creation time in Unix time.", .form = TIME,                 \
        .at = {"metadata", "creationTimestamp"})                                                   \
    METRIC(of, kube_##word##_deletion_timestamp, "Deletion time in Unix time.", .form = TIME,      \
        .at = {"metadata", "deletionTimestamp"})                                                   \
    METRIC(of, kube_##word##_labels, "Labels of the object.", .form = LABELS,                      \
        .at = {"metadata", "labels"})                                                              \
    METRIC(of, kube_##word##_annotations, "Annotations of the object.", .form = ANNOTATIONS,       \
        .at = {"metadata", "annotations"})
#include "api/metrics/object_metrics.def"
#undef KIND
#undef METRIC
#undef COMMON
};

unsigned object_metrics_count(void)
{
    return sizeof all_series / sizeof all_series[0];
}

void object_metrics_kind(unsigned index, const char **out_group, const char **out_resource)
{
    *out_group = kinds[all_series[index].kind].group;
    *out_resource = kinds[all_series[index].kind].resource;
}

/* -- Allowlists -------------------------------------------------------------------------------- */

/* The bracketed keys that `list` has for `resource` or "*"; empty if there are none. */
static struct bytes allowed_keys(struct bytes list, const char *resource)
{
    struct bytes part, name, keys = {0};

    while (keys.size == 0 && text_next(&list, ']', &part)) {
        while (part.size > 0 && (part.base[0] == ',' || part.base[0] == ' ')) {
            part = bytes_of(part.base + 1, part.size - 1);
        }
        if (text_next(&part, '=', &name) && part.size > 1 && part.base[0] == '[' &&
            (text_is(name, resource) || text_is(name, "*"))) {
            keys = bytes_of(part.base + 1, part.size - 1);
        }
    }
    return keys;
}

/* Whether `key` matches `pattern`, which may contain one "*" wildcard. */
static bool matches_pattern(struct bytes key, struct bytes pattern)
{
    const uint8_t *star = memchr(pattern.base, '*', pattern.size);
    size_t before = star == NULL ? 0 : (size_t)(star - pattern.base);
    size_t after = pattern.size - before - 1;

    return star == NULL
               ? bytes_are_equal(key, pattern)
               : key.size >= before + after && memcmp(key.base, pattern.base, before) == 0 &&
                     memcmp(key.base + key.size - after, star + 1, after) == 0;
}

static bool is_allowed(struct bytes key, struct bytes keys)
{
    struct bytes pattern;

    while (text_next(&keys, ',', &pattern)) {
        if (matches_pattern(key, text_trim(pattern))) {
            return true;
        }
    }
    return false;
}

/* Any annotation of a Secret or ConfigMap counts, because tools other than kubectl have their own.
 */
static bool is_hidden(
    const struct series *series, const struct object_metrics_allowed *allowed, struct bytes key)
{
    return allowed->hides_contents && series->form == ANNOTATIONS &&
           (series->kind == KIND_OF_SECRET || series->kind == KIND_OF_CONFIG_MAP ||
               text_is(key, CLIENT_SIDE_APPLY_ANNOTATION));
}

/* The allowlisted label or annotation keys for this series. */
static struct bytes keys_for(
    const struct series *series, const struct object_metrics_allowed *allowed)
{
    return allowed_keys(series->form == LABELS ? allowed->labels : allowed->annotations,
        kinds[series->kind].resource);
}

bool object_metrics_begin(
    unsigned index, const struct object_metrics_allowed *allowed, struct metric_text *text)
{
    const struct series *series = &all_series[index];

    if ((series->form == LABELS || series->form == ANNOTATIONS) &&
        keys_for(series, allowed).size == 0) {
        return false;
    }
    if (index == 0 || strcmp(all_series[index - 1].name, series->name) != 0) {
        metric_text_family(
            text, series->name, series->is_counter ? "counter" : "gauge", series->help);
    }
    return true;
}

/* -- Reading ----------------------------------------------------------------------------------- */

/* The context for writing one object's samples of one series. */
struct sampler {
    const struct series *series;
    const struct object *object;
    const struct object_metrics_allowed *allowed;
    struct object_key key;
    struct arena *arena;
    struct metric_text *text;
    const struct doc *element; /* The current value; may be NULL. */
    struct bytes member;       /* The element's map key, if any. */
};

/* Decode MessagePack. Returns NULL if it is empty, invalid or null. */
static const struct doc *unpack(struct arena *arena, struct bytes packed)
{
    struct doc *doc = packed.size == 0 ? NULL : arena_alloc(arena, sizeof *doc);

    return doc != NULL && doc_msgpack_decode(packed, arena, doc, NULL) == ERR_OK &&
                   doc->type != DOC_NULL
               ? doc
               : NULL;
}

/* The encoded value of a top-level field. */
static struct bytes peek_top(const struct object *object, const char *name)
{
    struct pack_reader reader;
    uint32_t count;

    pack_reader_init(&reader, object_body(object));
    count = pack_read_map(&reader, FIELDS_MAX);
    for (uint32_t i = 0; i < count; i++) {
        if (text_is(pack_read_str(&reader, FIELDS_MAX), name)) {
            return pack_read_value(&reader);
        }
        pack_read_skip(&reader);
    }
    return bytes_of(NULL, 0);
}

/* `path` has the form "/first/second.rest". */
static const struct doc *read_field(const struct sampler *sampler, const char *path)
{
    char first[WORD_SIZE], second[WORD_SIZE];
    const char *slash = strchr(path + 1, '/');
    const char *dot = strchr(slash, '.');
    const struct doc *found;

    (void)snprintf(first, sizeof first, "%.*s", (int)(slash - path - 1), path + 1);
    (void)snprintf(second, sizeof second, "%.*s",
        (int)(dot == NULL ? strlen(slash + 1) : (size_t)(dot - slash - 1)), slash + 1);
    found = unpack(sampler->arena, object_peek_value(sampler->object, first, second));
    return dot == NULL ? found : tree_at(found, dot + 1);
}

static struct bytes text_of(struct arena *arena, const struct doc *value)
{
    if (value == NULL) {
        return bytes_of(NULL, 0);
    }
    switch (value->type) {
    case DOC_STRING:
        return doc_bytes(value);
    case DOC_BOOL:
        return bytes_of_string(value->boolean ? "true" : "false");
    case DOC_INT:
        return text_format(arena, "%lld", (long long)value->integer);
    default:
        return bytes_of(NULL, 0);
    }
}

/* The node's InternalIP. */
static struct bytes find_address(const struct sampler *sampler)
{
    const struct doc *all = read_field(sampler, "/status/addresses");

    FOR_EACH (item, all) {
        if (text_is(GET_TEXT(item, NodeAddress.type), "InternalIP")) {
            return GET_TEXT(item, NodeAddress.address);
        }
    }
    return bytes_of(NULL, 0);
}

static struct bytes find_controller(const struct sampler *sampler, bool is_kind)
{
    struct object_owner owner = {0};

    (void)object_peek_controller(sampler->object, &owner);
    return is_kind ? owner.kind : owner.name;
}

static struct bytes find_label(const struct sampler *sampler, const char *path)
{
    size_t prefix;

    switch (path[0]) {
    case '=':
        return bytes_of_string(path + 1);
    case '!':
        return text_of(sampler->arena, unpack(sampler->arena, peek_top(sampler->object, path + 1)));
    case '@':
        return path[1] == 'a' ? find_address(sampler) : find_controller(sampler, path[1] == 'k');
    case '#':
        prefix = sampler->series->prefix == NULL ? 0 : strlen(sampler->series->prefix);
        return bytes_of(sampler->member.base + prefix, sampler->member.size - prefix);
    case '.':
        return text_of(sampler->arena, sampler->element);
    case '/':
        return text_of(sampler->arena, read_field(sampler, path));
    default:
        return text_of(sampler->arena, tree_at(sampler->element, path));
    }
}

/* With a trailing "?", a missing value reads as "false", unless the whole element is missing. */
static struct bytes read_label(const struct sampler *sampler, const char *path)
{
    size_t size = strlen(path);
    char field[WORD_SIZE];
    struct bytes text;

    if (path[size - 1] != '?') {
        return find_label(sampler, path);
    }
    (void)snprintf(field, sizeof field, "%.*s", (int)size - 1, path);
    text = find_label(sampler, field);
    return text.size > 0 || (path[0] != '/' && sampler->element == NULL) ? text
                                                                         : bytes_of_string("false");
}

/* -- Samples ----------------------------------------------------------------------------------- */

static void begin(const struct sampler *sampler)
{
    const struct series *series = sampler->series;
    char uid[UUID_TEXT_SIZE + 1];

    metric_text_begin(sampler->text, series->name, "");
    if (sampler->key.namespace.size > 0) {
        metric_text_label(sampler->text, "namespace", sampler->key.namespace);
    }
    metric_text_label(sampler->text, kinds[series->kind].word, sampler->key.name);
    if (kinds[series->kind].has_uid) {
        uuid_write(object_uid(sampler->object), uid);
        metric_text_label(sampler->text, "uid", bytes_of_string(uid));
    }
    for (size_t i = 0; i < LABELS_MAX && series->labels[i].name != NULL; i++) {
        metric_text_label(
            sampler->text, series->labels[i].name, read_label(sampler, series->labels[i].path));
    }
}

static void add_words(const struct sampler *sampler, const struct doc *value)
{
    const struct series *series = sampler->series;

    for (size_t i = 0; value != NULL && i < WORDS_MAX && series->words[i] != NULL; i++) {
        begin(sampler);
        metric_text_label(sampler->text, series->word, bytes_of_string(series->words[i]));
        metric_text_uint(sampler->text, text_is(doc_bytes(value), series->words[i]));
    }
}

/* A series for one condition type puts the status in the `condition` label. Other series have both
 * `condition` and `status`. */
static void add_conditions(struct sampler *sampler, const struct doc *conditions)
{
    static const char *const states[][2] = {
        {"True", "true"}, {"False", "false"}, {"Unknown", "unknown"}};
    const char *type = sampler->series->type;

    FOR_EACH (condition, conditions) {
        struct bytes found = GET_TEXT(condition, Condition.type);

        sampler->element = condition;
        for (size_t j = 0; (type == NULL || text_is(found, type)) && j < 3; j++) {
            begin(sampler);
            if (type == NULL) {
                metric_text_label(sampler->text, "condition", found);
            }
            metric_text_label(sampler->text, type == NULL ? "status" : "condition",
                bytes_of_string(states[j][1]));
            metric_text_uint(
                sampler->text, text_is(GET_TEXT(sampler->element, Condition.status), states[j][0]));
        }
    }
}

/* End the sample with the quantity as a decimal number. */
static void end_with_amount(struct metric_text *text, const struct quantity *amount)
{
    const __int128 one = 1000000000;
    bool is_below = amount->nanos < 0;
    __int128 nanos = is_below ? -amount->nanos : amount->nanos;
    char number[2 * NUMBER_TEXT_MAX];
    int size = snprintf(number, sizeof number, "%s%llu.%09llu", is_below ? "-" : "",
        (unsigned long long)(nanos / one), (unsigned long long)(nanos % one));

    while (number[size - 1] == '0') {
        size--;
    }
    size -= number[size - 1] == '.';
    metric_text_number(text, bytes_of(number, (size_t)size));
}

/* Replace the characters that are invalid in a label name with underscores. */
static struct bytes sanitize(struct arena *arena, struct bytes name)
{
    uint8_t *text = arena_copy(arena, name);

    for (size_t i = 0; text != NULL && i < name.size; i++) {
        bool is_good = (text[i] >= 'a' && text[i] <= 'z') || (text[i] >= 'A' && text[i] <= 'Z') ||
                       (text[i] >= '0' && text[i] <= '9');
        text[i] = is_good ? text[i] : '_';
    }
    return bytes_of(text, text == NULL ? 0 : name.size);
}

static const char *unit_of(struct bytes resource)
{
    static const char *const bytes[] = {
        "memory", "storage", "ephemeral-storage", "hugepages-", "attachable-volumes-"};

    for (size_t i = 0; i < sizeof bytes / sizeof bytes[0]; i++) {
        if (i < 3 ? text_is(resource, bytes[i]) : text_begins(resource, bytes[i])) {
            return "byte";
        }
    }
    return text_is(resource, "cpu") ? "core" : "integer";
}

static void add_amounts(const struct sampler *sampler, const struct doc *amounts)
{
    for (uint32_t i = 0; i < tree_count(amounts); i++) {
        struct bytes resource = doc_key(&amounts->members[i]);
        bool is_plain = sampler->series->is_plain;
        struct quantity amount;

        if (quantity_parse(doc_bytes(&amounts->members[i].value), &amount) != ERR_OK) {
            continue;
        }
        begin(sampler);
        metric_text_label(
            sampler->text, "resource", is_plain ? resource : sanitize(sampler->arena, resource));
        if (!is_plain) {
            metric_text_label(sampler->text, "unit", bytes_of_string(unit_of(resource)));
        }
        end_with_amount(sampler->text, &amount);
    }
}

/* -- Labels and annotations -------------------------------------------------------------------- */

struct pair {
    struct bytes key, name, value;
};

static int compare_pairs(const void *one, const void *other)
{
    const struct pair *left = one, *right = other;
    size_t size = left->key.size < right->key.size ? left->key.size : right->key.size;
    int order = memcmp(left->key.base, right->key.base, size);

    return order != 0 ? order
                      : (left->key.size > right->key.size) - (left->key.size < right->key.size);
}

/* "app.kubernetes.io/partOf" is label_app_kubernetes_io_part_of. */
static struct bytes name_of(struct arena *arena, const char *prefix, struct bytes key)
{
    struct bytes clean = sanitize(arena, key);
    uint8_t *text = arena_alloc_text(arena, strlen(prefix) + 2 * clean.size);
    size_t size = strlen(prefix);

    if (text == NULL) {
        return bytes_of(NULL, 0);
    }
    memcpy(text, prefix, size);
    for (size_t i = 0; i < clean.size; i++) {
        uint8_t character = clean.base[i];
        bool is_capital = character >= 'A' && character <= 'Z';

        if (is_capital && i > 0 && clean.base[i - 1] != '_' &&
            !(clean.base[i - 1] >= 'A' && clean.base[i - 1] <= 'Z')) {
            text[size++] = '_';
        }
        text[size++] = is_capital ? (uint8_t)(character + 'a' - 'A') : character;
    }
    return bytes_of(text, size);
}

static bool has_name(const struct pair *pairs, size_t count, struct bytes name)
{
    for (size_t i = 0; i < count; i++) {
        if (bytes_are_equal(pairs[i].name, name)) {
            return true;
        }
    }
    return false;
}

/* Add the suffixes _conflict1, _conflict2 and so on to label names that collide. */
static void resolve_conflicts(struct arena *arena, struct pair *pairs, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct bytes name = pairs[i].name;
        unsigned number = 0;

        if (!has_name(pairs + i + 1, count - i - 1, name)) {
            continue;
        }
        for (size_t j = i; j < count; j++) {
            while (bytes_are_equal(pairs[j].name, name)) {
                struct bytes next = text_format(arena, "%.*s_conflict%u", TEXT_OF(name), ++number);
                pairs[j].name = has_name(pairs, count, next) ? name : next;
            }
        }
    }
}

static void add_labels(const struct sampler *sampler, const struct doc *all)
{
    bool is_label = sampler->series->form == LABELS;
    struct bytes keys = keys_for(sampler->series, sampler->allowed);
    struct pair *pairs = arena_alloc_array(sampler->arena, PAIRS_MAX, sizeof *pairs);
    size_t count = 0;

    if (pairs == NULL) {
        return;
    }
    for (uint32_t i = 0; i < tree_count(all) && count < PAIRS_MAX; i++) {
        struct bytes key = doc_key(&all->members[i]);
        if (is_allowed(key, keys) && !is_hidden(sampler->series, sampler->allowed, key)) {
            pairs[count++] = (struct pair){.key = key,
                .name = name_of(sampler->arena, is_label ? "label_" : "annotation_", key),
                .value = doc_bytes(&all->members[i].value)};
        }
    }
    qsort(pairs, count, sizeof *pairs, compare_pairs);
    resolve_conflicts(sampler->arena, pairs, count);
    begin(sampler);
    for (size_t i = 0; i < count; i++) {
        char name[NUMBER_TEXT_MAX + 2 * 320];

        (void)snprintf(name, sizeof name, "%.*s", TEXT_OF(pairs[i].name));
        metric_text_label(sampler->text, name, pairs[i].value);
    }
    metric_text_uint(sampler->text, 1);
}

/* -- Series ------------------------------------------------------------------------------------ */

static int64_t number_of(const struct doc *value)
{
    switch (value->type) {
    case DOC_BOOL:
        return value->boolean;
    case DOC_INT:
        return value->integer;
    case DOC_ARRAY:
        return value->count;
    default:
        return 0;
    }
}

static void add_number(const struct sampler *sampler, const struct doc *value)
{
    int64_t number = value == NULL ? 0 : number_of(value);

    begin(sampler);
    metric_text_int(sampler->text, number);
}

/* Write the samples for the field's value, or for one of its elements. */
static void add_value(struct sampler *sampler, const struct doc *value)
{
    const struct series *series = sampler->series;
    struct quantity amount;
    struct moment moment;

    if (series->is_optional && value == NULL) {
        return;
    }
    switch (series->form) {
    case ONE:
        begin(sampler);
        metric_text_uint(sampler->text, 1);
        return;
    case NUMBER:
    case LENGTH:
        add_number(sampler, value);
        return;
    case PRESENCE:
        begin(sampler);
        metric_text_uint(sampler->text, value != NULL);
        return;
    case TIME:
        if (value != NULL && moment_parse(doc_bytes(value), &moment) == ERR_OK) {
            begin(sampler);
            metric_text_int(sampler->text, moment.seconds);
        }
        return;
    case WORDS:
        add_words(sampler, value);
        return;
    case CONDITIONS:
        add_conditions(sampler, value);
        return;
    case AMOUNT:
        if (value != NULL && quantity_parse(doc_bytes(value), &amount) == ERR_OK) {
            begin(sampler);
            end_with_amount(sampler->text, &amount);
        }
        return;
    case AMOUNTS:
        add_amounts(sampler, value);
        return;
    case LABELS:
    case ANNOTATIONS:
        add_labels(sampler, value);
        return;
    }
}

static void add_each(struct sampler *sampler, const struct doc *all)
{
    const struct series *series = sampler->series;

    for (uint32_t i = 0; i < tree_count(all); i++) {
        bool is_map = all->type == DOC_OBJECT;

        sampler->element = is_map ? &all->members[i].value : &all->elements[i];
        sampler->member = is_map ? doc_key(&all->members[i]) : bytes_of(NULL, 0);
        if (series->prefix == NULL || text_begins(sampler->member, series->prefix)) {
            add_value(sampler, series->inner == NULL ? sampler->element
                                                     : tree_at(sampler->element, series->inner));
        }
    }
    if (tree_count(all) == 0 && series->reports_empty) {
        sampler->element = NULL;
        add_value(sampler, NULL);
    }
}

void object_metrics_write(unsigned index, const struct object *object,
    const struct object_metrics_allowed *allowed, struct arena *scratch, struct metric_text *text)
{
    const struct series *series = &all_series[index];
    struct sampler sampler = {
        .series = series, .object = object, .allowed = allowed, .arena = scratch, .text = text};
    const struct doc *root = NULL;

    if (object_key_decode(object_key_encoded(object), &sampler.key) != ERR_OK) {
        return;
    }
    if (series->at[0] != NULL) {
        root = unpack(scratch, object_peek_value(object, series->at[0], series->at[1]));
        root = series->below == NULL ? root : tree_at(root, series->below);
    }
    if (series->is_each) {
        add_each(&sampler, root);
        return;
    }
    sampler.element = root;
    add_value(&sampler, series->inner == NULL ? root : tree_at(root, series->inner));
}
