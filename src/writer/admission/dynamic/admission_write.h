/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Presents the writes of writing.c to policies and webhooks as the requests that Kubernetes'
 * clients and controllers would make.
 *
 * Errors   as in admission_chain.h. The chain is initialized if the result is ERR_OK.
 */
#ifndef WRITER_ADMISSION_DYNAMIC_ADMISSION_WRITE_H
#define WRITER_ADMISSION_DYNAMIC_ADMISSION_WRITE_H

#include "writer/admission/admission_rules.h"
#include "writer/admission/dynamic/admission_chain.h"

/* Run built-in and dynamic mutation on a new object. Policies and webhooks do not see its uid or
 * creation time, and see its name only if the writer chose it (`is_named`). */
MUST_USE enum err admission_write_mutate_new(
    struct admission_chain *chain, const struct admission *admission, bool is_named);

/* Dynamic mutation of a change through the subresource `part`, which may be NULL. The caller
 * restores the server's metadata if chain->changes is not 0. */
MUST_USE enum err admission_write_mutate_change(
    struct admission_chain *chain, const struct admission *admission, const char *part);

/* The subresource through which Kubernetes' controllers make this change; empty for none. */
const char *admission_write_part(const struct admission *admission);

/* Storage for the Scale, Binding or Eviction that stands in for an object. */
struct admission_stand_in {
    struct doc object, old;
};

/* Turn `request`, an update of an object, into the request for its subresource `part`. Nothing
 * changes if the kind has no such subresource. */
void admission_write_present(struct tree *tree, struct admission_request *request,
    struct bytes part, struct admission_stand_in *stand_in);

/* Run mutating and validating admission for the deletion of `object`. */
MUST_USE enum err admission_write_delete(struct writing *writing, const struct schema_kind *kind,
    const struct removal_options *options, const struct doc *object);

/* An object that a rollback restores already has what rules once injected, such as a sidecar. If
 * they have added a list item with the same key again, drop the old one from `object`. `before` is
 * the object before mutation. Does nothing for other writes. */
void admission_write_drop_reinjected(
    const struct admission_chain *chain, const struct doc *before, struct doc *object);

#endif
