/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/takeover/flag_translation.h"

#include "base/text.h"
#include "cli/recovery/backup_flags.h"

enum action {
    COPY,      /* Copy to the setting of the same name, or to the one that `detail` names. */
    COPY_PATH, /* Copy the value, translated from a container path to a host path. */
    ACCEPT,    /* Ignore: it is handled elsewhere, or meaningless without its component. */
    NOTE,      /* Report the difference that `detail` describes. */
    ONLY,      /* The value must be one of the space-separated words in `detail`. */
    SUBSET,    /* Each comma-separated item must be one of the words in `detail`. */
    PKI_FILE   /* The file must be in the CA's directory, with a name listed in `detail`. */
};

struct rule {
    enum component component; /* COMPONENTS matches every component. */
    enum action action;
    const char *names; /* Separated by spaces. */
    const char *detail;
};

static const struct rule rules[] = {
    {COMPONENTS, ACCEPT,
        "bind-address secure-port profiling v vmodule logging-format kubeconfig "
        "authentication-kubeconfig authorization-kubeconfig leader-elect "
        "leader-elect-lease-duration leader-elect-renew-deadline leader-elect-retry-period "
        "kube-api-qps kube-api-burst tls-cert-file tls-private-key-file",
        NULL},
    {COMPONENTS, PKI_FILE, "client-ca-file root-ca-file cluster-signing-cert-file", "ca.crt"},
    {COMPONENTS, PKI_FILE, "cluster-signing-key-file", "ca.key"},
    {COMPONENTS, PKI_FILE, "service-account-key-file", "sa.pub sa.key"},
    {COMPONENTS, PKI_FILE, "service-account-signing-key-file service-account-private-key-file",
        "sa.key"},
    {COMPONENTS, PKI_FILE, "requestheader-client-ca-file", "front-proxy-ca.crt"},
    {COMPONENTS, ONLY, "tls-min-version", "VersionTLS12"},
    {COMPONENT_APISERVER, ACCEPT,
        "advertise-address etcd-servers etcd-cafile etcd-certfile etcd-keyfile "
        "etcd-compaction-interval kubelet-client-certificate kubelet-client-key "
        "proxy-client-cert-file proxy-client-key-file requestheader-allowed-names "
        "enable-aggregator-routing watch-cache watch-cache-sizes "
        "encryption-provider-config-automatic-reload shutdown-watch-termination-grace-period",
        NULL},
    {COMPONENT_APISERVER, COPY,
        "api-audiences service-account-issuer service-account-jwks-uri service-node-port-range "
        "enable-bootstrap-token-auth kubelet-preferred-address-types oidc-issuer-url "
        "oidc-client-id oidc-username-claim oidc-username-prefix oidc-groups-claim "
        "oidc-groups-prefix oidc-required-claim oidc-signing-algs "
        "authentication-token-webhook-version authentication-token-webhook-cache-ttl "
        "authorization-webhook-version authorization-webhook-cache-authorized-ttl "
        "authorization-webhook-cache-unauthorized-ttl audit-log-maxage audit-log-maxbackup "
        "audit-log-maxsize",
        NULL},
    {COMPONENT_APISERVER, COPY, "service-cluster-ip-range", "service-cidr"},
    {COMPONENT_APISERVER, COPY_PATH,
        "kubelet-certificate-authority token-auth-file authentication-config oidc-ca-file "
        "authentication-token-webhook-config-file authorization-webhook-config-file "
        "admission-control-config-file audit-log-path audit-policy-file audit-webhook-config-file",
        NULL},
    {COMPONENT_APISERVER, NOTE, "encryption-provider-config",
        "reckon encrypts only the values of Secrets, with its own keys"},
    {COMPONENT_APISERVER, NOTE,
        "max-requests-inflight max-mutating-requests-inflight request-timeout event-ttl "
        "goaway-chance",
        "reckon uses its own limit"},
    {COMPONENT_APISERVER, ONLY, "allow-privileged anonymous-auth service-account-lookup", "true"},
    {COMPONENT_APISERVER, ONLY, "authorization-mode", "Node,RBAC Node,RBAC,Webhook"},
    {COMPONENT_APISERVER, ONLY, "requestheader-username-headers", "X-Remote-User"},
    {COMPONENT_APISERVER, ONLY, "requestheader-group-headers", "X-Remote-Group"},
    {COMPONENT_APISERVER, ONLY, "requestheader-extra-headers-prefix", "X-Remote-Extra-"},
    {COMPONENT_APISERVER, SUBSET, "enable-admission-plugins",
        "NodeRestriction NamespaceLifecycle LimitRanger ServiceAccount ResourceQuota PodSecurity "
        "Priority DefaultStorageClass DefaultTolerationSeconds MutatingAdmissionWebhook "
        "ValidatingAdmissionWebhook ValidatingAdmissionPolicy DenyServiceExternalIPs"},
    {COMPONENT_MANAGER, ACCEPT,
        "allocate-node-cidrs cluster-name service-cluster-ip-range use-service-account-credentials "
        "flex-volume-plugin-dir",
        NULL},
    {COMPONENT_MANAGER, COPY, "cluster-cidr node-cidr-mask-size-ipv4 node-cidr-mask-size-ipv6",
        NULL},
    {COMPONENT_MANAGER, COPY, "node-cidr-mask-size", "node-cidr-mask-size-ipv4"},
    {COMPONENT_MANAGER, NOTE,
        "terminated-pod-gc-threshold node-monitor-period node-monitor-grace-period "
        "cluster-signing-duration",
        "reckon uses its own default"},
    {COMPONENT_MANAGER, SUBSET, "controllers", "* bootstrapsigner tokencleaner"},
};

struct translation {
    const struct static_pod *pods;
    struct findings *findings;
    struct doc settings;
};

static bool has_item(const char *list, char separator, struct bytes wanted)
{
    struct bytes rest = bytes_of_string(list), item;

    while (text_next(&rest, separator, &item)) {
        if (bytes_are_equal(item, wanted)) {
            return true;
        }
    }
    return false;
}

static bool is_subset(struct bytes list, const char *allowed)
{
    struct bytes item;

    while (text_next(&list, ',', &item)) {
        if (!has_item(allowed, ' ', item)) {
            return false;
        }
    }
    return true;
}

static bool is_pki_file(const struct translation *translation, const char *path, const char *names)
{
    const char *ca = static_pod_path(&translation->pods[COMPONENT_APISERVER], "client-ca-file");
    const char *slash = strrchr(ca, '/');
    size_t size = slash != NULL ? (size_t)(slash + 1 - ca) : 0;

    return strncmp(path, ca, size) == 0 && has_item(names, ' ', bytes_of_string(path + size));
}

static void set(struct translation *translation, const char *name, const char *value)
{
    tree_set(&translation->findings->tree, &translation->settings, name, doc_text(value));
}

/* Returns whether the flag is supported. */
static bool apply(struct translation *translation, const struct rule *rule,
    enum component component, const char *name)
{
    const char *value = static_pod_flag(&translation->pods[component], name, "");
    const char *path =
        strcmp(value, "-") == 0 ? value : static_pod_path(&translation->pods[component], name);
    struct error error;

    switch (rule->action) {
    case COPY:
        set(translation, rule->detail != NULL ? rule->detail : name, value);
        return true;
    case COPY_PATH:
        if (path[0] != '\0') {
            set(translation, name, path);
        }
        if (backup_flags_check_sandbox(path, &error) != ERR_OK) {
            findings_add(translation->findings, FINDING_BLOCKER, "--%s: %s", name, error.text);
        }
        return path[0] != '\0';
    case NOTE:
        findings_add(translation->findings, FINDING_DIFFERENCE, "%s --%s: %s",
            static_pod_names[component], name, rule->detail);
        return true;
    case ONLY:
        return has_item(rule->detail, ' ', bytes_of_string(value));
    case SUBSET:
        return is_subset(bytes_of_string(value), rule->detail);
    case PKI_FILE:
        return is_pki_file(translation, path, rule->detail);
    case ACCEPT:
        break;
    }
    return true;
}

static bool translate(struct translation *translation, enum component component, struct bytes name)
{
    struct bytes text = text_format(translation->findings->tree.arena, "%.*s", TEXT_OF(name));

    for (size_t i = 0; i < sizeof rules / sizeof rules[0]; i++) {
        if ((rules[i].component == component || rules[i].component == COMPONENTS) &&
            has_item(rules[i].names, ' ', text)) {
            return apply(translation, &rules[i], component, (const char *)text.base);
        }
    }
    return false;
}

/* Add the settings that do not map directly to a flag, such as those implied by a missing flag or
 * by the SANs of the API server's certificate (`api_names`). */
static void add_implied(struct translation *translation, struct bytes api_names)
{
    static const char service[] = "kubernetes.default.svc.";
    const struct static_pod *api = &translation->pods[COMPONENT_APISERVER];
    const char *allocates =
        static_pod_flag(&translation->pods[COMPONENT_MANAGER], "allocate-node-cidrs", "");
    struct tree *tree = &translation->findings->tree;
    struct bytes name;

    set(translation, "disable",
        strcmp(allocates, "true") == 0 ? "dns,servicelb,local-storage"
                                       : "dns,servicelb,local-storage,node-ipam");
    if (static_pod_flag(api, "kubelet-certificate-authority", NULL) == NULL) {
        set(translation, "kubelet-insecure-tls", "true");
    }
    if (has_item(static_pod_flag(api, "enable-admission-plugins", ""), ',',
            bytes_of_string("DenyServiceExternalIPs"))) {
        set(translation, "deny-external-ips", "true");
    }
    if (static_pod_flag(api, "audit-policy-file", NULL) != NULL) {
        findings_add(translation->findings, FINDING_DIFFERENCE,
            "audit events cover writes, exec, reads of Secrets and denials, but no other requests");
    }
    if (static_pod_flag(api, "authorization-mode", NULL) == NULL) {
        findings_add(translation->findings, FINDING_DIFFERENCE,
            "requests are authorized as with --authorization-mode=Node,RBAC");
    }
    tree_set(
        tree, &translation->settings, "tls-san", tree_format(tree, "%.*s", TEXT_OF(api_names)));
    while (text_next(&api_names, ',', &name)) {
        if (text_begins(name, service)) {
            name = bytes_of(name.base + strlen(service), name.size - strlen(service));
            tree_set(tree, &translation->settings, "cluster-domain",
                tree_format(tree, "%.*s", TEXT_OF(name)));
        }
    }
}

struct doc flag_translation_run(const struct static_pod pods[COMPONENTS], const char *ignored,
    struct bytes api_names, struct findings *findings)
{
    struct translation translation = {.pods = pods, .findings = findings, .settings = doc_object()};

    for (enum component component = COMPONENT_APISERVER; component < COMPONENTS; component++) {
        for (uint32_t i = 0; i < pods[component].flags.count; i++) {
            const struct doc_member *flag = &pods[component].flags.members[i];
            struct bytes name = doc_key(flag);

            if (has_item(ignored, ',', name)) {
                findings_add(findings, FINDING_DIFFERENCE, "%s --%.*s is ignored",
                    static_pod_names[component], TEXT_OF(name));
            } else if (flag->value.count > 0 && !translate(&translation, component, name)) {
                findings_add(findings, FINDING_BLOCKER,
                    "%s --%.*s=%s is not supported; to proceed without it, add --ignore-flags %.*s",
                    static_pod_names[component], TEXT_OF(name), (const char *)flag->value.text,
                    TEXT_OF(name));
            }
        }
    }
    add_implied(&translation, api_names);
    return translation.settings;
}
