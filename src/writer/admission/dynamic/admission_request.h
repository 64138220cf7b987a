/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The attributes of an admission request, and what dynamic admission reports about it.
 *
 * Owner    texts and documents are borrowed for the life of the writing.
 */
#ifndef WRITER_ADMISSION_DYNAMIC_ADMISSION_REQUEST_H
#define WRITER_ADMISSION_DYNAMIC_ADMISSION_REQUEST_H

#include "base/buffer.h"
#include "schema/removal.h"
#include "schema/schema.h"

#define ADMISSION_GROUP "admissionregistration.k8s.io"
#define ADMISSION_ANNOTATIONS_MAX (32u << 10)
#define ADMISSION_SUSPENSIONS "admissionsuspensions" /* A resource of the group reckon.dev. */
#define ADMISSION_WITHHELD "(withheld because it may quote a Secret)"

struct rbac_user; /* security/rbac.h */
struct rbac_action;

enum admission_operation {
    ADMISSION_CREATE,
    ADMISSION_UPDATE,
    ADMISSION_DELETE,
    ADMISSION_CONNECT
};

/* The identity and options of the writer. An empty user is the server itself, whose writes skip
 * policies and webhooks. */
struct admission_caller {
    struct bytes user;
    struct bytes uid;
    const struct bytes *groups;
    unsigned groups_count;
    struct doc extra;                 /* An object of lists, or null. */
    struct bytes field_manager;       /* The fieldManager option; may be empty. */
    struct bytes field_validation;    /* The fieldValidation option; may be empty. */
    const struct doc *delete_options; /* May be NULL. */
    bool is_dry_run;
    /* Admission sees a controller's updates as the requests that Kubernetes would make. */
    bool is_controller;
    bool is_recorded; /* A denial message will be stored, so it must not quote a Secret. */
    /* The request has passed writing_admit(), so its writes skip policies and webhooks. */
    bool is_admitted;
    /* Both callbacks receive writing_source.data. If is_allowed is NULL, the view's RBAC rules
     * decide. If on_warning is NULL, warnings are dropped. */
    bool (*is_allowed)(void *data, const struct rbac_user *user, const struct rbac_action *action);
    void (*on_warning)(void *data, struct bytes text);
};

struct admission_request {
    enum admission_operation operation;
    const struct schema_kind *resource;           /* The resource and version in the request URL. */
    const struct schema_subresource *subresource; /* NULL: none. */
    const struct schema_kind *kind;        /* The kind of `object` and `old`; NULL for a CONNECT. */
    struct bytes namespace;                /* Empty for a cluster-scoped resource. */
    struct bytes name;                     /* Empty while it is yet to be generated. */
    struct doc *object;                    /* Replaced by mutations; NULL for a DELETE. */
    const struct doc *old;                 /* NULL for a CREATE or CONNECT. */
    const struct removal_options *removal; /* Set only for a DELETE. */
};

/* One change of an object by a mutating policy or webhook. */
struct admission_mutation {
    bool is_webhook;
    struct bytes by; /* The name of the policy or webhook. */
    const struct schema_kind *resource;
    struct bytes namespace, name; /* Identify the object, even if its name was generated. */
    struct doc paths;             /* An array of JSON pointers (RFC 6901), without values. */
    struct admission_mutation *next;
};

/* Admission results that are logged with the command. A zeroed report is empty; its contents belong
 * to the arena. */
struct admission_report {
    struct doc annotations; /* Audit annotations: an object of strings, or null. */
    struct admission_mutation *first_mutation, *last_mutation;
    bool is_denied; /* A policy or webhook denied the request. */
};

/* Append the audit annotations, if any, as a MessagePack map of at most ADMISSION_ANNOTATIONS_MAX
 * bytes. An extra annotation counts those that did not fit. ERR_TOO_BIG, ERR_NO_MEMORY. */
MUST_USE enum err admission_report_pack(const struct admission_report *report, struct buffer *out);

#endif
