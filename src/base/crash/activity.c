/* SPDX-License-Identifier: Apache-2.0 */
#include "base/crash/activity.h"

#include <stdatomic.h>

#include "base/check.h"

static _Thread_local const struct activity *volatile current;
static struct activity_skip all_skips[ACTIVITY_SKIPS_MAX];
static atomic_size_t skips_count;

void activity_begin(
    struct activity *activity, enum activity_kind kind, const char *name, struct bytes key)
{
    *activity = (struct activity){.kind = kind, .name = name, .key = key, .outer = current};
    current = activity;
    atomic_signal_fence(memory_order_seq_cst);
}

bool activity_begin_job(struct activity *activity, const char *name)
{
    activity_begin(activity, ACTIVITY_JOB, name, bytes_of(NULL, 0));
    return !activity_is_skipped(activity);
}

void activity_end(struct activity *activity)
{
    atomic_signal_fence(memory_order_seq_cst);
    current = activity->outer;
}

const struct activity *activity_current(void)
{
    return current;
}

static void copy_printable(struct bytes text, char *out, size_t capacity)
{
    size_t size = text.size < capacity ? text.size : capacity - 1;

    for (size_t i = 0; i < size; i++) {
        uint8_t byte = text.base[i];

        if (byte == 0) {
            out[i] = '/';
        } else {
            out[i] = (char)(byte <= ' ' || byte > '~' ? '?' : byte);
        }
    }
    out[size] = '\0';
}

void activity_identify(const struct activity *activity, struct activity_id *out_id)
{
    out_id->kind = activity->kind;
    copy_printable(bytes_of_string(activity->name), out_id->name, sizeof out_id->name);
    copy_printable(activity->key, out_id->key, sizeof out_id->key);
}

const char *activity_kind_name(enum activity_kind kind)
{
    static const char *const names[ACTIVITY_KINDS] = {"reconcile", "change", "job", "other"};

    return names[kind];
}

void activity_set_skips(const struct activity_skip *skips, size_t count)
{
    CHECK(count <= ACTIVITY_SKIPS_MAX);
    for (size_t i = 0; i < count; i++) {
        all_skips[i] = skips[i];
    }
    skips_count = count;
}

void activity_expire_skips(uint64_t now_ms)
{
    while (skips_count > 0 && all_skips[skips_count - 1].until_ms <= now_ms) {
        skips_count--;
    }
}

size_t activity_skips_count(void)
{
    return skips_count;
}

const struct activity_skip *activity_skips(void)
{
    return all_skips;
}

bool activity_skip_covers(const struct activity_skip *skip, const struct activity_id *id)
{
    return skip->id.kind == id->kind && strcmp(skip->id.name, id->name) == 0 &&
           strncmp(skip->id.key, id->key, strlen(skip->id.key) + !skip->is_prefix) == 0;
}

bool activity_is_skipped(const struct activity *activity)
{
    for (size_t i = 0, count = skips_count; i < count; i++) {
        struct activity_id id;

        if (all_skips[i].id.kind == activity->kind &&
            strcmp(all_skips[i].id.name, activity->name) == 0) {
            activity_identify(activity, &id);
            if (activity_skip_covers(&all_skips[i], &id)) {
                return true;
            }
        }
    }
    return false;
}
