/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The oldest release whose servers, agents and clients work with this one. Stored data of every
 * release stays readable.
 *
 * Thread   any: pure functions.
 */
#ifndef BASE_VERSION_SKEW_H
#define BASE_VERSION_SKEW_H

#include "base/bytes.h"
#include "base/error.h"

/* The previous release. */
#define OLDEST_PEER "0.11.0"

/* Whether `version`, such as "0.9.0", is before `release`, or before OLDEST_PEER. */
bool version_skew_is_before(struct bytes version, const char *release);
bool version_skew_is_too_old(struct bytes version);

/* Return ERR_VERSION, and say in `error` that `program`, such as "the server", is before
 * OLDEST_PEER and how to upgrade. */
enum err version_skew_fail(const char *program, struct error *error);

/* The same if `git_version`, from a server's /version, names a release of reckon before
 * OLDEST_PEER. Otherwise ERR_OK. */
MUST_USE enum err version_skew_check_server(struct bytes git_version, struct error *error);

#endif
