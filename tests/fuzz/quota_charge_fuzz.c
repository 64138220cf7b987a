/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes charges: the input is the payload of a delta, and also a whole command. An applied charge
 * must add its amounts to the usage and change nothing else. */
#include "base/auto.h"
#include "base/check.h"
#include "state/delta.h"
#include "state/object_peek.h"
#include "state/quota/quota_charge.h"

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size);

static const uint8_t uid[OBJECT_UID_SIZE] = {1};

/* {"spec": {"hard": {"pods": "9"}}, "status": {"used": {"pods": "3", "cpu": "1500m", ...}}} */
static const char quota[] = "\x82\xa4spec\x81\xa4hard\x81\xa4pods\2419"
                            "\xa6status\x81\xa4used\x83\xa4pods\2413\243cpu\2451500m"
                            "\xa6memory\2431Gi";
static const char *const resources[] = {"cpu", "memory", "pods"};

static struct object *quota_of(struct bytes body)
{
    static const char key[] = "\0resourcequotas\0a\0q";

    return object_create(&(struct object_parts){.key = bytes_of(key, sizeof key - 1),
        .uid = uid,
        .created_revision = 2,
        .revision = 2,
        .body = body});
}

static struct quantity usage_of(const struct object *object, struct bytes resource)
{
    struct quantity used;

    CHECK(quota_charge_find(object_peek_value(object, "status", "used"), resource, &used));
    return used;
}

/* The ledger reads the amounts with the charge's reader, and the state with delta_apply(). */
static void check_sum(
    const struct object *before, const struct object *after, struct bytes payload, const char *name)
{
    struct quantity expected = usage_of(before, bytes_of_string(name));
    struct quota_charge_reader reader;
    struct quantity amount;
    struct bytes resource;

    quota_charge_reader_init(&reader, payload);
    while (quota_charge_reader_next(&reader, &resource, &amount)) {
        if (bytes_are_equal(resource, bytes_of_string(name))) {
            expected = quantity_add(&expected, &amount);
        }
    }
    CHECK(usage_of(after, bytes_of_string(name)).nanos == expected.nanos);
}

static void check_application(struct bytes payload)
{
    AUTO(buffer_deinit) struct buffer body = {.size_max = OBJECT_BODY_MAX};
    AUTO(buffer_deinit) struct buffer difference = {.size_max = OBJECT_BODY_MAX};
    struct object *before, *after;

    if (delta_apply(bytes_of_string(quota), payload, &body) != ERR_OK) {
        return;
    }
    before = quota_of(bytes_of_string(quota));
    after = quota_of(buffer_bytes(&body));
    for (size_t i = 0; i < sizeof resources / sizeof resources[0]; i++) {
        check_sum(before, after, payload, resources[i]);
    }
    CHECK(quota_charge_between(before, after, &difference) == ERR_OK);
    object_unref(before);
    object_unref(after);
}

/* Only a charge may lose its precondition. */
static void check_precondition(struct operation operation)
{
    AUTO(buffer_deinit) struct buffer with = {.size_max = COMMAND_SIZE_MAX};
    AUTO(buffer_deinit) struct buffer without = {.size_max = COMMAND_SIZE_MAX};

    if (command_encode(&operation, 1, &without) != ERR_OK) {
        return;
    }
    operation.is_expecting = true;
    operation.expected_revision = 4711;
    CHECK(command_encode(&operation, 1, &with) == ERR_OK);
    CHECK(quota_charge_is_same_command(buffer_bytes(&with), buffer_bytes(&without)) ==
          quota_charge_is(&operation));
}

int LLVMFuzzerTestOneInput(const uint8_t *base, size_t size)
{
    const struct bytes input = bytes_of(base, size);
    const struct operation operation = {.kind = OPERATION_DELTA,
        .key = object_key_of("", QUOTA_CHARGE_RESOURCE, "a", "q"),
        .uid = uid,
        .payload = input};
    struct quantity amount;

    if (quota_charge_is(&operation)) {
        check_application(input);
    }
    check_precondition(operation);
    (void)quota_charge_find(input, bytes_of_string("pods"), &amount);
    CHECK(size == 0 || !quota_charge_is_same_command(input, bytes_of(base, size - 1)));
    return 0;
}
