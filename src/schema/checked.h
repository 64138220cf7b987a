/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks that need more than one field: one function for each CHECKED of rule.def.
 *
 * A check of a field runs behind the field's own rules, one of a structure behind its fields.
 * `value` is the field's or the structure's value, of a field NULL where it has none; `at` is its
 * place.
 */
#ifndef SCHEMA_CHECKED_H
#define SCHEMA_CHECKED_H

#include "schema/issues.h"
#include "schema/places.h"
#include "schema/syntax.h"

struct validation {
    struct issues *issues;
    const struct schema_kind *kind; /* NULL while a part alone is checked. */
    const struct doc *object;       /* The whole object. */
    const struct doc *old;          /* What it replaces; NULL for a new one. */
    struct tree tree;               /* For what checks make; a failure there is one of `issues`. */
    const struct doc *parent;       /* In the check of a field: the object that has it. */
    const struct doc *pod_spec;     /* Cached by checked_pod_spec_of(). */
    struct places volumes;          /* The pod's valid volumes by name, from checked_volumes(). */
};

#define CHECKED(name)                                                                              \
    void checked_##name(                                                                           \
        struct validation *validation, const struct doc *value, const struct location *at);
#include "schema/rule.def"

/* One issue for each complaint about the syntax of `text`. */
void checked_syntax(struct validation *validation, enum schema_format format, struct bytes text,
    const struct location *at);

/* A port by its number or name; NULL is right. */
void checked_port(
    struct validation *validation, const struct doc *value, const struct location *at);

/* An IP address that leads somewhere. */
void checked_address(
    struct validation *validation, const struct doc *value, const struct location *at);

/* The name of a load balancer, which is no address; `at` is what has it. NULL and "" are right. */
void checked_balancer_name(
    struct validation *validation, const struct doc *value, const struct location *at);

/* "field is immutable" where the value at `path` of the whole object was another one before. */
void checked_unchanged(struct validation *validation, const char *path, const char *detail);

/* How many members of the structure stand in `names`, which NULL ends; all but one are forbidden.
 */
uint32_t checked_one_of(struct validation *validation, const struct doc *value,
    const struct location *at, const char *const *names, const char *detail);

/* No part of a path is "..". */
void checked_no_steps_back(
    struct validation *validation, const struct doc *path, const struct location *at);

/* Forbid the change of a value of this structure: `detail`, and then what differs, as far as there
 * is room for it. */
void checked_refuse_change(struct validation *validation, const char *structure,
    const struct doc *now, const struct doc *before, const struct location *at, const char *detail);

/* The selector of the object's pods selects those of its template. */
void checked_selector_matches(struct validation *validation, const struct doc *selector);

/* The same, and it says something; `kind` names the object's in the message. */
void checked_selector_of(struct validation *validation, const struct doc *selector,
    const struct location *at, const char *kind);

/* A number or a percentage from 0 on, of which NULL is 0; false after an issue. */
bool checked_share(struct validation *validation, const struct doc *value,
    const struct location *at, int64_t *out_share, bool *out_is_percent);

/* Whether an issue was found at or below `at`. */
bool checked_has_issues(struct validation *validation, const struct location *at);

/* Forget those issues. */
void checked_drop_issues(struct validation *validation, const struct location *at);

/* As checked_syntax(), with upper case letters allowed. */
void checked_any_case(struct validation *validation, enum schema_format format, struct bytes text,
    const struct location *at);

/* The member `name` of `object`, which is at `at`, is missing, invalid or forbidden. Other issues
 * in a forbidden member are dropped. */
void checked_require(
    struct validation *validation, const struct location *at, const char *name, const char *detail);
void checked_refuse(struct validation *validation, const struct doc *object,
    const struct location *at, const char *name, const char *detail);
void checked_forbid(
    struct validation *validation, const struct location *at, const char *name, const char *detail);

/* Forbid each member in `names`, which NULL ends, that `object` has. */
void checked_forbid_all(struct validation *validation, const struct doc *object,
    const struct location *at, const char *const *names, const char *detail);

/* An empty text in the member `name` is reported as missing, and in no other way. */
void checked_not_empty(struct validation *validation, const struct doc *object,
    const struct location *at, const char *name);

/* The syntax of the member `name`, if `object` has it. */
void checked_member(struct validation *validation, const struct doc *object,
    const struct location *at, const char *name, enum schema_format format);

/* No two elements of `list` have the same text in `member`. Reported at that member, or at the
 * element if `is_at_element`. */
void checked_unique(struct validation *validation, const struct doc *list,
    const struct location *at, const char *member, bool is_at_element);

/* Whether the value at `path` of the whole object differs from the one that it replaces. */
bool checked_is_changed(const struct validation *validation, const char *path);

/* The version in "group/version" or "version"; empty if that is malformed. */
struct bytes checked_version_of(struct bytes api_version);

/* The spec of the pod, or of the pod template in the whole object. */
const struct doc *checked_pod_spec_of(struct validation *validation);

/* Whether the whole object is a Pod, and no template of one. */
bool checked_is_pod(const struct validation *validation);

/* The pod's volume of that name; NULL if there is none. */
const struct doc *checked_volume_named(struct validation *validation, struct bytes name);

/* The fieldRef and resourceFieldRef of a variable's source or of a downward API file. */
void checked_downward_source(struct validation *validation, const struct doc *source,
    const struct location *at, bool is_file);

/* The list `name`, such as matchLabelKeys, of an affinity term or a spread constraint. */
void checked_label_keys(struct validation *validation, const struct doc *term,
    const struct location *at, const char *name);

/* The rules that tie a pod's privileges, namespaces and operating system together. */
void checked_privileges(
    struct validation *validation, const struct doc *spec, const struct location *at);

/* The annotations of a pod or template that Kubernetes interprets. `at` is their place. */
void checked_pod_annotations(struct validation *validation, const struct doc *pod,
    const struct location *at, const struct location *at_spec);

/* The name of a resource of a container, or of a pod as a whole. */
void checked_resource_name(
    struct validation *validation, struct bytes name, const struct location *at, bool is_of_pod);

/* A resource's amount is not negative, and whole if it counts something. */
void checked_amount(
    struct validation *validation, const struct doc_member *member, const struct location *at);

/* Whether `at` is the metadata of the whole object, or in it. */
bool checked_is_root_metadata(const struct location *at);

#endif
