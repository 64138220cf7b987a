/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The OpenAPI v3 document of the history API, which tools/schema_history.py generates from the
 * tables in this directory.
 */
#ifndef SCHEMA_HISTORY_HISTORY_OPENAPI_H
#define SCHEMA_HISTORY_HISTORY_OPENAPI_H

#include "base/bytes.h"

/* Its place below /openapi/v3/. The index omits it, because it describes no API group. */
#define HISTORY_OPENAPI_PLACE "record"

extern const struct bytes history_openapi; /* JSON. */

#endif
