/* SPDX-License-Identifier: Apache-2.0 */
#include "writer/device/device_selector.h"

#include <stdlib.h>

#include "base/auto.h"
#include "base/text.h"
#include "base/try.h"
#include "cel/cel.h"
#include "schema/device/device_limits.h"
#include "schema/field/field.h"
#include "schema/quantity.h"

enum { ARENA_MAX = 16 << 20, DOMAIN_SIZE_MAX = 63, NAME_SIZE_MAX = 32, VALUE_SIZE_MAX = 64 };

struct device_selector {
    struct cel_program *program;
};

/* -- Types ------------------------------------------------------------------------------------- */

static const struct cel_type domain_type = {.kind = CEL_STRING, .size_max = DOMAIN_SIZE_MAX};
static const struct cel_type name_type = {.kind = CEL_STRING, .size_max = NAME_SIZE_MAX};
static const struct cel_type value_types[] = {
    {.kind = CEL_DYN, .size_max = VALUE_SIZE_MAX}, {.kind = CEL_QUANTITY, .size_max = 1}};
static const struct cel_type by_name[] = {
    {.kind = CEL_MAP, .size_max = DEVICE_LIST_MAX, .key = &name_type, .element = &value_types[0]},
    {.kind = CEL_MAP, .size_max = DEVICE_LIST_MAX, .key = &name_type, .element = &value_types[1]}};
static const struct cel_type attributes_type = {.kind = CEL_MAP,
    .has_all_keys = true,
    .size_max = DEVICE_LIST_MAX,
    .key = &domain_type,
    .element = &by_name[0]};
static const struct cel_type capacity_type = {.kind = CEL_MAP,
    .has_all_keys = true,
    .size_max = DEVICE_LIST_MAX,
    .key = &domain_type,
    .element = &by_name[1]};

static const struct cel_type *field_of_device(const struct cel_type *object, struct bytes name)
{
    (void)object;
    if (text_is(name, "driver")) {
        return &domain_type;
    }
    if (text_is(name, "attributes")) {
        return &attributes_type;
    }
    return text_is(name, "capacity") ? &capacity_type : NULL;
}

static const struct cel_type device_type = {.kind = CEL_OBJECT, .field = field_of_device};

static enum err check_program(const struct cel_program *program, struct error *error)
{
    const struct cel_type *type = cel_program_type(program);
    char name[CEL_TYPE_TEXT_MAX];

    if (type->kind != CEL_BOOL && type->kind != CEL_DYN) {
        cel_type_write(type, name);
        return error_set(
            error, ERR_INVALID, "must evaluate to bool or the unknown type, not %s", name);
    }
    return cel_program_cost(program) > CEL_COST_MAX
               ? error_set(error, ERR_QUOTA, "too complex, exceeds cost limit")
               : ERR_OK;
}

enum err device_selector_create(struct bytes expression, struct meter *meter,
    struct device_selector **out_selector, struct error *error)
{
    static const struct cel_variable variable = {"device", &device_type};
    const struct cel_environment environment = {
        .variables = &variable, .count = 1, .has_bindings = true, .meter = meter};
    struct device_selector *selector;
    enum err err;

    if (expression.size > DEVICE_TEXT_SIZE_MAX) {
        return error_set(
            error, ERR_TOO_BIG, "the expression exceeds %d bytes", DEVICE_TEXT_SIZE_MAX);
    }
    selector = calloc(1, sizeof *selector);
    if (selector == NULL) {
        return error_set(error, ERR_NO_MEMORY, "out of memory");
    }
    err = cel_compile(expression, &environment, &selector->program, error);
    if (err == ERR_OK) {
        err = check_program(selector->program, error);
    } else if (err != ERR_NO_MEMORY && err != ERR_CANCELED) {
        error_prefix(error, "compilation failed");
        err = ERR_INVALID;
    }
    if (err != ERR_OK) {
        device_selector_destroy(&selector);
        return err;
    }
    *out_selector = selector;
    return ERR_OK;
}

void device_selector_destroy(struct device_selector **selector)
{
    if (*selector != NULL) {
        cel_program_destroy(&(*selector)->program);
    }
    free(*selector);
    *selector = NULL;
}

/* -- Values ------------------------------------------------------------------------------------ */

struct subject {
    struct bytes driver;
    const struct doc *device;
};

struct qualified {
    struct bytes domain, name;
};

static struct qualified qualify(struct bytes driver, struct bytes key)
{
    const uint8_t *slash = key.size == 0 ? NULL : memchr(key.base, '/', key.size);
    size_t size = slash == NULL ? 0 : (size_t)(slash - key.base);

    return slash == NULL ? (struct qualified){driver, key}
                         : (struct qualified){
                               bytes_of(key.base, size), bytes_of(slash + 1, key.size - size - 1)};
}

/* Convert a DeviceAttribute or DeviceCapacity to a CEL value. */
static struct cel_value value_of(struct cel_context *context, const struct doc *entry)
{
    struct quantity amount;

    if (HAS(entry, DeviceAttribute.int_)) {
        return cel_int(GET_INT(entry, DeviceAttribute.int_));
    }
    if (HAS(entry, DeviceAttribute.bool_)) {
        return cel_bool(GET_BOOL(entry, DeviceAttribute.bool_));
    }
    if (HAS(entry, DeviceAttribute.version)) {
        return cel_read_semver(context, GET_TEXT(entry, DeviceAttribute.version), false);
    }
    if (quantity_parse(GET_TEXT(entry, DeviceCapacity.value), &amount) == ERR_OK) {
        return cel_opaque(context, CEL_QUANTITY, &amount, sizeof amount);
    }
    return cel_text(CEL_STRING, GET_TEXT(entry, DeviceAttribute.string));
}

static struct cel_value map_of_domain(struct cel_context *context, struct bytes driver,
    const struct doc *entries, struct bytes domain)
{
    struct cel_value *pairs = cel_alloc(context, 2 * (uint64_t)entries->count, sizeof *pairs);
    size_t count = 0;

    for (uint32_t i = 0; i < entries->count && pairs != NULL; i++) {
        struct qualified key = qualify(driver, doc_key(&entries->members[i]));

        if (bytes_are_equal(key.domain, domain)) {
            pairs[2 * count] = cel_text(CEL_STRING, key.name);
            pairs[2 * count++ + 1] = value_of(context, &entries->members[i].value);
        }
    }
    return pairs == NULL ? cel_aborted() : cel_map(context, pairs, count);
}

static struct cel_value map_by_domain(struct cel_context *context, struct bytes driver,
    const struct doc *entries, const struct cel_type *type)
{
    struct cel_value *pairs =
        cel_alloc(context, 2 * (uint64_t)tree_count(entries) + 1, sizeof *pairs);
    struct cel_value map;
    size_t count = 0;

    if (pairs == NULL) {
        return cel_aborted();
    }
    for (uint32_t i = 0; i < tree_count(entries); i++) {
        struct bytes domain = qualify(driver, doc_key(&entries->members[i])).domain;
        size_t known = 0;

        while (known < count && !bytes_are_equal(cel_bytes(pairs[2 * known]), domain)) {
            known++;
        }
        if (known == count) {
            pairs[2 * count] = cel_text(CEL_STRING, domain);
            pairs[2 * count++ + 1] = map_of_domain(context, driver, entries, domain);
        }
    }
    map = cel_map(context, pairs, count);
    map.type = map.kind == CEL_MAP ? type : NULL;
    return map;
}

static struct cel_value read_device(void *data, struct cel_context *context, size_t index)
{
    const struct subject *subject = data;
    const struct cel_value fields[] = {cel_text(CEL_STRING, bytes_of_string("attributes")),
        map_by_domain(
            context, subject->driver, GET(subject->device, Device.attributes), &attributes_type),
        cel_text(CEL_STRING, bytes_of_string("capacity")),
        map_by_domain(
            context, subject->driver, GET(subject->device, Device.capacity), &capacity_type),
        cel_text(CEL_STRING, bytes_of_string("driver")), cel_text(CEL_STRING, subject->driver)};
    struct cel_value *pairs = cel_alloc(context, 1, sizeof fields);

    (void)index;
    if (pairs == NULL) {
        return cel_aborted();
    }
    memcpy(pairs, fields, sizeof fields);
    context->pins++;
    return cel_map(context, pairs, sizeof fields / sizeof fields[0] / 2);
}

enum err device_selector_match(const struct device_selector *selector, struct bytes driver,
    const struct doc *device, struct meter *meter, bool *out_is_match, struct error *error)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    struct subject subject = {driver, device};
    const struct cel_host host = {.read = read_device, .data = &subject};
    struct cel_evaluation evaluation = {
        .host = &host, .arena = &arena, .meter = meter, .cost_max = CEL_COST_MAX};
    struct cel_value result;

    TRY(cel_evaluate(selector->program, &evaluation, &result, error));
    if (result.kind != CEL_BOOL) {
        return error_set(
            error, ERR_INVALID, "the result is of type %s, not bool", cel_kind_name(result.kind));
    }
    *out_is_match = result.boolean;
    return ERR_OK;
}

const struct doc *device_selector_attribute(
    struct bytes driver, const struct doc *device, struct bytes name)
{
    const struct doc *attributes = GET(device, Device.attributes);
    const struct doc *found = doc_get(attributes, name);
    struct qualified key = qualify(driver, name);

    return found == NULL && bytes_are_equal(key.domain, driver) ? doc_get(attributes, key.name)
                                                                : found;
}

bool device_selector_is_version(struct bytes text)
{
    AUTO(arena_deinit) struct arena arena = {.size_max = ARENA_MAX};
    struct cel_context context = {
        .arena = &arena, .cost_left = CEL_COST_MAX, .steps_left = CEL_COST_MAX};

    return cel_read_semver(&context, text, false).kind == CEL_SEMVER;
}
