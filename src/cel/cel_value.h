/* SPDX-License-Identifier: Apache-2.0 */
/*
 * CEL values, and the budget of the evaluation that makes them.
 *
 * A value is small and is copied freely. Lists, maps and objects that come from a document point
 * into it; their elements are converted when they are read. An error is a value, too, because `||`
 * and `&&` can discard it. Exceeding a limit cannot be discarded: it is recorded in the context.
 *
 * Owner    the context's arena, the program and the documents that the value came from.
 * Limit    CEL_DEPTH_MAX nested containers can be compared or formatted.
 */
#ifndef CEL_CEL_VALUE_H
#define CEL_CEL_VALUE_H

#include "base/doc.h"
#include "base/meter.h"
#include "cel/cel_type.h"

#define CEL_DEPTH_MAX 250
#define CEL_BYTES_PER_STEP 32

struct cel_value {
    uint8_t kind; /* enum cel_kind. */
    bool is_doc;
    uint32_t count; /* Bytes, elements or entries; nanoseconds of a timestamp; 1 for an optional
                       that has a value. */
    union {
        bool boolean;
        int64_t integer;               /* Also seconds of a timestamp, nanoseconds of a duration. */
        uint64_t natural;              /* CEL_UINT. */
        double number;                 /* CEL_DOUBLE. */
        const uint8_t *text;           /* Strings, bytes, errors, and names of types and formats. */
        const struct cel_value *items; /* A map alternates keys and values, sorted by key. */
        const struct doc *doc;         /* Instead of `items` if `is_doc`. */
        const void *opaque;            /* Quantities, URLs, IPs, CIDRs, versions. */
    };
    const struct cel_type *type; /* Set for a `doc` or an unordered list; else NULL. */
};

struct cel_context;

/* The attributes collected so far by an authorizer or check value, which holds them in `opaque`. */
struct cel_access {
    struct bytes account_namespace, account; /* Empty: the user of the request. */
    struct bytes path;
    struct bytes group, resource, subresource, namespace, name;
    struct bytes verb;
};

/* Callbacks to the caller, for authorization and for variables that are not documents. */
struct cel_host {
    /* Returns variable `index`, allocated in context->arena. To keep that memory from being
     * released, the host increments context->pins. */
    struct cel_value (*read)(void *data, struct cel_context *context, size_t index);
    bool (*is_allowed)(void *data, const struct cel_access *access);
    void *data;
};

struct cel_context {
    struct arena *arena;
    uint64_t cost_left;          /* The remaining budget, in Kubernetes' CEL cost units. */
    uint64_t steps_left;         /* Bounds the work that the cost model does not count. */
    enum err failure;            /* The first limit that was exceeded, or ERR_OK. */
    const char *reason;          /* Names that limit. */
    const struct cel_host *host; /* May be NULL. */
    struct meter *meter;         /* Steps are also charged to this meter. May be NULL. */
    uint64_t pins;
};

/* -- Budget ------------------------------------------------------------------------------------ */

/* Record that a limit was exceeded; `reason` is static. Returns an error value. */
struct cel_value cel_abort(struct cel_context *context, enum err failure, const char *reason);

/* The reasons that cel_charge(), cel_step() and cel_alloc() give. */
extern const char cel_cost_exceeded[], cel_steps_exceeded[], cel_memory_exceeded[];

/* Spend cost or steps. False once any limit has been exceeded. */
bool cel_charge(struct cel_context *context, uint64_t cost);
bool cel_step(struct cel_context *context, uint64_t steps);

/* Room for `count` items of `size` bytes; NULL once any limit has been exceeded. */
void *cel_alloc(struct cel_context *context, uint64_t count, size_t size);

/* -- Constructors ------------------------------------------------------------------------------ */

static inline struct cel_value cel_bool(bool value)
{
    return (struct cel_value){.kind = CEL_BOOL, .boolean = value};
}

static inline struct cel_value cel_int(int64_t value)
{
    return (struct cel_value){.kind = CEL_INT, .integer = value};
}

static inline struct cel_value cel_uint(uint64_t value)
{
    return (struct cel_value){.kind = CEL_UINT, .natural = value};
}

static inline struct cel_value cel_double(double value)
{
    return (struct cel_value){.kind = CEL_DOUBLE, .number = value};
}

/* A value of `kind` that points to `text`. */
static inline struct cel_value cel_text(enum cel_kind kind, struct bytes text)
{
    return (struct cel_value){.kind = kind,
        .count = (uint32_t)text.size,
        .text = text.base == NULL ? (const uint8_t *)"" : text.base};
}

/* Make an error value. `text` must have static storage. */
static inline struct cel_value cel_error(const char *text)
{
    return cel_text(CEL_ERROR, bytes_of_string(text));
}

/* The value to return after the context has recorded a failure. */
static inline struct cel_value cel_aborted(void)
{
    return cel_error("a limit was exceeded");
}

static inline struct cel_value cel_list(const struct cel_value *items, size_t count)
{
    return (struct cel_value){.kind = CEL_LIST, .count = (uint32_t)count, .items = items};
}

static inline struct cel_value cel_none(void)
{
    return (struct cel_value){.kind = CEL_OPTIONAL};
}

/* These allocate, and return an error value if that fails. cel_some() passes an error on. */
struct cel_value cel_some(struct cel_context *context, struct cel_value value);
struct cel_value cel_copy_string(struct cel_context *context, struct bytes text);
struct cel_value cel_opaque(
    struct cel_context *context, enum cel_kind kind, const void *base, size_t size);

/* The error "`message`: `operand`"; a long operand is cut. */
struct cel_value cel_error_about(
    struct cel_context *context, const char *message, struct bytes operand);

/* A map of `count` keys and values, which are sorted in place. An error value if a key is repeated
 * or has a type that keys cannot have. */
struct cel_value cel_map(struct cel_context *context, struct cel_value *pairs, size_t count);

/* `doc` as a value of `type`. Strings become bytes (from base64), timestamps or durations if the
 * type says so. An error value if `doc` does not fit; null fits every type. */
struct cel_value cel_value_of_doc(
    struct cel_context *context, const struct doc *doc, const struct cel_type *type);

/* -- Reading ----------------------------------------------------------------------------------- */

static inline struct bytes cel_bytes(struct cel_value value)
{
    return bytes_of(value.text, value.count);
}

static inline bool cel_is_number(struct cel_value value)
{
    return value.kind == CEL_INT || value.kind == CEL_UINT || value.kind == CEL_DOUBLE;
}

/* Code points of a string; bytes, elements or entries; otherwise 1. */
uint64_t cel_size(struct cel_value value);

/* Element `index` of a list. */
struct cel_value cel_element(struct cel_context *context, struct cel_value list, size_t index);

/* Entry `index` of a map, in key order. `out_value` may be NULL. */
struct cel_value cel_entry(
    struct cel_context *context, struct cel_value map, size_t index, struct cel_value *out_value);

/* Look up a key of a map or a property of an object. A property that is null is absent. */
bool cel_find(struct cel_context *context, struct cel_value map, struct cel_value key,
    struct cel_value *out_value);

/* `value` as a document in the context's arena. ERR_INVALID if it has no JSON form; ERR_TOO_DEEP,
 * ERR_TOO_BIG, ERR_QUOTA at a limit. */
MUST_USE enum err cel_value_to_doc(
    struct cel_context *context, struct cel_value value, struct doc *out_doc);

/* -- Comparing --------------------------------------------------------------------------------- */

#define CEL_UNORDERED 2

/* -1, 0 or 1; CEL_UNORDERED for NaN and for values that have no common order. */
int cel_compare(struct cel_value a, struct cel_value b);

/* The steps that cel_compare() takes. */
uint64_t cel_compare_steps(struct cel_value a, struct cel_value b);

/* A bool, or an error value. Numbers of different types are compared by value. */
struct cel_value cel_equal(struct cel_context *context, struct cel_value a, struct cel_value b);

/* Sort `count` pairs by their first values, keeping the order of equal ones. False at a limit. */
bool cel_sort_pairs(struct cel_context *context, struct cel_value *pairs, size_t count);

/* -- Versions as text -------------------------------------------------------------------------- */

/* A semantic version, or an error value. Normalizing accepts short forms such as "v1.2". */
struct cel_value cel_read_semver(
    struct cel_context *context, struct bytes text, bool is_normalizing);

/* -- Times as text ----------------------------------------------------------------------------- */

/* RFC 3339, and Go's "1h30m"; an error value for other text. */
struct cel_value cel_read_timestamp(struct bytes text);
struct cel_value cel_read_duration(struct bytes text);

/* The OpenAPI format "duration": as above, or else the sum of all amounts such as "3 days". */
struct cel_value cel_read_duration_format(struct bytes text);

/* An error value outside the years 1 to 9999. */
struct cel_value cel_timestamp(__int128 nanos);

#endif
