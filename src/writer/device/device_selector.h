/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The CEL selectors of DeviceClasses and ResourceClaims. Their variable `device` has the fields
 * `driver`, `attributes` and `capacity`. The last two are maps by domain, in which an unknown
 * domain is an empty map.
 *
 * Owner    create/destroy.
 * Thread   any; a selector is immutable.
 * Limit    DEVICE_TEXT_SIZE_MAX bytes of an expression; a cost of 1,000,000, estimated and actual.
 *          ERR_CANCELED if the `meter`, which may be NULL, is stopped.
 */
#ifndef WRITER_DEVICE_DEVICE_SELECTOR_H
#define WRITER_DEVICE_DEVICE_SELECTOR_H

#include "base/doc.h"
#include "base/meter.h"

struct device_selector;

/* Compile `expression`. ERR_INVALID: it is malformed or not boolean; ERR_TOO_BIG: it is too long;
 * ERR_QUOTA: its estimated cost is too high; ERR_NO_MEMORY. */
MUST_USE enum err device_selector_create(struct bytes expression, struct meter *meter,
    struct device_selector **out_selector, struct error *error);

/* Free the selector, if any, and set `*selector` to NULL. */
void device_selector_destroy(struct device_selector **selector);

/* Evaluate the selector for `device`, an element of a ResourceSlice of `driver`. Fails if the
 * expression does, for example on a missing attribute. */
MUST_USE enum err device_selector_match(const struct device_selector *selector, struct bytes driver,
    const struct doc *device, struct meter *meter, bool *out_is_match, struct error *error);

/* Return the device's attribute "DOMAIN/NAME", or NULL. */
const struct doc *device_selector_attribute(
    struct bytes driver, const struct doc *device, struct bytes name);

/* Whether `text` is a semantic version. */
bool device_selector_is_version(struct bytes text);

#endif
