/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One version of an object: its key, its identity, and its packed bytes. Never changes, but for
 * texts made of it that it may be given to keep, and for notes of the state that holds it.
 *
 * Owner    shared: counted references, freed with the last.
 * Thread   any.
 * Limit    OBJECT_BODY_MAX bytes of body; OBJECT_KEY_SIZE_MAX of key.
 * Promise  key and body stand in the same allocation; beside them an object takes less than 104
 *          bytes.
 */
#ifndef STATE_OBJECT_H
#define STATE_OBJECT_H

#include "base/bytes.h"
#include "base/err.h"

/* Kubernetes accepts requests of 3 MiB and etcd values of 1.5 MiB; the packed form is smaller. */
#define OBJECT_BODY_MAX (2u << 20)
#define OBJECT_UID_SIZE 16
#define OBJECT_HASH_WORDS 2

struct object;

/* What an object is made of; the pointers are only borrowed. */
struct object_parts {
    struct bytes key;          /* As object_key_encode() wrote it. */
    const uint8_t *uid;        /* OBJECT_UID_SIZE bytes. */
    uint64_t created_revision; /* Revision of the change that created the object. */
    uint64_t revision;         /* Revision of this version. */
    struct bytes body;         /* One MessagePack map. */
};

/* Copies the parts. The sizes were bounded by who decoded them (checked); without memory for
 * them the process ends: no server could go on with a state that differs from the others'. */
struct object *object_create(const struct object_parts *parts);

/* One reference more; returns `object`. */
struct object *object_ref(struct object *object);

/* One reference less. Accepts NULL. */
void object_unref(struct object *object);

/* As object_unref() and leaves NULL, for AUTO. */
void object_release(struct object **object);

struct bytes object_key_encoded(const struct object *object);
struct bytes object_body(const struct object *object);
const uint8_t *object_uid(const struct object *object);
uint64_t object_created_revision(const struct object *object);
uint64_t object_revision(const struct object *object);

/* Notes on an object for the time when it is replaced: what they say could be found in the body
 * again, which by then has left the processor's caches. Only the thread that changes the state
 * makes them and asks for them. */

/* The body's hash in the state's digest; NULL where none was noted. */
void object_note_hash(struct object *object, const uint64_t hash[OBJECT_HASH_WORDS]);
const uint64_t *object_noted_hash(const struct object *object);

/* Entries of the state's indexes lead to the object. */
void object_note_indexed(struct object *object);
bool object_is_indexed(const struct object *object);

/* Forms in which clients get objects, and where its members stand (object_peek.h); each may be kept
 * once it was made. */
enum object_form { OBJECT_JSON, OBJECT_PROTOBUF, OBJECT_ROW, OBJECT_PLACES, OBJECT_FORMS };

/* The text that was kept with the object; empty where there is none. Lives as long as it. */
struct bytes object_text(const struct object *object, enum object_form form);

/* The object, or the text kept with it, will be asked for soon: have the processor fetch it. For
 * the text the object has to be there already. */
void object_expect(const struct object *object);
void object_expect_text(const struct object *object, enum object_form form);

/* Keep a copy of `text` with the object, unless it has one already or there is no memory. */
void object_keep_text(struct object *object, enum object_form form, struct bytes text);

/* A number that says for which schemas the kept text is right (object_json.c); 0 at first. */
void object_stamp_text(struct object *object, enum object_form form, uint64_t stamp);
uint64_t object_text_stamp(const struct object *object, enum object_form form);

/* Data that is computed from an object alone and cached with it, such as the compiled form of a
 * CustomResourceDefinition. The first member of a larger struct; the object's resource decides
 * which. */
struct object_derived {
    void (*destroy)(struct object_derived *derived);
};

/* The cached data, or NULL. It lives as long as the object. */
struct object_derived *object_derived(const struct object *object);

/* Cache `derived`, which the object takes, and return it. If another thread was first, destroy it
 * and return that thread's. */
struct object_derived *object_keep_derived(struct object *object, struct object_derived *derived);

/* Bytes that `object` takes beside its key and body, without the allocator's own. */
size_t object_overhead(void);

#endif
