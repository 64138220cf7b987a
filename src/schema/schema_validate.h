/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Validation: everything that is wrong with an object, in the order and words of Kubernetes.
 *
 * The tables say what is required, which values, bounds and forms are allowed, what is immutable;
 * checks that need more are the rules CHECKED of rule.def. They run in the order in which the
 * fields of a structure stand in its table.
 *
 * Owner    the issues' arena.
 * Limit    ISSUES_MAX.
 */
#ifndef SCHEMA_SCHEMA_VALIDATE_H
#define SCHEMA_SCHEMA_VALIDATE_H

#include "schema/issues.h"
#include "schema/schema.h"

/* Check `object`, decoded and with its defaults; `old` is what it replaces, NULL for a new one.
 * What is found is added to `issues`; failures of memory stick there. */
void schema_validate(const struct schema_kind *kind, const struct doc *object,
    const struct doc *old, struct issues *issues);

/* As the part of an object that stands at `at`: for checks of other objects. */
void schema_validate_part(const struct schema_struct *structure, const struct doc *object,
    const struct location *at, struct issues *issues);

/* Find out whether an object of a built-in kind has errors outside its spec. Their paths are not
 * meant for clients: schema_validate() gives those. */
void schema_validate_without_spec(const struct schema_kind *kind, const struct doc *object,
    const struct doc *old, struct issues *issues);

#endif
