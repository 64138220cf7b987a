/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/refused_field.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/volumes/volume_plan.h"
#include "base/auto.h"
#include "base/text.h"
#include "support/wire_vector.h"
#include "unit/unit.h"

enum { FILE_MAX = 1 << 20, SEEN_MAX = 256 };

/* The source file that implements each field. */
static const struct use {
    const char *object;
    const char *file; /* Relative to src. It must mention the fields. */
    const char *fields;
} uses[] = {
    {"v1.PodSpec", "agent/volumes/volumes_host_work.c", "volumes"},
    {"v1.PodSpec", "agent/pod_spec.c",
        "containers initContainers ephemeralContainers restartPolicy terminationGracePeriodSeconds "
        "hostNetwork hostname hostnameOverride activeDeadlineSeconds"},
    {"v1.PodSpec", "agent/dns/resolver_file.c", "dnsPolicy dnsConfig"},
    {"v1.PodSpec", "controllers/scheduler/placement.c",
        "nodeSelector nodeName affinity topologySpreadConstraints tolerations"},
    {"v1.PodSpec", "schema/fill_pod.c", "serviceAccountName serviceAccount"},
    {"v1.PodSpec", "writer/admission/admission_pod.c",
        "automountServiceAccountToken schedulingGates"},
    {"v1.PodSpec", "writer/admission/admission_priority.c", "priorityClassName"},
    {"v1.PodSpec", "agent/container_config.c",
        "hostPID shareProcessNamespace subdomain setHostnameAsFQDN resources"},
    {"v1.PodSpec", "agent/pod/pod_admission.c", "hostIPC securityContext os"},
    {"v1.PodSpec", "agent/pod_worker_pull.c", "imagePullSecrets"},
    {"v1.PodSpec", "agent/pod_worker_order.c", "runtimeClassName"},
    {"v1.PodSpec", "agent/eviction/eviction_rank.c", "priority"},
    {"v1.PodSpec", "agent/pod_files.c", "hostAliases"},
    {"v1.PodSpec", "controllers/scheduler/scheduler.c", "schedulerName"},
    {"v1.PodSpec", "agent/pod_status.c", "readinessGates"},
    {"v1.PodSpec", "agent/pod/service_env.c", "enableServiceLinks"},
    {"v1.PodSpec", "schema/pod/pod_resources.c", "overhead"},
    {"v1.Volume", "agent/volumes/volume_plan.c",
        "name emptyDir hostPath secret configMap projected downwardAPI persistentVolumeClaim "
        "ephemeral nfs image csi"},
    {"v1.CSIVolumeSource", "agent/volumes/volume_plan.c", "readOnly"},
    {"v1.CSIVolumeSource", "agent/volumes/csi_plan.c",
        "driver fsType volumeAttributes nodePublishSecretRef"},
    {"v1.ImageVolumeSource", "agent/pod_spec.c", "reference pullPolicy"},
    {"v1.PersistentVolumeClaimVolumeSource", "agent/volumes/volume_plan.c", "claimName readOnly"},
    {"v1.EphemeralVolumeSource", "controllers/volume/volume_ephemeral.c", "volumeClaimTemplate"},
    {"v1.NFSVolumeSource", "agent/volumes/mount_options_linux.c", "server path readOnly"},
    {"v1.EmptyDirVolumeSource", "agent/volumes/volume_plan.c", "medium sizeLimit"},
    {"v1.HostPathVolumeSource", "agent/volumes/volume_plan.c", "path type"},
    {"v1.SecretVolumeSource", "agent/volumes/volume_plan.c",
        "secretName items defaultMode optional"},
    {"v1.KeyToPath", "agent/volumes/volume_plan.c", "key path mode"},
    {"v1.ConfigMapVolumeSource", "agent/volumes/volume_plan.c", "name items defaultMode optional"},
    {"v1.ProjectedVolumeSource", "agent/volumes/volume_plan.c", "sources defaultMode"},
    {"v1.VolumeProjection", "agent/volumes/volume_plan.c",
        "secret downwardAPI configMap serviceAccountToken"},
    {"v1.SecretProjection", "agent/volumes/volume_plan.c", "name items optional"},
    {"v1.DownwardAPIProjection", "agent/volumes/volume_plan.c", "items"},
    {"v1.DownwardAPIVolumeFile", "agent/volumes/volume_plan.c", "path mode"},
    {"v1.DownwardAPIVolumeFile", "agent/volumes/volume_downward.c", "fieldRef resourceFieldRef"},
    {"v1.ObjectFieldSelector", "agent/container_env.c", "fieldPath"},
    {"v1.ResourceFieldSelector", "agent/container_env.c", "containerName resource divisor"},
    {"v1.ConfigMapProjection", "agent/volumes/volume_plan.c", "name items optional"},
    {"v1.ServiceAccountTokenProjection", "agent/volumes/volume_plan.c",
        "audience expirationSeconds path"},
    {"v1.DownwardAPIVolumeSource", "agent/volumes/volume_plan.c", "items defaultMode"},
    {"v1.Container", "agent/pod_spec.c",
        "name image imagePullPolicy restartPolicy restartPolicyRules lifecycle livenessProbe "
        "readinessProbe startupProbe"},
    {"v1.Container", "agent/container_config.c",
        "command args workingDir terminationMessagePath terminationMessagePolicy resources "
        "securityContext stdin stdinOnce tty"},
    {"v1.Container", "agent/pod_worker_order.c", "ports"},
    {"v1.Container", "agent/container_env.c", "env envFrom"},
    {"v1.Container", "agent/volumes/volumes_host_work.c", "volumeMounts volumeDevices"},
    {"v1.ContainerPort", "agent/probes/handler.c", "name"},
    {"v1.ContainerPort", "agent/pod_worker_order.c", "containerPort hostPort protocol hostIP"},
    {"v1.EnvVar", "agent/container_env.c", "name value valueFrom"},
    {"v1.EnvVarSource", "agent/container_env.c",
        "fieldRef resourceFieldRef configMapKeyRef secretKeyRef fileKeyRef"},
    {"v1.FileKeySelector", "agent/container_env.c", "volumeName path key optional"},
    {"v1.ConfigMapKeySelector", "agent/container_env.c", "name key optional"},
    {"v1.SecretKeySelector", "agent/container_env.c", "name key optional"},
    {"v1.EnvFromSource", "agent/container_env.c", "prefix configMapRef secretRef"},
    {"v1.ConfigMapEnvSource", "agent/container_env.c", "name optional"},
    {"v1.SecretEnvSource", "agent/container_env.c", "name optional"},
    {"v1.VolumeDevice", "agent/volumes/volumes_host_work.c", "name devicePath"},
    {"v1.VolumeMount", "agent/volumes/volume_plan.c", "name"},
    {"v1.VolumeMount", "agent/volumes/volumes_host_work.c",
        "readOnly recursiveReadOnly mountPath subPath mountPropagation subPathExpr"},
    {"v1.ResourceRequirements", "schema/pod/pod_resources.c", "limits requests"},
    {"v1.ContainerRestartRule", "agent/pod_spec.c", "exitCodes action"},
    {"v1.ContainerRestartRuleOnExitCodes", "agent/pod_spec.c", "operator values"},
    {"v1.Lifecycle", "agent/pod_spec.c", "postStart preStop"},
    {"v1.Lifecycle", "agent/container_config.c", "stopSignal"},
    {"v1.LifecycleHandler", "agent/probes/handler.c", "exec httpGet tcpSocket sleep"},
    {"v1.ExecAction", "agent/probes/handler.c", "command"},
    {"v1.HTTPGetAction", "agent/probes/handler.c", "path port host scheme httpHeaders"},
    {"v1.HTTPHeader", "agent/probes/handler.c", "name value"},
    {"v1.TCPSocketAction", "agent/probes/handler.c", "port host"},
    {"v1.SleepAction", "agent/probes/handler.c", "seconds"},
    {"v1.Probe", "agent/probes/handler.c", "exec httpGet tcpSocket grpc"},
    {"v1.Probe", "agent/probes/prober.c",
        "initialDelaySeconds timeoutSeconds periodSeconds successThreshold failureThreshold"},
    {"v1.Probe", "agent/pod_life_container.c", "terminationGracePeriodSeconds"},
    {"v1.GRPCAction", "agent/probes/handler.c", "port service"},
    {"v1.SecurityContext", "agent/container_config.c",
        "capabilities privileged runAsUser runAsGroup runAsNonRoot readOnlyRootFilesystem "
        "allowPrivilegeEscalation procMount seccompProfile appArmorProfile"},
    {"v1.Capabilities", "agent/container_config.c", "add drop"},
    {"v1.SeccompProfile", "agent/container_config.c", "type localhostProfile"},
    {"v1.PodSpec", "agent/pod_spec.c", "hostUsers"},
    {"v1.PodSpec", "controllers/device/device_allocator.c", "resourceClaims"},
    {"v1.PodResourceClaim", "controllers/device/resource_claim.c",
        "name resourceClaimTemplateName"},
    {"v1.PodResourceClaim", "schema/device/pod_claims.c", "resourceClaimName"},
    {"v1.ResourceRequirements", "agent/devices/device_state.c", "claims"},
    {"v1.ResourceClaim", "agent/devices/device_state.c", "name request"},
    {"v1.Container", "agent/resize/pod_resize.c", "resizePolicy"},
    {"v1.ContainerResizePolicy", "agent/resize/pod_resize.c", "resourceName restartPolicy"},
    {"v1.AppArmorProfile", "agent/container_config.c", "type localhostProfile"},
    {"v1.EphemeralContainer", "agent/pod_spec.c",
        "name image imagePullPolicy restartPolicy restartPolicyRules lifecycle livenessProbe "
        "readinessProbe startupProbe"},
    {"v1.EphemeralContainer", "agent/container_config.c",
        "command args workingDir terminationMessagePath terminationMessagePolicy resources "
        "securityContext stdin stdinOnce tty"},
    {"v1.EphemeralContainer", "agent/pod_worker_order.c", "ports"},
    {"v1.EphemeralContainer", "agent/container_env.c", "env envFrom"},
    {"v1.EphemeralContainer", "agent/volumes/volumes_host_work.c", "volumeMounts volumeDevices"},
    {"v1.EphemeralContainer", "agent/pod_worker_container.c", "targetContainerName"},
    {"v1.PodSecurityContext", "agent/volumes/volumes_host_work.c", "fsGroupChangePolicy"},
    {"v1.PodSecurityContext", "agent/container_config.c",
        "runAsUser runAsGroup runAsNonRoot supplementalGroups supplementalGroupsPolicy fsGroup "
        "sysctls seccompProfile appArmorProfile"},
    {"v1.Sysctl", "agent/container_config.c", "name value"},
    {"v1.LocalObjectReference", "agent/pod_worker_pull.c", "name"},
    {"v1.Affinity", "controllers/scheduler/node_match.c", "nodeAffinity"},
    {"v1.Affinity", "controllers/scheduler/rule_pods.c", "podAffinity"},
    {"v1.Affinity", "controllers/scheduler/placement.c", "podAntiAffinity"},
    {"v1.NodeAffinity", "controllers/scheduler/placement.c",
        "requiredDuringSchedulingIgnoredDuringExecution"},
    {"v1.NodeAffinity", "controllers/scheduler/node_match.c",
        "preferredDuringSchedulingIgnoredDuringExecution"},
    {"v1.NodeSelector", "controllers/scheduler/node_match.c", "nodeSelectorTerms"},
    {"v1.NodeSelectorTerm", "schema/pod/node_selector.c", "matchExpressions matchFields"},
    {"v1.NodeSelectorRequirement", "schema/pod/node_selector.c", "key operator values"},
    {"v1.PreferredSchedulingTerm", "controllers/scheduler/placement_terms.c", "weight"},
    {"v1.PreferredSchedulingTerm", "controllers/scheduler/node_match.c", "preference"},
    {"v1.PodAffinity", "controllers/scheduler/placement.c",
        "requiredDuringSchedulingIgnoredDuringExecution"},
    {"v1.PodAffinity", "controllers/scheduler/node_match.c",
        "preferredDuringSchedulingIgnoredDuringExecution"},
    {"v1.PodAffinityTerm", "controllers/scheduler/placement_terms.c",
        "labelSelector namespaces topologyKey namespaceSelector"},
    {"v1.PodAffinityTerm", "writer/admission/admission_pod.c", "matchLabelKeys mismatchLabelKeys"},
    {"v1.LabelSelector", "schema/label_selector.c", "matchLabels"},
    {"v1.LabelSelector", "schema/pod/node_selector.c", "matchExpressions"},
    {"v1.LabelSelectorRequirement", "schema/pod/node_selector.c", "key operator values"},
    {"v1.WeightedPodAffinityTerm", "controllers/scheduler/placement_terms.c",
        "weight podAffinityTerm"},
    {"v1.PodAntiAffinity", "controllers/scheduler/placement.c",
        "requiredDuringSchedulingIgnoredDuringExecution"},
    {"v1.PodAntiAffinity", "controllers/scheduler/node_match.c",
        "preferredDuringSchedulingIgnoredDuringExecution"},
    {"v1.TopologySpreadConstraint", "controllers/scheduler/rule_spread.c",
        "maxSkew whenUnsatisfiable minDomains nodeAffinityPolicy nodeTaintsPolicy matchLabelKeys"},
    {"v1.TopologySpreadConstraint", "controllers/scheduler/placement_terms.c",
        "topologyKey labelSelector"},
    {"v1.Toleration", "controllers/scheduler/taint.c", "key operator"},
    {"v1.Toleration", "controllers/scheduler/taint.c", "value effect"},
    {"v1.Toleration", "controllers/node_eviction.c", "tolerationSeconds"},
    {"v1.HostAlias", "agent/pod_files.c", "ip hostnames"},
    {"v1.PodDNSConfig", "agent/dns/resolver_file.c", "nameservers searches options"},
    {"v1.PodDNSConfigOption", "agent/dns/resolver_file.c", "name value"},
    {"v1.PodReadinessGate", "agent/pod_status.c", "conditionType"},
    {"v1.PodOS", "agent/pod/pod_admission.c", "name"},
};

/* Fields that need no implementation on the node. */
static const struct moot {
    const char *object, *field, *reason;
} moots[] = {
    {"v1.PodSpec", "preemptionPolicy", "no pod has to go for another one"},
    {"v1.EphemeralContainer", "resizePolicy", "it has no resources"},
    {"v1.PodSecurityContext", "seLinuxChangePolicy", "labels are refused"},
    {"v1.PodSecurityContext", "windowsOptions", "the kubelet ignores it on Linux too"},
    {"v1.SecurityContext", "windowsOptions", "the kubelet ignores it on Linux too"},
    {"v1.ObjectFieldSelector", "apiVersion", "there is one version"},
    {"v1.PodSchedulingGate", "name", "any gate keeps the pod waiting"},
};

static bool has_word(const char *words, const char *word)
{
    struct bytes rest = bytes_of_string(words);
    struct bytes next;

    while (text_next(&rest, ' ', &next)) {
        if (text_is(next, word)) {
            return true;
        }
    }
    return false;
}

/* Whether `at` is a key in a typed field path, such as Pod.spec.os. */
static bool is_in_field_path(const char *text, const char *at)
{
    const char *start = at;

    while (start > text && (isalnum((unsigned char)start[-1]) || start[-1] == '.')) {
        start--;
    }
    return start < at && at[-1] == '.' && isupper((unsigned char)*start);
}

/* Whether the file names the field in a string literal or a typed field path. */
static bool is_named_in(const char *path, const char *word)
{
    static char text[FILE_MAX];
    char whole[512];
    size_t size = strlen(word);
    bool is_inside = false;
    bool is_found = false;
    FILE *file;

    snprintf(whole, sizeof whole, "%s/../src/%s", TESTS_DIR, path);
    file = fopen(whole, "r");
    assert_non_null(file);
    text[fread(text, 1, sizeof text - 1, file)] = '\0';
    fclose(file);
    for (const char *at = text; *at != '\0' && !is_found; at++) {
        if (*at == '"' || *at == '\n') {
            is_inside = *at == '"' && !is_inside;
        } else if (*at == '\\') {
            at++;
        } else if (strncmp(at, word, size) == 0) {
            is_found = is_inside ? strchr("\".", at[-1]) != NULL && strchr("\".", at[size]) != NULL
                                 : is_in_field_path(text, at) && strchr(".,)", at[size]) != NULL;
        }
    }
    return is_found;
}

/* A volume of an unsupported type is refused with the type's name. */
static bool is_refused_volume(const struct schema_struct *object, const char *field)
{
    AUTO(arena_deinit) struct arena arena = {0};
    bool is_projected = strcmp(object->go_name, "v1.VolumeProjection") == 0;
    struct volume_plan plan;
    struct error error = {0};
    struct doc pod, volume;
    char text[256];

    if ((!is_projected && strcmp(object->go_name, "v1.Volume") != 0) ||
        strcmp(field, "name") == 0) {
        return false;
    }
    arena_init(&arena, 1 << 20);
    snprintf(text, sizeof text,
        is_projected ? "{\"name\":\"v\",\"projected\":{\"sources\":[{\"%s\":{}}]}}"
                     : "{\"name\":\"v\",\"%s\":{}}",
        field);
    pod = wire_vector_json("{}", &arena);
    volume = wire_vector_json(text, &arena);
    return volume_plan_make(&pod, &volume, &arena, &plan, &error) == ERR_UNSUPPORTED &&
           (is_projected || strstr(error.text, field) != NULL);
}

/* Count the lists that account for the field. */
static int count_uses(const struct schema_struct *object, const char *field)
{
    int count = 0;

    for (size_t i = 0; i < sizeof uses / sizeof *uses; i++) {
        if (strcmp(uses[i].object, object->go_name) == 0 && has_word(uses[i].fields, field)) {
            if (!is_named_in(uses[i].file, field)) {
                print_error(
                    "src/%s does not look at %s.%s\n", uses[i].file, object->go_name, field);
                return 0;
            }
            count++;
        }
    }
    return count;
}

static bool is_moot(const struct schema_struct *object, const char *field)
{
    for (size_t i = 0; i < sizeof moots / sizeof *moots; i++) {
        if (strcmp(moots[i].object, object->go_name) == 0 && strcmp(moots[i].field, field) == 0) {
            return moots[i].reason[0] != '\0';
        }
    }
    return false;
}

/* A structure whose fields are all refused needs no entry. */
static bool is_refused_whole(const struct schema_struct *object)
{
    for (uint32_t i = 0; object != NULL && i < object->field_count; i++) {
        if (refused_field_reason(object, object->fields[i].name) == NULL) {
            return false;
        }
    }
    return object != NULL;
}

TEST(every_field_of_a_pod_is_used_or_refused)
{
    const struct schema_struct *seen[SEEN_MAX] = {schema_struct_find("io.k8s.api.core.v1.PodSpec")};
    size_t count = 1;
    int unknown = 0;

    for (size_t i = 0; i < count; i++) {
        for (uint32_t k = 0; k < seen[i]->field_count; k++) {
            const struct schema_field *field = &seen[i]->fields[k];
            /* A claim that is made for the pod is an object of its own. */
            bool is_new = field->object != NULL && strcmp(field->name, "volumeClaimTemplate") != 0;
            int known;

            if (refused_field_reason(seen[i], field->name) != NULL ||
                is_refused_volume(seen[i], field->name) || is_refused_whole(field->object) ||
                is_moot(seen[i], field->name)) {
                continue;
            }
            known = count_uses(seen[i], field->name);
            if (known != 1) {
                print_error("%s.%s is known in %d places\n", seen[i]->go_name, field->name, known);
                unknown++;
            }
            for (size_t j = 0; j < count; j++) {
                is_new = is_new && seen[j] != field->object;
            }
            if (is_new) {
                assert_true(count < SEEN_MAX);
                seen[count++] = field->object;
            }
        }
    }
    assert_int_equal(unknown, 0);
}

TEST(refused_fields_are_named)
{
    static const struct {
        const char *spec, *text; /* `text` is NULL if the pod is accepted. */
    } cases[] = {
        {"\"containers\":[{\"name\":\"c\",\"securityContext\":{\"seLinuxOptions\":{"
         "\"type\":\"svirt_lxc_net_t\"}}}]",
            "securityContext.seLinuxOptions.type: SELinux labels are not supported"},
        {"\"containers\":[{\"name\":\"c\",\"securityContext\":{\"seLinuxOptions\":{"
         "\"type\":\"spc_t\",\"level\":\"s0\"}}}]",
            NULL},
        {"\"securityContext\":{\"windowsOptions\":{\"runAsUserName\":\"x\"}},"
         "\"containers\":[{\"name\":\"c\"}]",
            NULL},
        /* Fields of other containers are not checked. */
        {"\"containers\":[{\"name\":\"c\"},{\"name\":\"d\",\"volumeDevices\":[{}]}]", NULL},
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        AUTO(arena_deinit) struct arena arena = {0};
        struct error error = {0};
        struct pod_spec spec;
        struct doc pod;
        char text[1024];

        arena_init(&arena, 1 << 20);
        snprintf(text, sizeof text,
            "{\"metadata\":{\"uid\":\"u\",\"name\":\"p\",\"namespace\":\"n\"},\"spec\":{%s}}",
            cases[i].spec);
        pod = wire_vector_json(text, &arena);
        assert_int_equal(pod_spec_read(&pod, &spec), ERR_OK);
        assert_int_equal(refused_field_find(&spec, 0, true, &error),
            cases[i].text == NULL ? ERR_OK : ERR_UNSUPPORTED);
        assert_string_equal(error.text, cases[i].text == NULL ? "" : cases[i].text);
        if (strstr(error.text, "SELinux") != NULL) {
            assert_int_equal(refused_field_find(&spec, 0, false, &error), ERR_OK);
        }
    }
}
