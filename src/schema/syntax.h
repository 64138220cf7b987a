/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What names, labels and keys must look like, with the complaints that Kubernetes' users know.
 *
 * After RFC 1123 (labels and subdomains) and Kubernetes' conventions for identifiers and names.
 */
#ifndef SCHEMA_SYNTAX_H
#define SCHEMA_SYNTAX_H

#include "base/bytes.h"
#include "schema/schema.h"

/* The most complaints about one text. */
#define SYNTAX_COMPLAINTS_MAX 5
/* The one complaint that has the reason FieldValueTooLong. */
#define SYNTAX_TOO_LONG "may not be more than 63 bytes"

/* What is wrong with `text`: writes static texts and returns how many, 0 where it is right. */
size_t syntax_check(enum schema_format format, struct bytes text,
    const char *out_complaints[SYNTAX_COMPLAINTS_MAX]);

/* The same as a claim. */
bool syntax_is_right(enum schema_format format, struct bytes text);

#endif
