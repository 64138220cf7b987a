/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Turns the URL of a git repository, which is users' text and may hold a password, into what can be
 * shown.
 *
 * Owner    results belong to the arena. They are empty if it is full.
 * Thread   any: pure functions.
 * Limit    a URL of more than COMMIT_LINK_URL_MAX bytes gives empty results.
 */
#ifndef HISTORY_RELEASES_COMMIT_LINK_H
#define HISTORY_RELEASES_COMMIT_LINK_H

#include "base/arena.h"

#define COMMIT_LINK_URL_MAX 1024

/* Whether `text` is a whole SHA-1 or SHA-256 commit ID. */
bool commit_link_is_commit(struct bytes text);

/* The URL without its user, password, query and fragment. */
struct bytes commit_link_repository(struct bytes url, struct arena *arena);

/* The URL of the commit's page, which needs no escaping in HTML, Markdown or a terminal. Empty
 * unless `url` is an http, https or SSH address and `commit` is a commit ID. */
struct bytes commit_link_make(struct bytes url, struct bytes commit, struct arena *arena);

#endif
