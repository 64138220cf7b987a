/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The Container Device Interface (CDI): spec files, and their edits of a container's OCI
 * configuration. The responses of device plugins are expressed as such edits too.
 *
 * Owner    the arena.
 * Thread   any: pure functions.
 * Limit    CDI_SIZE_MAX bytes of a spec file.
 */
#ifndef AGENT_RUNTIME_CDI_H
#define AGENT_RUNTIME_CDI_H

#include "base/doc.h"
#include "base/error.h"

#define CDI_SIZE_MAX (4u << 20)

/* Read a spec file in JSON or YAML. ERR_MALFORMED names the field; errors of doc_yaml_decode(). */
MUST_USE enum err cdi_decode(
    struct bytes text, struct arena *arena, struct doc *out_spec, struct error *error);

/* The device "VENDOR/CLASS=NAME" of a decoded spec; NULL if it has none. */
const struct doc *cdi_find(const struct doc *spec, struct bytes name);

/* Apply an array of containerEdits to `config`, whose values are not shared. Device nodes must have
 * their type and numbers. The member "annotations" sets those of the container. ERR_UNSUPPORTED
 * names an edit that cannot be applied; ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err cdi_apply(
    const struct doc *edits, struct arena *arena, struct doc *config, struct error *error);

#endif
