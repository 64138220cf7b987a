/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/config/kubelet_flags.h"

#include "agent/eviction/pressure.h"
#include "base/ip.h"
#include "base/text.h"
#include "schema/field/field.h"
#include "schema/kubelet/node_label.h"
#include "schema/quantity.h"
#include "schema/syntax.h"

#define AMOUNT_MAX (INT64_C(1) << 56)

enum { TRANSITION_DEFAULT_MS = 300000 };

struct taint {
    struct bytes key, value, effect;
};

static struct bytes list_of(const char *text)
{
    return bytes_of_string(text == NULL ? "" : text);
}

static bool next_item(struct bytes *rest, struct bytes *out_item)
{
    while (text_next(rest, ',', out_item)) {
        *out_item = text_trim(*out_item);
        if (out_item->size > 0) {
            return true;
        }
    }
    return false;
}

/* Split `text` at the first separator and trim both parts. If there is no separator, returns false
 * and `out_before` gets all of `text`. */
static bool split(
    struct bytes text, char separator, struct bytes *out_before, struct bytes *out_after)
{
    const uint8_t *at = text.size == 0 ? NULL : memchr(text.base, separator, text.size);
    size_t size = at == NULL ? text.size : (size_t)(at - text.base);

    *out_before = text_trim(bytes_of(text.base, size));
    *out_after =
        at == NULL ? bytes_of_string("") : text_trim(bytes_of(at + 1, text.size - size - 1));
    return at != NULL;
}

/* -- The Node ---------------------------------------------------------------------------------- */

static bool is_label(struct bytes key, struct bytes value)
{
    return syntax_is_right(SCHEMA_FORMAT_qualified_name, key) &&
           syntax_is_right(SCHEMA_FORMAT_label_value, value);
}

static const char *check_label(struct bytes item, struct host_facts *host)
{
    struct bytes key, value;

    (void)host;
    if (!split(item, '=', &key, &value) || !is_label(key, value)) {
        return "is not a valid label KEY=VALUE";
    }
    return node_label_is_self_assignable(key)
               ? NULL
               : "is a label that a node may not give itself: use kubectl label";
}

static struct taint read_taint(struct bytes item)
{
    struct taint taint;
    struct bytes pair;

    (void)split(item, ':', &pair, &taint.effect);
    (void)split(pair, '=', &taint.key, &taint.value);
    return taint;
}

static const char *check_taint(struct bytes item, struct host_facts *host)
{
    struct taint taint = read_taint(item);

    (void)host;
    if (!text_is(taint.effect, "NoSchedule") && !text_is(taint.effect, "PreferNoSchedule") &&
        !text_is(taint.effect, "NoExecute")) {
        return "does not end in :NoSchedule, :PreferNoSchedule or :NoExecute";
    }
    return is_label(taint.key, taint.value) ? NULL : "is not a valid taint KEY[=VALUE]:EFFECT";
}

static const char *check_address(struct bytes item, struct host_facts *host)
{
    struct ip ip;

    (void)host;
    return text_is(item, "none") || ip_read(item, &ip) ? NULL : "is not an IP address";
}

struct doc kubelet_flags_labels(struct tree *tree, const struct kubelet_flags *flags)
{
    struct bytes rest = list_of(flags == NULL ? NULL : flags->labels), item, key, value;
    struct doc labels = doc_object();

    while (next_item(&rest, &item)) {
        (void)split(item, '=', &key, &value);
        tree_set_bytes(tree, &labels, key, doc_string(value));
    }
    return labels;
}

/* The API rejects two taints with the same key and effect, so only the last one is kept. */
static bool is_overridden(const struct taint *taint, struct bytes rest)
{
    struct bytes item;

    while (next_item(&rest, &item)) {
        struct taint later = read_taint(item);

        if (bytes_are_equal(later.key, taint->key) &&
            bytes_are_equal(later.effect, taint->effect)) {
            return true;
        }
    }
    return false;
}

struct doc kubelet_flags_taints(struct tree *tree, const struct kubelet_flags *flags)
{
    struct bytes rest = list_of(flags == NULL ? NULL : flags->taints), item;
    struct doc taints = doc_array();

    while (next_item(&rest, &item)) {
        struct taint taint = read_taint(item);
        struct doc doc = doc_object();

        SET_FIELD(tree, &doc, Taint.key, doc_string(taint.key));
        SET_FIELD(tree, &doc, Taint.value, doc_string(taint.value));
        SET_FIELD(tree, &doc, Taint.effect, doc_string(taint.effect));
        if (!is_overridden(&taint, rest)) {
            tree_append(tree, &taints, doc);
        }
    }
    return taints;
}

struct doc kubelet_flags_external_ips(struct tree *tree, const struct kubelet_flags *flags)
{
    struct bytes rest = list_of(flags == NULL ? NULL : flags->external_ips), item;
    struct doc addresses = doc_array();

    while (next_item(&rest, &item)) {
        if (!text_is(item, "none")) {
            tree_append(tree, &addresses, doc_string(item));
        }
    }
    return addresses;
}

/* -- Resources --------------------------------------------------------------------------------- */

static bool read_amount(struct bytes text, bool is_millis, int64_t *out_amount)
{
    struct quantity quantity;

    if (text.size == 0 || quantity_parse(text, &quantity) != ERR_OK || quantity.nanos < 0) {
        return false;
    }
    *out_amount = is_millis ? quantity_millis(&quantity) : quantity_units(&quantity);
    return *out_amount < AMOUNT_MAX;
}

static const char *add_reserved(struct bytes item, struct host_facts *host)
{
    const struct {
        const char *name;
        int64_t *reserved;
        int64_t capacity;
    } resources[] = {{"cpu", &host->reserved.cpu_millis, host->cpu_millis},
        {"memory", &host->reserved.memory, host->memory},
        {"ephemeral-storage", &host->reserved.disk, host->disk},
        {"pid", &host->reserved.pids, host->pids}};
    struct bytes name, value;
    int64_t amount;

    (void)split(item, '=', &name, &value);
    for (size_t i = 0; i < sizeof resources / sizeof resources[0]; i++) {
        if (!text_is(name, resources[i].name)) {
            continue;
        }
        if (!read_amount(value, i == 0, &amount)) {
            return "has no valid quantity, such as 500m or 1Gi";
        }
        *resources[i].reserved += amount;
        return amount == 0 || *resources[i].reserved < resources[i].capacity
                   ? NULL
                   : "leaves nothing for pods";
    }
    return "does not begin with cpu=, memory=, ephemeral-storage= or pid=";
}

static bool read_threshold(struct bytes text, struct host_threshold *out_threshold)
{
    *out_threshold = (struct host_threshold){.is_set = true};
    if (text.size == 0 || text.base[text.size - 1] != '%') {
        return read_amount(text, false, &out_threshold->amount);
    }
    return read_amount(bytes_of(text.base, text.size - 1), true, &out_threshold->millipercent);
}

/* Returns the threshold of the eviction signal `name`, or NULL for an unknown signal.
 * `out_capacity` gets the resource's capacity, or 0 if that is unknown. imagefs and nodefs share
 * their thresholds, even if they are separate file systems. */
static struct host_threshold *find_signal(const struct host_facts *host,
    struct host_thresholds *all, struct bytes name, int64_t *out_capacity)
{
    const struct {
        const char *name;
        struct host_threshold *threshold;
        int64_t capacity;
    } signals[] = {{"memory.available", &all->memory, host->memory},
        {"nodefs.available", &all->disk, host->disk}, {"imagefs.available", &all->disk, host->disk},
        {"nodefs.inodesFree", &all->inodes, 0}, {"imagefs.inodesFree", &all->inodes, 0},
        {"pid.available", &all->pids, host->pids}};

    for (size_t i = 0; i < sizeof signals / sizeof signals[0]; i++) {
        if (text_is(name, signals[i].name)) {
            *out_capacity = signals[i].capacity;
            return signals[i].threshold;
        }
    }
    return NULL;
}

/* If a threshold is given twice, the stricter value wins. */
static const char *set_threshold(
    struct bytes item, struct host_facts *host, struct host_thresholds *all)
{
    struct host_threshold given, *threshold;
    struct bytes name, value;
    int64_t capacity;

    (void)split(item, '<', &name, &value);
    threshold = find_signal(host, all, name, &capacity);
    if (threshold == NULL) {
        return "does not begin with memory.available<, nodefs.available<, nodefs.inodesFree< or "
               "pid.available<";
    }
    if (!read_threshold(value, &given)) {
        return "has no valid quantity or percentage, such as 500Mi or 10%";
    }
    if (given.millipercent >= 100000 || (capacity > 0 && given.amount >= capacity)) {
        return "would always be met";
    }
    if (all != &host->thresholds && !threshold->has_grace) {
        return "has no grace period in --eviction-soft-grace-period";
    }
    threshold->is_set = true;
    threshold->amount = given.amount > threshold->amount ? given.amount : threshold->amount;
    if (given.millipercent > threshold->millipercent) {
        threshold->millipercent = given.millipercent;
    }
    return NULL;
}

static const char *set_hard_threshold(struct bytes item, struct host_facts *host)
{
    return set_threshold(item, host, &host->thresholds);
}

static const char *set_soft_threshold(struct bytes item, struct host_facts *host)
{
    return set_threshold(item, host, &host->soft.thresholds);
}

static const char *set_grace_period(struct bytes item, struct host_facts *host)
{
    struct host_threshold *threshold;
    struct bytes name, value;
    int64_t capacity;
    uint64_t grace_ms;

    (void)split(item, '=', &name, &value);
    threshold = find_signal(host, &host->soft.thresholds, name, &capacity);
    if (threshold == NULL || !text_read_duration(value, &grace_ms)) {
        return "is not a signal and a duration, such as memory.available=1m30s";
    }
    if (!threshold->has_grace || grace_ms < threshold->grace_ms) {
        threshold->grace_ms = grace_ms;
    }
    threshold->has_grace = true;
    return NULL;
}

static const char *set_transition_period(struct bytes item, struct host_facts *host)
{
    return text_read_duration(item, &host->soft.transition_ms) ? NULL
                                                               : "is not a duration, such as 5m";
}

enum err kubelet_flags_apply(
    const struct kubelet_flags *flags, struct host_facts *host, struct error *error)
{
    const struct {
        const char *name;
        const char *list;
        /* Parses one list item. Returns an error message, or NULL on success. */
        const char *(*read)(struct bytes item, struct host_facts *host);
    } rows[] = {{"node-label", flags->labels, check_label},
        {"node-taint", flags->taints, check_taint},
        {"node-external-ip", flags->external_ips, check_address},
        {"system-reserved", flags->system_reserved, add_reserved},
        {"kube-reserved", flags->kube_reserved, add_reserved},
        {"eviction-hard", flags->eviction_hard, set_hard_threshold},
        {"eviction-pressure-transition-period", flags->eviction_pressure_transition_period,
            set_transition_period},
        {"eviction-soft-grace-period", flags->eviction_soft_grace_period, set_grace_period},
        {"eviction-soft", flags->eviction_soft, set_soft_threshold}};
    struct host_load load = {.memory.size = host->memory, .disk.size = host->disk};

    host->soft.transition_ms = TRANSITION_DEFAULT_MS;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct bytes rest = list_of(rows[i].list), item;

        while (next_item(&rest, &item)) {
            const char *complaint = rows[i].read(item, host);

            if (complaint != NULL) {
                return error_set(error, ERR_INVALID, "--%s: \"%.*s\" %s", rows[i].name,
                    item.size > 80 ? 80 : (int)item.size, (const char *)item.base, complaint);
            }
        }
    }
    host->soft.pod_grace_max_ms = flags->eviction_max_pod_grace_s * 1000;
    load.thresholds = host->thresholds;
    host->eviction_memory = pressure_threshold(PRESSURE_MEMORY, &load);
    host->eviction_disk = pressure_threshold(PRESSURE_DISK, &load);
    host->pod_pids = flags->pod_max_pids;
    host->pods = flags->max_pods > 0 ? flags->max_pods : host->pods;
    if ((host->reserved.memory > 0 && host_facts_allocatable_memory(host) == 0) ||
        (host->reserved.disk > 0 && host_facts_allocatable_disk(host) == 0)) {
        return error_set(error, ERR_INVALID,
            "--system-reserved: with --kube-reserved and --eviction-hard, nothing is left for "
            "pods");
    }
    return ERR_OK;
}
