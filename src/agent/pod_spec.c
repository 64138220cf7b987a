/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/pod_spec.h"

#include "schema/config/cluster_config.h"
#include "schema/tree.h"

enum { HOST_LABEL_MAX = 63 };

static enum pod_spec_pull read_pull(struct bytes policy)
{
    return tree_is_word(policy, "Always")  ? POD_PULL_ALWAYS
           : tree_is_word(policy, "Never") ? POD_PULL_NEVER
                                           : POD_PULL_MISSING;
}

static enum pod_spec_restart read_restart(const struct doc *doc, enum pod_spec_restart otherwise)
{
    struct bytes policy = tree_text(doc, "restartPolicy");

    return tree_is_word(policy, "Always")      ? POD_RESTART_ALWAYS
           : tree_is_word(policy, "OnFailure") ? POD_RESTART_ON_FAILURE
           : tree_is_word(policy, "Never")     ? POD_RESTART_NEVER
                                               : otherwise;
}

static void read_container(const struct doc *doc, bool is_init, enum pod_spec_restart of_pod,
    struct pod_spec_container *out_container)
{
    *out_container = (struct pod_spec_container){.doc = doc,
        .name = tree_text(doc, "name"),
        .image = tree_text(doc, "image"),
        .pull = read_pull(tree_text(doc, "imagePullPolicy")),
        .restart = read_restart(doc, of_pod),
        .is_init = is_init,
        .is_sidecar = is_init && tree_is_word(tree_text(doc, "restartPolicy"), "Always"),
        .post_start = tree_at(doc, "lifecycle.postStart"),
        .pre_stop = tree_at(doc, "lifecycle.preStop")};
    out_container->probes[POD_PROBE_STARTUP] = tree_at(doc, "startupProbe");
    out_container->probes[POD_PROBE_LIVENESS] = tree_at(doc, "livenessProbe");
    out_container->probes[POD_PROBE_READINESS] = tree_at(doc, "readinessProbe");
}

static enum err read_containers(const struct doc *list, bool is_init, struct pod_spec *spec)
{
    for (uint32_t i = 0; i < tree_count(list) && spec->count < POD_SPEC_CONTAINERS_MAX; i++) {
        read_container(&list->elements[i], is_init, spec->restart, &spec->containers[spec->count]);
        if (spec->containers[spec->count].name.size == 0 ||
            spec->containers[spec->count].name.size > 63) {
            return ERR_INVALID;
        }
        spec->count++;
    }
    return ERR_OK;
}

enum err pod_spec_read(const struct doc *pod, struct pod_spec *out_spec)
{
    const struct doc *metadata = doc_lookup(pod, "metadata");
    const struct doc *doc = doc_lookup(pod, "spec");
    struct bytes phase = tree_text(doc_lookup(pod, "status"), "phase");
    const struct doc *grace = tree_at(doc, "terminationGracePeriodSeconds");
    const struct doc *containers = tree_at(doc, "containers");
    uint32_t steady; /* Containers that the pod has from its beginning. */
    enum err err;

    *out_spec = (struct pod_spec){.pod = pod,
        .uid = tree_text(metadata, "uid"),
        .namespace = tree_text(metadata, "namespace"),
        .name = tree_text(metadata, "name"),
        .cluster_domain = CLUSTER_CONFIG_DOMAIN,
        .restart = read_restart(doc, POD_RESTART_ALWAYS),
        .grace_s = grace == NULL || grace->type != DOC_INT ? POD_SPEC_GRACE_S
                   : grace->integer < 0                    ? 1
                                                           : grace->integer,
        .active_deadline_s = tree_int(doc, "activeDeadlineSeconds"),
        .is_host_network = tree_is_true(doc, "hostNetwork"),
        .has_user_namespace = tree_at(doc, "hostUsers") != NULL && !tree_is_true(doc, "hostUsers"),
        .is_finished = tree_is_word(phase, "Succeeded") || tree_is_word(phase, "Failed"),
        .is_deleted = tree_at(metadata, "deletionTimestamp") != NULL,
        .delete_grace_s = tree_int(metadata, "deletionGracePeriodSeconds")};
    if (out_spec->uid.size == 0 || out_spec->uid.size > 36 || out_spec->name.size == 0 ||
        out_spec->namespace.size == 0 || tree_count(containers) == 0) {
        return ERR_INVALID;
    }
    err = read_containers(tree_at(doc, "initContainers"), true, out_spec);
    if (err == ERR_OK) {
        err = read_containers(containers, false, out_spec);
    }
    steady = out_spec->count;
    out_spec->is_cut = steady < tree_count(tree_at(doc, "initContainers")) + tree_count(containers);
    if (err == ERR_OK) {
        err = read_containers(tree_at(doc, "ephemeralContainers"), false, out_spec);
    }
    for (uint32_t i = steady; i < out_spec->count; i++) {
        out_spec->containers[i].is_ephemeral = true;
    }
    return err;
}

void pod_spec_keep_numbers(struct pod_spec *spec, const struct pod_spec *before)
{
    for (uint32_t i = 0; i < before->count && i < spec->count; i++) {
        int now = pod_spec_find(spec, before->containers[i].name);

        if (before->containers[i].is_ephemeral && now > (int)i) {
            struct pod_spec_container moved = spec->containers[i];

            spec->containers[i] = spec->containers[now];
            spec->containers[now] = moved;
        }
    }
}

struct bytes pod_spec_hostname(const struct pod_spec *spec)
{
    const struct doc *doc = tree_at(spec->pod, "spec");
    struct bytes given = tree_text(doc, "hostnameOverride");
    struct bytes name = given.size > 0 ? given : tree_text(doc, "hostname");

    if (name.size == 0) {
        name = spec->name;
    }
    if (given.size == 0 && name.size > HOST_LABEL_MAX) {
        name.size = HOST_LABEL_MAX;
        while (name.base[name.size - 1] == '-' || name.base[name.size - 1] == '.') {
            name.size--;
        }
    }
    return name;
}

const char *pod_spec_list(const struct pod_spec_container *container)
{
    return container->is_init        ? "initContainers"
           : container->is_ephemeral ? "ephemeralContainers"
                                     : "containers";
}

static bool has_number(const struct doc *list, int number)
{
    for (uint32_t i = 0; i < tree_count(list); i++) {
        if (list->elements[i].type == DOC_INT && list->elements[i].integer == number) {
            return true;
        }
    }
    return false;
}

static enum pod_spec_rule read_action(const struct doc *rule)
{
    return tree_is_word(tree_text(rule, "action"), "RestartAllContainers") ? POD_RULE_RESTART_ALL
                                                                           : POD_RULE_RESTART;
}

enum pod_spec_rule pod_spec_rule(const struct pod_spec_container *container, int exit_code)
{
    const struct doc *rules = tree_at(container->doc, "restartPolicyRules");

    for (uint32_t i = 0; i < tree_count(rules); i++) {
        const struct doc *codes = tree_at(&rules->elements[i], "exitCodes");
        bool is_in = tree_is_word(tree_text(codes, "operator"), "In");

        if (codes != NULL && has_number(tree_at(codes, "values"), exit_code) == is_in) {
            return read_action(&rules->elements[i]);
        }
    }
    return POD_RULE_NONE;
}

bool pod_spec_may_restart_all(const struct pod_spec *spec)
{
    for (uint32_t i = 0; i < spec->count; i++) {
        const struct doc *rules = tree_at(spec->containers[i].doc, "restartPolicyRules");

        for (uint32_t k = 0; k < tree_count(rules); k++) {
            if (read_action(&rules->elements[k]) == POD_RULE_RESTART_ALL) {
                return true;
            }
        }
    }
    return false;
}

int pod_spec_find(const struct pod_spec *spec, struct bytes name)
{
    for (uint32_t i = 0; i < spec->count; i++) {
        if (bytes_are_equal(spec->containers[i].name, name)) {
            return (int)i;
        }
    }
    return -1;
}

/* -- Volumes that are images ------------------------------------------------------------------- */

struct pod_spec_image pod_spec_image(
    const struct pod_spec *spec, uint32_t container, uint32_t place)
{
    const struct doc *volumes = tree_at(spec->pod, "spec.volumes");
    const struct doc *image = place == 0 || place > tree_count(volumes)
                                  ? NULL
                                  : tree_at(&volumes->elements[place - 1], "image");

    return image == NULL ? (struct pod_spec_image){spec->containers[container].image,
                               spec->containers[container].pull}
                         : (struct pod_spec_image){tree_text(image, "reference"),
                               read_pull(tree_text(image, "pullPolicy"))};
}

uint32_t pod_spec_find_image(const struct pod_spec *spec, struct bytes name)
{
    const struct doc *volumes = tree_at(spec->pod, "spec.volumes");

    for (uint32_t i = 0; i < tree_count(volumes); i++) {
        if (bytes_are_equal(tree_text(&volumes->elements[i], "name"), name)) {
            return tree_at(&volumes->elements[i], "image") == NULL ? 0 : i + 1;
        }
    }
    return 0;
}

uint32_t pod_spec_next_image(const struct pod_spec *spec, uint32_t container, uint32_t place)
{
    const struct doc *mounts = tree_at(spec->containers[container].doc, "volumeMounts");
    uint32_t next = 0;

    for (uint32_t i = 0; i < tree_count(mounts); i++) {
        uint32_t found = pod_spec_find_image(spec, tree_text(&mounts->elements[i], "name"));

        if (found > place && (next == 0 || found < next)) {
            next = found;
        }
    }
    return next;
}
