/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Translates the flags of the Kubernetes control plane into settings of `reckon server`.
 *
 * Owner    the result belongs to the findings' arena.
 * Thread   any.
 * Promise  a flag that is not known to be carried over or harmless is a blocker.
 */
#ifndef TAKEOVER_FLAG_TRANSLATION_H
#define TAKEOVER_FLAG_TRANSLATION_H

#include "base/env.h"
#include "takeover/findings.h"
#include "takeover/static_pod.h"

/* The configuration files that are judged by their contents. One that cannot be read is null. */
struct flag_files {
    struct doc encryption, authorization, scheduler;
};

struct flag_files flag_translation_read_files(
    struct env *env, const struct static_pod pods[COMPONENTS], struct arena *arena);

/* Returns an object that maps setting names to NUL-terminated values. `ignored` lists the flags to
 * skip and `api_names` the SANs of the API's certificate, both comma-separated. */
struct doc flag_translation_run(const struct static_pod pods[COMPONENTS],
    const struct flag_files *files, const char *ignored, struct bytes api_names,
    struct findings *findings);

#endif
