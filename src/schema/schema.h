/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the server knows of every kind: the tables of src/schema/groups as C data, and look-ups.
 *
 * tools/schema_tables.py turns the tables into constants at build time; decoding, defaults,
 * validation, patches, OpenAPI and discovery are generic code that walks them. A name such as
 * "io.k8s.api.core.v1.PodSpec" is a structure, a Kubernetes kind (group, version, kind) is a
 * structure with a place in the API, a resource is a kind with a plural.
 *
 * Owner    nobody: constants for the life of the process.
 * Thread   any.
 * Promise  every cycle of structures passes through one with `is_recursive`. Above those, built-in
 *          structures nest at most SCHEMA_DEPTH_MAX deep. Below them and in custom kinds, code
 *          recurses along a document, which DOC_DEPTH_MAX bounds.
 */
#ifndef SCHEMA_SCHEMA_H
#define SCHEMA_SCHEMA_H

#include "base/doc.h"

/* Structures within one another; tools/schema_tables.py refuses deeper tables. */
#define SCHEMA_DEPTH_MAX 24

/* Fields of a built-in structure; the same. */
#define SCHEMA_FIELDS_MAX 64

/* Type of a value, or of the elements of a list or map. */
enum schema_type {
    SCHEMA_STRING,
    SCHEMA_BOOL,
    SCHEMA_INT32,
    SCHEMA_INT64,
    SCHEMA_BYTES,         /* Base64 text (RFC 4648). */
    SCHEMA_TIME,          /* RFC 3339 text, whole seconds, UTC. */
    SCHEMA_MICRO_TIME,    /* RFC 3339 text with six digits of fraction, UTC. */
    SCHEMA_QUANTITY,      /* Canonical text, quantity.h. */
    SCHEMA_INT_OR_STRING, /* An int32 or a text. */
    SCHEMA_ANY,           /* An object without a schema; kept as it is. */
    SCHEMA_STRINGS,       /* A list of texts that is one value: of a map. */
    SCHEMA_NUMBER,        /* An integer or a fraction; eight bytes of IEEE 754 in protobuf. */
    SCHEMA_OBJECT         /* A structure. */
};

enum schema_shape { SCHEMA_ONE, SCHEMA_LIST, SCHEMA_MAP };

/* How the elements of a list are told apart (x-kubernetes-list-type). */
enum schema_list { SCHEMA_LIST_PLAIN, SCHEMA_LIST_ATOMIC, SCHEMA_LIST_SET, SCHEMA_LIST_KEYED };

/* Rules in C that the tables name: what a text must look like (syntax.h), what is filled in before
 * the fallbacks (schema_default.h), what is checked beyond the fields (schema_validate.h), and what
 * stands in a computed cell (cell.h). 0 is none. */
enum schema_format {
    SCHEMA_FORMAT_NONE,
#define FORMAT(name) SCHEMA_FORMAT_##name,
#include "schema/rule.def"
};

enum schema_fill {
    SCHEMA_FILL_NONE,
#define FILL(name) SCHEMA_FILL_##name,
#include "schema/rule.def"
};

enum schema_check {
    SCHEMA_CHECK_NONE,
#define CHECKED(name) SCHEMA_CHECK_##name,
#include "schema/rule.def"
};

enum schema_cell {
    SCHEMA_CELL_NONE,
#define CELL(name) SCHEMA_CELL_##name,
#include "schema/rule.def"
};

enum schema_flag {
    SCHEMA_REQUIRED = 1 << 0,    /* OpenAPI lists it as required. */
    SCHEMA_NEEDED = 1 << 1,      /* Missing or empty it is an error of validation. */
    SCHEMA_POINTER = 1 << 2,     /* A zero value that was given stays; else it counts as unset. */
    SCHEMA_ALWAYS = 1 << 3,      /* Written even where unset: as its zero value, or as null. */
    SCHEMA_MERGE = 1 << 4,       /* Patch strategy "merge": elements are merged, not replaced. */
    SCHEMA_RETAIN_KEYS = 1 << 5, /* Patch strategy "retainKeys". */
    SCHEMA_HAS_MIN = 1 << 6,
    SCHEMA_HAS_MAX = 1 << 7,
    /* Only in custom kinds: */
    SCHEMA_NULLABLE = 1 << 8,      /* null is a value. */
    SCHEMA_PRESERVED = 1 << 9,     /* x-kubernetes-preserve-unknown-fields. */
    SCHEMA_HAS_DEFAULTS = 1 << 10, /* This field or one below it has a default. */
    /* Only in built-in kinds: */
    SCHEMA_UNCHECKED = 1 << 11,  /* Nothing in its value is validated, but by its own `check`. */
    SCHEMA_LAX_VALUES = 1 << 12, /* `values` are for OpenAPI alone. */
    SCHEMA_REPLACE = 1 << 13,    /* Patch strategy "replace". */
    SCHEMA_GRANULAR = 1 << 14,   /* Its fields have owners, although its structure is atomic. */
};

struct schema_struct;

/* In a custom kind, `element` describes the elements of a list or map, and `type` and `object`
 * repeat what it says; they are SCHEMA_ANY and NULL if the elements are lists or maps again. */
struct schema_field {
    const char *name;
    const char *doc;                    /* For people, in our own words. */
    const struct schema_struct *object; /* Of SCHEMA_OBJECT; else NULL. */
    const struct schema_field *element; /* NULL in built-in kinds. */
    const struct doc *fallback;         /* What is set where the field is missing; NULL for none. */
    const char *const *values;          /* The only ones allowed, ended by NULL; NULL for any. */
    const char *const *keys;            /* Of SCHEMA_LIST_KEYED, ended by NULL. */
    const char *merge_key;              /* Of a list of objects with SCHEMA_MERGE. */
    const char *needed_detail;          /* What "Required value" adds; "" for nothing. */
    const char *bounds_detail;          /* The message for a value out of bounds; may be NULL. */
    const char *const *ceilings;        /* Siblings that it may not exceed; NULL for none. */
    int64_t min, max;                   /* Where their flags are set; both inclusive. */
    uint16_t flags;                     /* Of enum schema_flag. */
    uint8_t check;                      /* enum schema_check, run behind the field's own. */
    uint8_t type;                       /* enum schema_type. */
    uint8_t shape;                      /* enum schema_shape. */
    uint8_t list;                       /* enum schema_list. */
    uint8_t format;                     /* enum schema_format, of the text or of each element. */
    uint8_t outer;  /* In protobuf: the number of the message that the field is in where that is a
                       field of its own there; else 0. */
    uint8_t number; /* Its own number there; 0 where it has none. */
    uint8_t level;  /* The cluster level from which it may be stored; 0: any. */
};

struct schema_struct {
    const char *name;    /* Of the definition in OpenAPI. */
    const char *go_name; /* As decoding errors name it: "v1.PodSpec". */
    const char *doc;
    const struct schema_field *fields; /* In the order in which they are checked. */
    const uint16_t *sorted;            /* Places of the fields by the bytes of their names. */
    const uint8_t *tags;               /* A hash of each field's name; NULL in custom kinds. */
    const uint16_t *numbered;          /* Places of those in protobuf, by their numbers there. */
    const struct schema_field *other;  /* Of members that `fields` lacks; NULL: they are dropped. */
    uint16_t field_count;
    uint16_t numbered_count;
    uint8_t check;  /* enum schema_check, run behind its fields. */
    uint8_t fill;   /* enum schema_fill, run before the fallbacks of its fields. */
    uint8_t level;  /* The highest level of the fields in it and below it. */
    bool is_atomic; /* x-kubernetes-map-type: atomic. */
    bool has_protobuf;
    bool is_recursive; /* Contains itself. Nothing in it has a default or a check. */
    bool is_union;  /* In JSON, the value of the one field that it fits (schema_union_field()). */
    bool is_custom; /* Compiled from a CRD: values keep their types and zero values. */
};

/* A column of a kind's table (kubectl get). */
struct schema_column {
    const char *name;
    const char *type;   /* "string", "integer", "date". */
    const char *format; /* "name" for the column with the name; else "". */
    const char *doc;
    const char *path; /* A field's value, "metadata.name"; NULL where it is computed. In a custom
                         kind a JSONPath, ".metadata.name". */
    uint8_t cell;     /* enum schema_cell; none where there is a path. */
    uint8_t priority; /* Above 0 only with -o wide. */
};

struct schema_subresource {
    const char *name;
    const char *group, *version, *kind; /* Of what is exchanged. */
    const char *const *verbs;           /* Sorted, ended by NULL. */
};

/* A field that field selectors know besides metadata.name and metadata.namespace. */
struct schema_selectable {
    const char *label; /* What clients write. */
    const char *path;  /* Where the value stands. */
};

/* A field of an object that is stored in another form, and its name there. */
struct schema_rename {
    const char *name;
    const char *stored;
};

struct issues;
struct schema_kind;

/* What a custom kind has beyond a built-in one. crd/crd.h creates these. */
struct schema_custom {
    /* Check a decoded and defaulted object against the OpenAPI schema and its CEL rules. `old` is
     * NULL for a new object. */
    void (*validate)(const struct schema_kind *kind, const struct doc *object,
        const struct doc *old, struct issues *issues);
    /* The kind in the version in which new objects are stored; it may be this one. */
    const struct schema_kind *storage;
    const struct schema_kind *versions; /* The kinds of all versions, in the order of the CRD. */
    size_t version_count;
    const char *list_kind;
    const char *deprecation_warning; /* The whole text; NULL unless the version is deprecated. */
    /* Paths of the scale subresource, such as "spec.replicas"; NULL where there is none. */
    const char *spec_replicas_path, *status_replicas_path, *label_selector_path;
    uint64_t stamp; /* Never 0; equal for kinds that prune and default alike. */
    bool is_served;
    bool has_conversion_webhook;
};

struct schema_kind {
    const char *group; /* "" for core. */
    const char *version;
    const char *kind;
    const char *plural; /* "" for what is no resource, such as Status. */
    const char *singular;
    const char *const *short_names; /* Each list ended by NULL. */
    const char *const *categories;
    const char *const *verbs; /* Sorted. */
    const struct schema_subresource *subresources;
    const struct schema_column *columns;
    const struct schema_selectable *selectables;
    const struct schema_rename *renames; /* Some: another form of stored objects, see form.h. */
    const char *stored_group;            /* Of the objects; mostly the group. */
    const char *const *counted;          /* Paths whose changes metadata.generation counts, ended by
                                            NULL; NULL: there is no generation. See generation.h. */
    const char *heartbeat;               /* Path of the times by which objects say that they live;
                                            NULL: there are none. See state/object_heartbeat.h. */
    const char *heartbeat_namespace;     /* The one where they do; NULL: everywhere. */
    const char *deprecated; /* Since when, and what there is instead; NULL: it is not. */
    const struct schema_struct *object;
    const struct schema_struct *list;   /* NULL for what cannot be listed. */
    const struct schema_custom *custom; /* NULL for a built-in kind. */
    uint8_t level; /* Cluster level from which objects may be written (state/level.h); 0: any. */
    uint8_t subresource_count, column_count, selectable_count, rename_count;
    uint8_t name_format; /* enum schema_format of metadata.name. */
    uint16_t builtin;    /* enum builtin; one for all versions and forms of the same objects. */
    bool is_namespaced;
    bool is_graceful;       /* Who runs for them gets time to end, see removal.h. */
    bool is_returned;       /* A deletion is answered with the object, though it is gone. */
    bool is_independent;    /* Stays when its owners go. */
    bool is_orphaning;      /* What it owns stays, unless a client says otherwise. */
    bool is_made_by_update; /* PUT makes what is not there. */
};

struct schema_group_version {
    const char *group;
    const char *version;
    const char *openapi; /* What the names of its structures begin with. */
};

/* The group versions in the order of discovery, core first. */
const struct schema_group_version *schema_group_versions(size_t *out_count);

/* All kinds in the order of their group versions, resources sorted by plural. */
const struct schema_kind *schema_kinds(size_t *out_count);

/* All structures, sorted by name. */
const struct schema_struct *const *schema_structs(size_t *out_count);

/* NULL where there is none. */
const struct schema_kind *schema_kind_find(
    struct bytes group, struct bytes version, struct bytes kind);

/* By apiVersion and kind as an object says them; NULL where there is none. */
const struct schema_kind *schema_kind_typed(struct bytes api_version, struct bytes kind);

/* By the plural as it stands in a path; NULL where there is none. */
const struct schema_kind *schema_resource_find(
    struct bytes group, struct bytes version, struct bytes plural);

/* By plural, singular, short name or kind, in upper or lower case, in any group: the first in the
 * order of discovery; NULL where there is none. */
const struct schema_kind *schema_kind_named(struct bytes word);

/* The subresource of that name; NULL where there is none. */
const struct schema_subresource *schema_subresource_find(
    const struct schema_kind *kind, struct bytes name);

/* The kind that a subresource exchanges; NULL where it has no structure, such as a log. */
const struct schema_kind *schema_subresource_kind(
    const struct schema_kind *kind, const struct schema_subresource *subresource);

/* Whether `verb` is among `verbs`, a list ended by NULL. */
bool schema_list_has(const char *const *list, struct bytes word);

/* By its name in OpenAPI; NULL where there is none. */
const struct schema_struct *schema_struct_find(const char *name);

/* NULL where there is none, or `object` is NULL. */
const struct schema_field *schema_field_find(const struct schema_struct *object, struct bytes name);

/* The field of a union that `value` fits; NULL if there is none. */
const struct schema_field *schema_union_field(
    const struct schema_struct *structure, const struct doc *value);

/* The schema of the member `name` of an object that is the value of `field` in a custom kind; NULL
 * if that member is pruned. */
const struct schema_field *schema_member(const struct schema_field *field, struct bytes name);

/* A value of any type in a custom kind. If `is_preserved`, nothing in it is pruned; otherwise the
 * members of its objects are. */
const struct schema_field *schema_any(bool is_preserved);

/* The field at the end of a path with dots, such as "spec.nodeName"; NULL where there is none. */
const struct schema_field *schema_field_at(const struct schema_struct *object, const char *path);

#endif
