/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs kube-apiserver on the new etcd and a loopback port while reckon still serves
 * (docs/internals/decisions/0230-rehearsals.md).
 */
#include "base/auto.h"
#include "base/doc_yaml.h"
#include "base/text.h"
#include "base/try.h"
#include "schema/field/field.h"
#include "schema/schema.h"
#include "server/data_dir.h"
#include "takeover/migration.h"

#define NAME "reckon-rehearsal"
#define LABEL "reckon.dev/rehearsal"

static const char *address_of(struct migration *migration)
{
    return migration_join_address(
        migration, "127.0.0.1", migration_get(migration, "rehearsalPort"));
}

/* Tells this run's mirror pod from those of earlier runs and other machines. */
static const char *label_of(struct migration *migration)
{
    return migration_format(migration, "%.32s", migration->authority.cluster_name);
}

static void on_accepted(void *data, struct env_stream *stream)
{
    (void)data;
    env_stream_destroy(&stream);
}

static enum err choose_port(struct migration *migration)
{
    AUTO(env_listener_destroy) struct env_listener *listener = NULL;

    TRY(env_listen(migration->env, "127.0.0.1:0", on_accepted, NULL, &listener, &migration->error));
    return migration_save(
        migration, "rehearsalPort", strrchr(env_listener_address(listener), ':') + 1);
}

/* A container that proves that the component's image can be had, and that its flags parse. */
static struct doc version_container(struct tree *tree, const struct static_pod *pod)
{
    const struct doc *original = tree_at(&pod->doc, "spec.containers.0");
    struct doc container = doc_object();
    struct doc command = tree_shallow(tree, GET(original, Container.command));

    tree_append(tree, &command, doc_text("--version"));
    SET_FIELD(tree, &container, Container.command, command);
    tree_set_some(tree, &container, "name", GET_TEXT(original, Container.name));
    tree_set_some(tree, &container, "image", GET_TEXT(original, Container.image));
    tree_set_some(
        tree, &container, "imagePullPolicy", GET_TEXT(original, Container.imagePullPolicy));
    SET_FIELD(
        tree, &container, Container.terminationMessagePolicy, doc_text("FallbackToLogsOnError"));
    return container;
}

static void edit_pod(struct migration *migration, struct static_pod *pod)
{
    static const char *const removed[] = {
        "livenessProbe", "readinessProbe", "startupProbe", "ports"};
    struct tree *tree = &pod->tree;
    struct doc metadata = doc_object(), labels = doc_object(), others = doc_array();
    struct doc *spec = tree_member(&pod->doc, "spec");
    struct doc *container = &tree_member(spec, "containers")->elements[0];

    static_pod_set(pod, "bind-address", "127.0.0.1");
    static_pod_set(pod, "secure-port", migration_get(migration, "rehearsalPort"));
    if (static_pod_flag(pod, "audit-log-path", NULL) != NULL) {
        static_pod_set(pod, "audit-log-path", "/dev/null"); /* reckon is writing that file. */
    }
    for (size_t i = 0; i < sizeof removed / sizeof removed[0]; i++) {
        (void)doc_object_remove(container, bytes_of_string(removed[i]));
    }
    SET_FIELD(
        tree, container, Container.terminationMessagePolicy, doc_text("FallbackToLogsOnError"));
    FOR_EACH (other, GET_LIST(spec, PodSpec.initContainers)) {
        tree_append(tree, &others, *other);
    }
    tree_append(tree, &others, version_container(tree, &migration->pods[COMPONENT_MANAGER]));
    tree_append(tree, &others, version_container(tree, &migration->pods[COMPONENT_SCHEDULER]));
    SET_FIELD(tree, spec, PodSpec.initContainers, others);
    SET_FIELD(tree, spec, PodSpec.terminationGracePeriodSeconds, doc_int(1));
    tree_set(tree, &labels, LABEL, doc_text(label_of(migration)));
    SET_FIELD(tree, &metadata, ObjectMeta.name, doc_text(NAME));
    SET_FIELD(tree, &metadata, ObjectMeta.namespace, doc_text("kube-system"));
    SET_FIELD(tree, &metadata, ObjectMeta.labels, labels);
    SET_FIELD(tree, &pod->doc, Pod.metadata, metadata);
}

static enum err start_pod(struct migration *migration)
{
    AUTO(buffer_deinit) struct buffer text = {.size_max = DATA_FILE_SIZE_MAX};
    struct static_pod pod = migration->pods[COMPONENT_APISERVER];

    TRY(doc_copy(&migration->pods[COMPONENT_APISERVER].doc, &migration->arena, &pod.doc));
    edit_pod(migration, &pod);
    TRY(pod.tree.err);
    TRY(doc_yaml_encode(&pod.doc, &text));
    return migration_start_pod(migration, NAME, buffer_bytes(&text));
}

/* Report the containers that the kubelet has tried in vain to start. */
static void report_failures(struct findings *findings, const struct doc *statuses)
{
    static const char *const reasons[] = {
        "CrashLoopBackOff", "ErrImageNeverPull", "ImagePullBackOff", "InvalidImageName", NULL};

    FOR_EACH (status, statuses) {
        struct bytes log = GET_TEXT(status, ContainerStatus.lastState.terminated.message);
        struct bytes why = GET_TEXT(status, ContainerStatus.state.waiting.message), line;

        while (text_next(&log, '\n', &line)) {
            why = line.size > 0 ? line : why;
        }
        if (schema_list_has(reasons, GET_TEXT(status, ContainerStatus.state.waiting.reason))) {
            findings_add(findings, FINDING_BLOCKER, "%.*s does not start: %.*s",
                TEXT_OF(GET_TEXT(status, ContainerStatus.name)), TEXT_OF(why));
        }
    }
}

static enum err check_ready(struct migration *migration)
{
    enum err err;

    /* Without reckon's API there is no mirror pod, and a failure shows as a timeout. */
    (void)!json_client_call(&migration->api,
        migration_format(migration,
            "/api/v1/namespaces/kube-system/pods?labelSelector=" LABEL "%%3D%s",
            label_of(migration)),
        NULL);
    FOR_EACH (pod, tree_at(&migration->api.response, "items")) {
        report_failures(&migration->findings, GET_LIST(pod, Pod.status.initContainerStatuses));
        report_failures(&migration->findings, GET_LIST(pod, Pod.status.containerStatuses));
    }
    if (migration_report(migration, FINDING_BLOCKER) != ERR_OK) {
        return ERR_CANCELED;
    }
    err = json_client_call(&migration->rehearsal_api, "/readyz", NULL);
    error_prefix(&migration->error, "the static pod " NAME " is not ready");
    return err;
}

enum err handback_start_rehearsal(struct migration *migration)
{
    TRY(choose_port(migration));
    TRY(start_pod(migration));
    TRY(migration_open_api(migration, address_of(migration), &migration->rehearsal_api));
    return migration_wait(migration, check_ready);
}

enum err handback_stop_rehearsal(struct migration *migration)
{
    json_client_close(&migration->rehearsal_api);
    if (migration_is(migration, "rehearsalPort", "")) {
        return ERR_OK;
    }
    TRY(migration_stop_apiserver(migration, NAME, address_of(migration)));
    return migration_save(migration, "rehearsalPort", "");
}
