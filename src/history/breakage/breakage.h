/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lists what cannot work in a state of the cluster, and did not fail in an earlier one: missing
 * objects and keys, closed network paths, pods that would be refused, unschedulable or evicted, and
 * broken routes. Dry runs and the incidents query share it (decision 0310).
 *
 * Owner    create/destroy. What the request points to must outlive it; findings belong to it.
 * Thread   one at a time. The result is a pure function of the request.
 * Limit    1,000 findings, or 5,000 of the traffic alone; 128 MiB of decoded objects.
 * Promise  a finding is listed only if the user may read every object that it names or quotes.
 */
#ifndef HISTORY_BREAKAGE_BREAKAGE_H
#define HISTORY_BREAKAGE_BREAKAGE_H

#include "history/rollback/rollback.h"
#include "writer/secret.h"
#include "writer/view_rbac.h"

/* The check of an uncertain finding, and the reason of an omission, where the user's permissions
 * keep the change itself from being checked. Both depend on nothing that the user may not read. */
#define BREAKAGE_UNREADABLE_CHECK "Unreadable"
#define BREAKAGE_UNREADABLE_REASON "unreadable"

/* The check of an Ingress whose controller may not read what it needs. */
#define BREAKAGE_PERMISSION_CHECK "ControllerPermission"

/* The check of `attempts`. */
#define BREAKAGE_DENIED_CHECK "DeniedRequest"

struct breakage;
struct breakage_usage;

/* A request that a service account has made. */
struct breakage_attempt {
    struct bytes user;
    struct rbac_action action;
};

struct breakage_request {
    /* Without `before`, everything that looks broken is listed, although it may never have worked.
     */
    const struct view *before, *after;
    const struct object_map *changed; /* The objects that differ; NULL: any may. */
    const struct rollback *simulated; /* From rollback_consequences_of_new_pods(); may be NULL. */
    struct bytes namespace;           /* Check only the objects in this namespace; empty: all. */
    struct bytes subject;             /* Check only the object with this key; empty: all. */
    bool is_traffic_only;             /* Check only calls, Services and routes. */
    bool is_dry_run;                  /* Also list what is uncertain, or shows no outage yet. */
    /* The subject is known to lack pods. So a Service counts as needed, and a workload's next pod
     * as an additional one. */
    bool lacks_pods;
    const struct breakage_attempt *attempts; /* They must be allowed. */
    uint32_t attempts_count;
    uint64_t now_ms;
    struct secret_decrypter decrypter; /* May be zeroed. */
    bool (*may_read)(void *data, struct bytes key);
    /* The same, but of a Secret only its name and keys are needed. NULL: as `may_read`. */
    bool (*may_read_keys)(void *data, struct bytes key);
    void *data;
};

struct breakage_finding {
    struct bytes subject;     /* The key of the object that does not work. */
    const char *check;        /* Such as "MissingKey". */
    struct bytes target;      /* The key of what it needs; or empty. */
    struct bytes detail;      /* Distinguishes findings with the same check and target. */
    struct bytes evidence[3]; /* The keys of other objects that the finding reveals; or empty. */
    struct bytes why;
    struct bytes proxy;    /* The key of the ingress controller whose requests fail; or empty. */
    uint64_t expired_ms;   /* When a certificate expired; or 0. */
    struct bytes id;       /* Names the finding in the annotation that accepts it. */
    struct bytes accepted; /* The reason in that annotation; or empty. */
    bool is_uncertain;     /* The objects do not tell whether it breaks. */
    bool is_latent;        /* Running pods work until they are replaced. */
    bool is_inferred;      /* It relies on a convention, such as that pods declare their ports. */
    bool needs_no_values;  /* Like `target`, `evidence` reveals no value of a Secret. */
    struct breakage_finding *next;
};

/* NULL without memory. */
struct breakage *breakage_create(const struct breakage_request *request);
void breakage_destroy(struct breakage **breakage);

/* Check one object. Returns whether there is more to do. */
bool breakage_step(struct breakage *breakage);

/* What the last step of a dry run needs from the log; or NULL. Pass it to breakage_usage_read()
 * before the next step. Otherwise the account counts as one that has written nothing. */
struct breakage_usage *breakage_wanted_usage(const struct breakage *breakage);

/* The array "images" of a dry run's response: what changed containers need from their images. */
struct doc breakage_images(const struct breakage *breakage);

/* The first of the findings so far; NULL if there is none, or `breakage` is NULL. */
const struct breakage_finding *breakage_findings(const struct breakage *breakage);

/* Whether all objects were checked, and no limit was reached. */
bool breakage_is_complete(const struct breakage *breakage);

/* What was not checked because of a limit: an array of static texts. Accepts NULL. */
struct doc breakage_limits(const struct breakage *breakage);

bool breakage_is_check(const struct breakage_finding *finding, const char *check);

/* Whether two findings about one subject describe the same failure. */
bool breakage_is_same(const struct breakage_finding *a, const struct breakage_finding *b);

#endif
