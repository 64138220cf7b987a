/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The query parameters of the history API, which tools/history_requests.py generates from
 * routes.def.
 *
 * `struct history_request` has one member for each parameter of any route, such as `label_selector`
 * for labelSelector. A zero value means that the parameter is unset.
 */
#ifndef SCHEMA_HISTORY_HISTORY_ROUTES_H
#define SCHEMA_HISTORY_HISTORY_ROUTES_H

#include "schema/history_parameters.h"

enum history_parameter_type {
    HISTORY_PARAMETER_TEXT,     /* `string`: struct bytes. */
    HISTORY_PARAMETER_BOOL,     /* `bool`. */
    HISTORY_PARAMETER_POSITIVE, /* `int64`: uint64_t. */
    HISTORY_PARAMETER_CHOICE    /* `values=`: an enum, such as HISTORY_PATCH_PLAN for patch=plan. */
};

struct history_parameter {
    const char *name;
    enum history_parameter_type type;
    size_t offset;             /* Of its member in struct history_request. */
    const char *const *values; /* Of a choice, NULL-terminated. The first has the number 1. */
};

struct history_route {
    const char *name; /* The path segment after /record/. */
    const struct history_parameter *parameters;
};

/* Each list ends with an element without a name. */
extern const struct history_parameter history_parameters[]; /* One for each member. */
extern const struct history_route history_routes[];

#endif
