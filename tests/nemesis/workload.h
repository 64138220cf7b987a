/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The load: workers that read, write and compare-and-set registers and append unique values, and
 * note what they asked and were answered.
 *
 * A register is an object; comparing means expecting its revision. A list is the objects of one
 * namespace in the order of their creation; appending creates one. Each request goes to any server;
 * one that is not answered in time is repeated, under the same command id, at any other, and some
 * commands are sent to two servers at once.
 *
 * Keys are used for one chapter of the history, then new ones begin, so that each chapter can be
 * judged by itself.
 *
 * Owner    create/destroy.
 * Thread   loop thread.
 * Limit    WORKLOAD_WORKERS requests at a time.
 */
#ifndef NEMESIS_WORKLOAD_H
#define NEMESIS_WORKLOAD_H

#include "base/env.h"
#include "nemesis/lab.h"
#include "nemesis/ledger.h"
#include "security/tls.h"

#define WORKLOAD_WORKERS 40
#define WORKLOAD_TEXT_MAX 640

struct workload;

struct workload_options {
    struct env *env;
    struct tls_context *tls;
    uint8_t cluster_id[16];
    uint64_t seed;
    bool may_find_no_space; /* A full disk is no failure. */
};

struct workload_figures {
    uint64_t operations; /* Begun. */
    uint64_t answered;
    uint64_t commands;  /* Of these, acknowledged commands; */
    uint64_t conflicts; /* refused ones among them. */
    uint64_t repeated;  /* Asked again, elsewhere. */
    uint64_t unknown;   /* Given up. */
    uint64_t snapshots;
};

void workload_create(const struct workload_options *options, struct workload **out_workload);
void workload_destroy(struct workload **workload);

/* Whether there is a server at `place` to be asked. */
void workload_set_place(struct workload *workload, uint32_t place, bool is_used);

/* Begin; and begin nothing more. */
void workload_start(struct workload *workload);
void workload_stop(struct workload *workload);

/* True where nothing is under way. */
bool workload_is_idle(const struct workload *workload);

const struct workload_figures *workload_figures(const struct workload *workload);
const struct ledger *workload_ledger(const struct workload *workload);

/* An answer that no server may give; NULL where none was. */
const char *workload_failure(const struct workload *workload);

/* Judge the history of each chapter. False: `out_text` says what is wrong. */
bool workload_check(const struct workload *workload, char out_text[WORKLOAD_TEXT_MAX]);

#endif
