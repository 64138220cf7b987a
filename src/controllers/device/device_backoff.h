/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps expensive device requests to a small part of the scheduler's time. After a pass in which
 * the pods of a namespace took much work, its pods with ResourceClaims are left out for a while.
 *
 * This is not derived from the log, so a pass gets the list of these namespaces as its measured
 * input, which is recorded with its decisions.
 *
 * Owner    the caller's storage, which starts zeroed.
 * Thread   one at a time.
 * Limit    DEVICE_BACKOFF_NAMESPACES_MAX namespaces; when full, the earliest to expire is evicted.
 */
#ifndef CONTROLLERS_DEVICE_DEVICE_BACKOFF_H
#define CONTROLLERS_DEVICE_DEVICE_BACKOFF_H

#include "base/buffer.h"
#include "controllers/device/device_inventory.h"

#define DEVICE_BACKOFF_NAMESPACES_MAX 256
#define DEVICE_BACKOFF_NAME_MAX 63
#define DEVICE_BACKOFF_MS_MAX 10000

struct device_backoff {
    struct {
        char namespace[DEVICE_BACKOFF_NAME_MAX + 1];
        uint64_t until_ms;
    } entries[DEVICE_BACKOFF_NAMESPACES_MAX];
};

/* After a scheduling pass, back off each namespace whose device requests were expensive. */
void device_backoff_note(
    struct device_backoff *backoff, const struct device_inventory *inventory, uint64_t now_ms);

/* Append the namespaces that are left out now, one per line. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err device_backoff_write(
    const struct device_backoff *backoff, uint64_t now_ms, struct buffer *out_list);

bool device_backoff_is_listed(struct bytes list, struct bytes namespace);

#endif
