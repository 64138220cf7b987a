/* SPDX-License-Identifier: Apache-2.0 */
#include "base/memory_user.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/param.h>
#include <xxhash.h>

#include "base/check.h"
#include "base/utf8.h"

enum {
    BUCKETS = 1024,
    GROUP_FACTOR = 4,
    EVENT_FACTOR = 8,
    DISCONNECT_SHARE = 16 /* A user below this part of the budget keeps all connections. */
};

struct memory_user {
    struct memory_user *next; /* In its bucket. */
    struct memory_user *group;
    _Atomic size_t references, connections, held[MEMORY_USES];
    bool is_group;
    size_t name_size;
    uint8_t name[];
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* Guards the buckets. */
static struct memory_user *buckets[BUCKETS];

static struct bytes name_of(const struct memory_user *user)
{
    return bytes_of(user->name, user->name_size);
}

/* The link that points to the user, or the end of the bucket. */
static struct memory_user **find_link(struct bytes name, bool is_group)
{
    struct memory_user **link = &buckets[XXH3_64bits(name.base, name.size) % BUCKETS];

    while (*link != NULL &&
           ((*link)->is_group != is_group || !bytes_are_equal(name_of(*link), name))) {
        link = &(*link)->next;
    }
    return link;
}

static struct memory_user *find_or_add(struct bytes name, bool is_group)
{
    struct memory_user **link = find_link(name, is_group);

    if (*link == NULL) {
        *link = calloc(1, sizeof **link + name.size);
        CHECK(*link != NULL);
        (*link)->is_group = is_group;
        (*link)->name_size = name.size;
        memcpy((*link)->name, name.base, name.size);
    }
    return memory_user_ref(*link);
}

struct memory_user *memory_user_find(struct bytes name, struct bytes group)
{
    struct memory_user *user;
    bool is_new;

    CHECK(name.size > 0);
    pthread_mutex_lock(&mutex);
    is_new = *find_link(name, false) == NULL;
    user = find_or_add(name, false);
    if (is_new && group.size > 0) {
        user->group = find_or_add(group, true);
    }
    pthread_mutex_unlock(&mutex);
    return user;
}

struct memory_user *memory_user_ref(struct memory_user *user)
{
    if (user != NULL) {
        user->references++;
    }
    return user;
}

/* Only the last reference is given up under the lock, so that a look-up cannot find a dead user. */
void memory_user_release(struct memory_user **user)
{
    struct memory_user *last = *user;
    size_t count = last != NULL ? last->references : 0;

    *user = NULL;
    while (count > 1 && !atomic_compare_exchange_weak(&last->references, &count, count - 1)) {
    }
    if (count != 1) {
        return;
    }
    pthread_mutex_lock(&mutex);
    while (last != NULL && --last->references == 0) {
        struct memory_user *group = last->group;

        *find_link(name_of(last), last->is_group) = last->next;
        free(last);
        last = group;
    }
    pthread_mutex_unlock(&mutex);
}

void memory_user_hold(struct memory_user *user, enum memory_use use, size_t *held, size_t now)
{
    if (now == *held) {
        return;
    }
    for (; user != NULL; user = user->group) {
        user->held[use] += now - *held;
    }
    memory_budget_hold(held, now);
}

/* The bytes of the uses from `first` to `last`, of which a group's count only in part. */
static size_t weigh(const struct memory_user *user, enum memory_use first, enum memory_use last)
{
    size_t size = 0;

    for (unsigned use = first; user != NULL && use <= last; use++) {
        size += user->held[use];
    }
    return user != NULL && user->is_group ? size / GROUP_FACTOR : size;
}

static size_t weigh_with_group(
    const struct memory_user *user, enum memory_use first, enum memory_use last)
{
    const size_t own = weigh(user, first, last);
    const size_t shared = user != NULL ? weigh(user->group, first, last) : 0;

    return MAX(own, shared);
}

size_t memory_user_size(const struct memory_user *user)
{
    return weigh_with_group(user, MEMORY_CONNECTIONS, MEMORY_HISTORY);
}

enum memory_pressure memory_user_pressure(const struct memory_user *user)
{
    return memory_budget_pressure(memory_user_size(user));
}

enum memory_pressure memory_user_event_pressure(const struct memory_user *user)
{
    return memory_budget_pressure(
        EVENT_FACTOR * weigh_with_group(user, MEMORY_EVENTS, MEMORY_EVENTS));
}

bool memory_user_must_disconnect(const struct memory_user *user)
{
    const size_t size = weigh_with_group(user, MEMORY_CONNECTIONS, MEMORY_CONNECTIONS);

    return size > memory_budget_size() / DISCONNECT_SHARE &&
           memory_budget_pressure(size) == MEMORY_SPENT;
}

size_t memory_user_count_connections(struct memory_user *user, int change)
{
    struct memory_user *owner = user != NULL && user->group != NULL ? user->group : user;

    if (owner == NULL) {
        return 0;
    }
    return atomic_fetch_add(&owner->connections, (size_t)change) + (size_t)change;
}

static void describe(const struct memory_user *user, struct memory_report *report)
{
    const size_t size =
        utf8_valid_size(bytes_of(user->name, MIN(user->name_size, sizeof report->user - 1)));

    for (size_t i = 0; i < size; i++) {
        report->user[i] =
            (char)(user->name[i] < ' ' || user->name[i] == '\x7f' ? '?' : user->name[i]);
    }
    for (unsigned use = 0; use < MEMORY_USES; use++) {
        report->held[use] = user->held[use];
    }
    report->is_limited = memory_user_pressure(user) != MEMORY_AMPLE;
}

void memory_user_report(struct memory_report *out_report)
{
    const struct memory_user *largest = NULL;
    size_t most = 0;

    *out_report =
        (struct memory_report){.budget = memory_budget_size(), .used = memory_budget_used()};
    pthread_mutex_lock(&mutex);
    for (unsigned i = 0; i < BUCKETS; i++) {
        for (const struct memory_user *user = buckets[i]; user != NULL; user = user->next) {
            const size_t size = weigh(user, MEMORY_CONNECTIONS, MEMORY_HISTORY);

            largest = size > most ? user : largest;
            most = MAX(size, most);
        }
    }
    if (largest != NULL) {
        describe(largest, out_report);
    }
    pthread_mutex_unlock(&mutex);
}

const char *memory_user_use_name(enum memory_use use)
{
    static const char *const names[MEMORY_USES] = {"connections", "requests", "events", "history"};

    return names[use];
}
