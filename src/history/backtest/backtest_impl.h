/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Internal declarations of the backtest. Private to the files backtest*.c.
 */
#ifndef HISTORY_BACKTEST_BACKTEST_IMPL_H
#define HISTORY_BACKTEST_BACKTEST_IMPL_H

#include "controllers/controller_user.h"
#include "crd/crd.h"
#include "history/backtest/backtest.h"
#include "state/change.h"
#include "state/origin.h"
#include "writer/admission/dynamic/admission_write.h"
#include "writer/admission/policy/admission_policy.h"

/* -- backtest_input.c -------------------------------------------------------------------------- */

/* One input object. Only the pointer that matches its kind is set. */
struct backtest_item {
    const struct schema_kind *kind;
    struct doc doc;
    struct admission_policy *policy, *binding;
    struct crd *crd;
    struct object *parameter;
    struct object *definition; /* The CRD, if the parameter is a custom resource. */
};

struct backtest_input {
    struct backtest_item *items; /* Includes a Deny binding for each unbound policy. */
    uint32_t count;
};

/* `input` must be zeroed. Call backtest_input_deinit() even after an error. */
MUST_USE enum err backtest_input_read(struct backtest_input *input, const struct doc *objects,
    const struct view *types, struct arena *arena, struct error *error);

void backtest_input_deinit(struct backtest_input *input);

/* Whether any policy or CRD in the input could apply to this resource. */
bool backtest_input_concerns(const struct backtest_input *input, const struct object_key *key);

/* Return `view` plus the input's parameter objects. The caller owns the reference. */
struct view *backtest_input_overlay(const struct backtest_input *input, struct view *view);

/* -- backtest_request.c ------------------------------------------------------------------------ */

/* A logged change and the admission request reconstructed from it. */
struct backtest_request {
    const struct past_change *change;
    const struct schema_kind *kind;
    struct doc old, object; /* The stored versions; null if absent. */
    struct admission_request request;
    struct admission_stand_in stand_in;
    struct removal_options removal;
    struct controller_user controller;
};

/* Whether change `index` of an entry was requested, rather than a side effect of another change. */
bool backtest_request_is(
    const struct past_change *change, const struct change_list *all, uint32_t index);

/* Return the author of the write. A caller without a name is exempt from admission. */
struct admission_caller backtest_request_caller(struct backtest_request *request);

/* Fill in `request->request` from the change and its documents. */
void backtest_request_rebuild(struct backtest_request *request, struct writing *writing);

#endif
