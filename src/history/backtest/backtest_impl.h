/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Inside a backtest. Private to the files backtest*.c.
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

/* One object of the input; of the pointers, the one for its kind is set. */
struct backtest_item {
    const struct schema_kind *kind;
    struct doc doc;
    struct admission_policy *policy, *binding;
    struct crd *crd;
    struct object *parameter;
    struct object *definition; /* Of a parameter's custom kind. */
};

struct backtest_input {
    struct backtest_item *items; /* With a Deny binding for each policy that had none. */
    uint32_t count;
};

/* `input` is zeroed, and needs backtest_input_deinit() also after an error. */
MUST_USE enum err backtest_input_read(struct backtest_input *input, const struct doc *objects,
    const struct view *types, struct arena *arena, struct error *error);

void backtest_input_deinit(struct backtest_input *input);

/* Whether any rule could be about this resource. */
bool backtest_input_concerns(const struct backtest_input *input, const struct object_key *key);

/* `view` with the input's parameters, with a reference for the caller. */
struct view *backtest_input_overlay(const struct backtest_input *input, struct view *view);

/* -- backtest_request.c ------------------------------------------------------------------------ */

/* A logged change, and the request that it was. */
struct backtest_request {
    const struct past_change *change;
    const struct schema_kind *kind;
    struct doc old, object; /* As stored; null where there is none. */
    struct admission_request request;
    struct admission_stand_in stand_in;
    struct removal_options removal;
    struct controller_user controller;
};

/* Whether change `index` of an entry was asked for, and is no side effect of another. */
bool backtest_request_is(
    const struct past_change *change, const struct change_list *all, uint32_t index);

/* The user who wrote; one without a name is exempt from admission. */
struct admission_caller backtest_request_caller(struct backtest_request *request);

/* Fill in `request->request` from the change and its documents. */
void backtest_request_rebuild(struct backtest_request *request, struct writing *writing);

#endif
