/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A charge: an operation that adds amounts to `status.used` of a ResourceQuota, and changes nothing
 * else. Charges give the same result in any order, so the leader may remove their precondition
 * (quota_ledger.h). They exist from LEVEL_CHARGES (docs/internals/formats/body.md).
 *
 * Owner    nobody: what is returned points into the input.
 * Thread   any: pure functions.
 */
#ifndef STATE_QUOTA_QUOTA_CHARGE_H
#define STATE_QUOTA_QUOTA_CHARGE_H

#include "schema/quantity.h"
#include "state/command.h"

#define QUOTA_CHARGE_RESOURCE "resourcequotas"

bool quota_charge_is_quota(const struct object_key *key);

/* Whether the operation is a well-formed charge. */
bool quota_charge_is(const struct operation *operation);

/* Write a charge's payload: the head, and then `count` amounts in ascending order of resource. */
void quota_charge_write_head(struct pack_writer *writer, uint32_t count);
void quota_charge_write_amount(
    struct pack_writer *writer, struct bytes resource, const struct quantity *amount);

/* Append the payload that turns the quota `before` into `after`. ERR_NOT_FOUND if they differ in
 * more than their usage. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err quota_charge_between(
    const struct object *before, const struct object *after, struct buffer *out);

struct quota_charge_reader {
    struct pack_reader pack;
    uint32_t left;
};

void quota_charge_reader_init(struct quota_charge_reader *reader, struct bytes payload);

/* Read the next amount. Returns false at the end, and at anything that no charge contains. */
bool quota_charge_reader_next(
    struct quota_charge_reader *reader, struct bytes *out_resource, struct quantity *out_amount);

/* Look up a resource in a packed map of quantities. Returns false if it is missing or invalid. */
bool quota_charge_find(struct bytes amounts, struct bytes resource, struct quantity *out_amount);

/* The encoded precondition of a charge, within the body that it was read from. */
struct bytes quota_charge_precondition(const struct operation *charge);

/* Whether two command bodies are equal, apart from the preconditions of their charges. */
bool quota_charge_is_same_command(struct bytes a, struct bytes b);

#endif
