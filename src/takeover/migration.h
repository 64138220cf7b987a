/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Migrates a kubeadm control plane to reckon in place (takeover), or back to kube-apiserver and
 * etcd (handback).
 *
 * The same command runs on every control-plane machine, and the machines coordinate through keys in
 * etcd. Each direction is a table of steps: check, rehearse, stop all writes, copy the objects on
 * one machine, and start the other control plane. Progress is saved in
 * KUBERNETES_DIR/reckon-takeover (docs/internals/formats/takeover.md), so an interrupted run can be
 * resumed. It can be aborted until the new control plane may have accepted a write.
 *
 * Owner    migration_run(). Strings live as long as the migration.
 * Thread   one; everything blocks.
 * Promise  a step is recorded when it has completed, so each must be safe to repeat. An abort is
 *          recorded before it begins, so a half-aborted run is never resumed.
 */
#ifndef TAKEOVER_MIGRATION_H
#define TAKEOVER_MIGRATION_H

#include "server/authority.h"
#include "takeover/comparison.h"
#include "takeover/migration_ops.h"
#include "takeover/static_pod.h"

#define MIGRATION_DIRECTORY "reckon-takeover"
#define MIGRATION_DONE "done"
#define MIGRATION_ABORTING "abort"
#define MIGRATION_DECISIONS_MAX 50000

struct migration;
struct rehearsal;

typedef enum err (*migration_fn)(struct migration *migration);

struct migration_step {
    const char *name, *summary;
    migration_fn run;
};

struct migration_plan {
    const char *name;  /* The subcommand, and the progress file's key for its next step. */
    const char *title; /* The capitalized name, for messages. */
    const struct migration_step *steps; /* The first step does not modify the cluster. */
    unsigned count;
    migration_fn open;        /* Runs first in every invocation. */
    migration_fn allow_abort; /* Fails if an abort could lose data. */
    migration_fn undo;
};

extern const struct migration_plan takeover_plan, handback_plan;

/* Strings other than `ignored_flags` are NULL for the default. */
struct migration_options {
    const char *kubernetes_dir, *config_dir;
    const char *ignored_flags; /* Separated by commas. */
    const char *stop_after;    /* The name of a step. */
    findings_name_fn name_of;  /* For the findings; may be NULL. */
    bool is_check, is_abort, accepts_losses;
};

struct migration {
    const struct migration_options *options;
    const struct migration_ops *ops;
    const struct migration_plan *plan;
    struct env *env;
    struct env_file *lock;
    struct arena arena;
    struct error error;
    struct findings findings;
    const char *manifests, *dir;
    struct doc progress;
    unsigned step; /* The index of the first unfinished step. */
    /* Set by migration_open_machine(). */
    struct static_pod pods[COMPONENTS];
    const char *name; /* The name of this machine's etcd member. */
    const char *pki;
    struct authority authority; /* kubeadm's keys. */
    struct json_client etcd, api;
    struct cluster_copy copy;
    uint64_t rehearsed_revision; /* Of the copy that this process last rehearsed with, or 0. */
    /* Set during a rehearsal. */
    struct json_client rehearsal_api;
    struct rehearsal *rehearsal;
};

/* Run, resume, check or abort, as the options say. A step that fails leads to an abort, if that
 * is still possible. A returned error has been printed. */
MUST_USE enum err migration_run(const struct migration_plan *plan,
    const struct migration_options *options, const struct migration_ops *ops);

/* The index of the step called `name`, or plan->count if there is none. */
unsigned migration_find_step(const struct migration_plan *plan, const char *name);

/* -- Files and progress (migration_files.c) ---------------------------------------------------- */

__attribute__((format(printf, 2, 3))) const char *migration_format(
    struct migration *migration, const char *format, ...);

/* Show one line of progress. */
__attribute__((format(printf, 2, 3))) void migration_print(
    struct migration *migration, const char *format, ...);

/* The path of a file in the migration's directory. */
const char *migration_path(struct migration *migration, const char *name);

MUST_USE enum err migration_read(
    struct migration *migration, const char *path, struct bytes *out_text);
MUST_USE enum err migration_read_json(
    struct migration *migration, const char *name, struct doc *out_doc);
MUST_USE enum err migration_write_json(
    struct migration *migration, const char *name, const struct doc *doc);
MUST_USE enum err migration_copy_file(
    struct migration *migration, const char *from, const char *to);

/* Get a value from the progress record, or "" if it is absent. */
const char *migration_get(struct migration *migration, const char *key);
bool migration_is(struct migration *migration, const char *key, const char *value);

/* Set a value in the progress record. The next migration_save() writes it to disk. */
void migration_set(struct migration *migration, const char *key, const char *value);

/* Set a value in the progress record, and write the record to disk. */
MUST_USE enum err migration_save(struct migration *migration, const char *key, const char *value);

/* Print the findings from `first` on. ERR_REFUSED: there are blockers, or losses without --yes. */
MUST_USE enum err migration_report(struct migration *migration, enum finding first);

/* -- The machine (migration_machine.c) --------------------------------------------------------- */

/* Read the four manifests in `dir` and kubeadm's keys, and create the clients. */
MUST_USE enum err migration_open_machine(struct migration *migration, const char *dir);

/* Create a client of an API server, with a short-lived certificate for system:masters. */
MUST_USE enum err migration_open_api(
    struct migration *migration, const char *address, struct json_client *out_client);

const char *migration_join_address(struct migration *migration, const char *host, const char *port);

/* The host of an address or URL; "" if it has none. */
const char *migration_host(struct migration *migration, struct bytes address);

/* Poll `check` until it returns ERR_OK or ERR_CANCELED. ERR_PENDING (waiting for another machine)
 * is retried indefinitely, and other errors for five minutes. */
MUST_USE enum err migration_wait(struct migration *migration, migration_fn check);

/* A condition for migration_wait(): ERR_OK if this machine's API server is ready. */
MUST_USE enum err migration_check_api(struct migration *migration);

/* Whether nothing listens at `address`. */
bool migration_is_closed(struct migration *migration, const char *address);

/* Compare `rehearsal_api` with `api`, and print the counts. Sets the clients and `findings`. */
MUST_USE enum err migration_compare(struct migration *migration, struct comparison *comparison);

/* Announce this machine in etcd, and check that all `machines` have recently done so. */
MUST_USE enum err migration_check_machines(struct migration *migration, const struct doc *machines);

/* Remove a component's manifest, and wait until its port closes. */
MUST_USE enum err migration_stop_pod(struct migration *migration, enum component component);
MUST_USE enum err migration_start_pod(
    struct migration *migration, const char *name, struct bytes manifest);

/* Remove the static pod `name`, wait until `address` closes, and kill the kube-apiserver that has
 * listened there. It would keep silent watches open for its whole grace period. */
MUST_USE enum err migration_stop_apiserver(
    struct migration *migration, const char *name, const char *address);

/* Stop all components but etcd. */
MUST_USE enum err migration_stop_kubernetes(struct migration *migration);

/* Restore the saved manifests of the components from kube-apiserver to `last`. */
MUST_USE enum err migration_start_kubernetes(struct migration *migration, enum component last);

/* Start and enable, or disable and stop, reckon-server.service. */
MUST_USE enum err migration_switch_server(struct migration *migration, bool is_on);

/* Put back the server.yaml from before the takeover. */
MUST_USE enum err migration_restore_config(struct migration *migration);

/* Whether this machine's reckon server has ever served the API. */
bool migration_has_served(struct migration *migration);

/* -- Steps that have their own files ----------------------------------------------------------- */

/* takeover_copy.c */
MUST_USE enum err takeover_check(struct migration *migration);
MUST_USE enum err takeover_copy(struct migration *migration);

/* takeover_rehearsal.c. `meanwhile`, unless NULL, runs while the server starts. */
MUST_USE enum err takeover_rehearse(struct migration *migration, migration_fn meanwhile);
MUST_USE enum err takeover_remove_rehearsal(struct migration *migration);

/* handback_check.c. Findings that depend on the Node objects have `severity`. */
MUST_USE enum err handback_check_components(struct migration *migration, const struct view *view,
    const struct doc *openapi, enum finding severity);

/* handback_rehearsal.c. After the start, `rehearsal_api` is ready. */
MUST_USE enum err handback_start_rehearsal(struct migration *migration);
MUST_USE enum err handback_stop_rehearsal(struct migration *migration);

/* handback_copy.c */
#define HANDBACK_REHEARSED_KEY "/reckon/rehearsed"
#define HANDBACK_SERVED_KEY "/reckon/served"

MUST_USE enum err handback_check(struct migration *migration);

/* Copy the current objects to the new etcd, start the rehearsal, and compare it with reckon. */
MUST_USE enum err handback_rehearse(struct migration *migration);

/* Make the new etcd equal to the state of the stopped server. */
MUST_USE enum err handback_copy(struct migration *migration);

/* Whether a kube-apiserver has been ready, or has changed an object, since that copy. */
MUST_USE enum err handback_has_served(struct migration *migration, bool *out_has_served);

/* During a takeover, report what would prevent a later handback of the copied objects. */
MUST_USE enum err handback_predict(struct migration *migration, const struct doc *openapi);

#endif
