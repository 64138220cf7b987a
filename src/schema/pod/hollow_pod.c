/* SPDX-License-Identifier: Apache-2.0 */
#include "schema/pod/hollow_pod.h"

#include "schema/field/field.h"
#include "schema/pod/pod_condition.h"

/* Return the recorded start time, or the current time if there is none. */
static struct doc started_at(const struct doc *pod, const struct hollow_pod *hollow)
{
    struct bytes known = GET_TEXT(pod, Pod.status.startTime);

    return doc_string(known.size > 0 ? known : hollow->now);
}

static struct doc state_of(
    struct tree *tree, const struct doc *pod, const struct hollow_pod *hollow, bool has_ended)
{
    struct doc state = doc_object(), inside = doc_object();

    SET_FIELD(tree, &inside, ContainerStateTerminated.startedAt, started_at(pod, hollow));
    if (has_ended) {
        SET_FIELD(tree, &inside, ContainerStateTerminated.exitCode, doc_int(0));
        SET_FIELD(tree, &inside, ContainerStateTerminated.reason, doc_text("Completed"));
        SET_FIELD(tree, &inside, ContainerStateTerminated.finishedAt, doc_string(hollow->now));
    }
    tree_set(tree, &state, has_ended ? "terminated" : "running", inside);
    return state;
}

/* Build the statuses of a list of containers. Init containers have completed, except for
 * sidecars. */
static struct doc containers_of(struct tree *tree, const struct doc *pod,
    const struct hollow_pod *hollow, const char *list, bool is_init)
{
    const struct doc *containers = tree_at(pod, list);
    struct doc states = doc_array();

    FOR_EACH (container, containers) {
        bool keeps_running = !is_init || TEXT_IS(container, Container.restartPolicy, "Always");
        bool has_ended = hollow->has_ended || !keeps_running;
        struct doc entry = doc_object();

        SET_FIELD(
            tree, &entry, ContainerStatus.name, doc_string(GET_TEXT(container, Container.name)));
        SET_FIELD(
            tree, &entry, ContainerStatus.image, doc_string(GET_TEXT(container, Container.image)));
        SET_FIELD(tree, &entry, ContainerStatus.imageID, doc_text(""));
        /* A completed init container counts as ready while the pod runs. */
        SET_FIELD(tree, &entry, ContainerStatus.ready, doc_bool(!has_ended || !hollow->has_ended));
        SET_FIELD(tree, &entry, ContainerStatus.started, doc_bool(!has_ended));
        SET_FIELD(tree, &entry, ContainerStatus.restartCount, doc_int(0));
        SET_FIELD(tree, &entry, ContainerStatus.state, state_of(tree, pod, hollow, has_ended));
        tree_append(tree, &states, entry);
    }
    return states;
}

static void set_conditions(struct tree *tree, struct doc *pod, const struct hollow_pod *hollow)
{
    static const char *const types[] = {"Initialized", "ContainersReady", "Ready"};

    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++) {
        struct pod_condition condition = {
            .type = types[i], .now = hollow->now, .is_true = i == 0 || !hollow->has_ended};

        if (hollow->has_ended) {
            condition.reason = "PodCompleted";
        }
        pod_condition_set(tree, pod, &condition);
    }
}

static void set_address(struct tree *tree, struct doc *status, struct bytes address)
{
    struct doc addresses = doc_array(), one = doc_object();

    SET_FIELD(tree, &one, PodIP.ip, doc_string(address));
    tree_append(tree, &addresses, one);
    SET_FIELD(tree, status, PodStatus.podIP, doc_string(address));
    SET_FIELD(tree, status, PodStatus.podIPs, addresses);
}

struct bytes hollow_pod_address(struct tree *tree, const uint8_t *uid)
{
    const struct doc text =
        tree_format(tree, "%u.%u.%u.%u", 240u | (uid[0] & 15u), uid[1], uid[2], uid[3]);

    return tree->err == ERR_OK ? doc_bytes(&text) : bytes_of(NULL, 0);
}

void hollow_pod_set_status(struct tree *tree, struct doc *pod, const struct hollow_pod *hollow)
{
    struct doc started = started_at(pod, hollow);
    struct doc *status;

    set_conditions(tree, pod, hollow);
    status = tree->err == ERR_OK ? tree_member(pod, "status") : NULL;
    if (status == NULL) {
        return;
    }
    SET_FIELD(tree, status, PodStatus.phase, doc_text(hollow->has_ended ? "Succeeded" : "Running"));
    SET_FIELD(tree, status, PodStatus.startTime, started);
    SET_FIELD(tree, status, PodStatus.containerStatuses,
        containers_of(tree, pod, hollow, "spec.containers", false));
    if (GET_COUNT(pod, Pod.spec.initContainers) > 0) {
        SET_FIELD(tree, status, PodStatus.initContainerStatuses,
            containers_of(tree, pod, hollow, "spec.initContainers", true));
    }
    if (hollow->address.size > 0) {
        set_address(tree, status, hollow->address);
    }
}
