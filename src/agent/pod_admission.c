/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/pod_admission.h"

#include <stdio.h>
#include <string.h>

#include "agent/eviction/eviction_rank.h"
#include "base/text.h"
#include "schema/pod_resources.h"
#include "schema/tree.h"

/* Those that a pod has for itself, and with which it harms nobody (Kubernetes, "Using sysctls"). */
static const char *const safe[] = {"kernel.shm_rmid_forced", "net.ipv4.ip_local_port_range",
    "net.ipv4.ip_local_reserved_ports", "net.ipv4.ip_unprivileged_port_start",
    "net.ipv4.ping_group_range", "net.ipv4.tcp_fin_timeout", "net.ipv4.tcp_keepalive_intvl",
    "net.ipv4.tcp_keepalive_probes", "net.ipv4.tcp_keepalive_time", "net.ipv4.tcp_rmem",
    "net.ipv4.tcp_syncookies", "net.ipv4.tcp_wmem", NULL};

/* Whether the pattern, which may end in '*', fits. The name may have slashes between its parts. */
static bool fits(struct bytes pattern, struct bytes name)
{
    bool is_prefix = pattern.size > 0 && pattern.base[pattern.size - 1] == '*';
    size_t size = pattern.size - is_prefix;

    if (name.size < size || (name.size > size && !is_prefix)) {
        return false;
    }
    for (size_t i = 0; i < size; i++) {
        if ((name.base[i] == '/' ? '.' : name.base[i]) != pattern.base[i]) {
            return false;
        }
    }
    return size > 0;
}

static bool is_allowed(const struct pod_admission *gate, struct bytes name)
{
    struct bytes rest =
        gate->unsafe_sysctls == NULL ? bytes_of(NULL, 0) : bytes_of_string(gate->unsafe_sysctls);
    struct bytes pattern;

    for (size_t i = 0; safe[i] != NULL; i++) {
        if (fits(bytes_of_string(safe[i]), name)) {
            return true;
        }
    }
    while (text_next(&rest, ',', &pattern)) {
        if (fits(pattern, name)) {
            return true;
        }
    }
    return false;
}

/* What is wrong with that sysctl in this pod; NULL: nothing. */
static const char *judge_sysctl(
    const struct pod_admission *gate, const struct pod_spec *spec, struct bytes name)
{
    bool is_of_network = fits(bytes_of_string("net.*"), name);

    if (!is_allowed(gate, name)) {
        return "not allowlisted";
    }
    if (is_of_network && spec->is_host_network) {
        return "not allowed with host net enabled";
    }
    return !is_of_network && tree_is_true(tree_at(spec->pod, "spec"), "hostIPC")
               ? "not allowed with host ipc enabled"
               : NULL;
}

/* A taint of the node that does not keep the pod away. */
static bool tolerates(const struct pod_spec *spec, const char *taint)
{
    const struct doc *list = tree_at(spec->pod, "spec.tolerations");

    for (uint32_t i = 0; i < tree_count(list); i++) {
        struct bytes key = tree_text(&list->elements[i], "key");
        struct bytes effect = tree_text(&list->elements[i], "effect");

        if ((tree_is_word(key, taint) || key.size == 0) &&
            (effect.size == 0 || tree_is_word(effect, "NoSchedule"))) {
            return true;
        }
    }
    return false;
}

/* Whether what the node is short of keeps the pod out. Without memory those may come that have
 * requested some, without disk or processes nobody but those on which the cluster rests. */
static bool is_kept_out(const struct pod_admission *gate, const struct pod_spec *spec)
{
    const bool *is_short = gate->pressure == NULL ? NULL : gate->pressure->is_short;
    const struct doc *doc = tree_at(spec->pod, "spec");

    if (is_short == NULL || eviction_rank_spares(spec)) {
        return false;
    }
    return is_short[PRESSURE_DISK] || is_short[PRESSURE_PIDS] ||
           (is_short[PRESSURE_MEMORY] && strcmp(pod_resources_class(doc), "BestEffort") == 0 &&
               !tolerates(spec, "node.kubernetes.io/memory-pressure"));
}

static void name_pressure(const bool *is_short, char out_message[POD_MESSAGE_MAX])
{
    static const char *const names[PRESSURE_KINDS] = {
        "MemoryPressure", "DiskPressure", "PIDPressure"};
    int size = snprintf(out_message, POD_MESSAGE_MAX, "The node had condition: [");

    for (unsigned i = 0; i < PRESSURE_KINDS; i++) {
        if (is_short[i]) {
            size += snprintf(out_message + size, (size_t)(POD_MESSAGE_MAX - size), "%s%s",
                out_message[size - 1] == '[' ? "" : " ", names[i]);
        }
    }
    (void)snprintf(out_message + size, (size_t)(POD_MESSAGE_MAX - size), "]. ");
}

const char *pod_admission_check(const struct pod_admission *gate, const struct pod_spec *spec,
    char out_message[POD_MESSAGE_MAX])
{
    const struct doc *sysctls = tree_at(spec->pod, "spec.securityContext.sysctls");
    struct bytes os = tree_text(tree_at(spec->pod, "spec.os"), "name");

    if (spec->is_cut) {
        (void)snprintf(out_message, POD_MESSAGE_MAX, "The pod has more than %d containers",
            POD_SPEC_CONTAINERS_MAX);
        return "TooManyContainers";
    }
    if (os.size > 0 && !tree_is_word(os, "linux")) {
        (void)snprintf(out_message, POD_MESSAGE_MAX,
            "Failed to admit pod as the OS field doesn't match node OS");
        return "PodOSNotSupported";
    }
    for (uint32_t i = 0; i < tree_count(sysctls); i++) {
        struct bytes name = tree_text(&sysctls->elements[i], "name");
        const char *fault = judge_sysctl(gate, spec, name);

        if (fault != NULL) {
            (void)snprintf(out_message, POD_MESSAGE_MAX, "forbidden sysctl: \"%.*s\" %s",
                name.size < 253 ? (int)name.size : 253, (const char *)name.base, fault);
            return "SysctlForbidden";
        }
    }
    if (is_kept_out(gate, spec)) {
        name_pressure(gate->pressure->is_short, out_message);
        return "Evicted";
    }
    return NULL;
}
