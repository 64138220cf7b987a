/* SPDX-License-Identifier: Apache-2.0 */
#include "takeover/flag_translation.h"

#include "base/text.h"
#include "support/yaml_doc.h"
#include "unit/unit.h"

static struct findings findings;
static struct flag_files files;
static const char *scheduler = "";

static struct doc translate(const char *api, const char *manager, const char *ignored)
{
    const char *const flags[COMPONENTS] = {"", api, manager, scheduler};
    struct static_pod pods[COMPONENTS];

    for (unsigned i = 0; i < COMPONENTS; i++) {
        struct bytes text = text_format(yaml_doc_arena(),
            "spec: {containers: [{command: [x, --client-ca-file=/pki/ca.crt, %s], volumeMounts: "
            "[{name: v, mountPath: /pki}]}], volumes: [{name: v, hostPath: {path: /host}}]}",
            flags[i]);

        assert_int_equal(static_pod_parse(text, yaml_doc_arena(), &pods[i], NULL), ERR_OK);
    }
    findings = (struct findings){.tree = *yaml_doc_tree()};
    return flag_translation_run(
        pods, &files, ignored, bytes_of_string("a,kubernetes.default.svc.test"), &findings);
}

TEST(supported_flags_become_settings)
{
    struct doc settings = translate(
        "--service-cluster-ip-range=10.0.0.0/16, --kubelet-certificate-authority=/pki/k.crt",
        "--allocate-node-cidrs=true, --node-cidr-mask-size=26", "");

    assert_int_equal(findings.lines[FINDING_BLOCKER].count, 0);
    yaml_doc_assert(&settings,
        "{service-cidr: 10.0.0.0/16, kubelet-certificate-authority: /host/k.crt, "
        "node-cidr-mask-size-ipv4: '26', disable: 'dns,servicelb,local-storage', "
        "tls-san: 'a,kubernetes.default.svc.test', cluster-domain: test}");
    settings = translate("", "", "");
    assert_true(text_is(tree_text(&settings, "disable"), "dns,servicelb,local-storage,node-ipam"));
    assert_true(text_is(tree_text(&settings, "kubelet-insecure-tls"), "true"));
}

TEST(other_flags_block_unless_they_are_ignored)
{
    static const char *const flags[] = {"--unheard-of", "--service-account-lookup=False",
        "'--enable-admission-plugins=NodeRestriction,AlwaysDeny'",
        "--disable-admission-plugins=PodSecurity", "--feature-gates=ImageVolume=false",
        "--runtime-config=batch/v1=false", "--cloud-provider=aws",
        "--authorization-config=/pki/missing", "--audit-log-mode=blocking-strict",
        "--token-auth-file=/unmounted",
        "--service-account-key-file=/pki/sa.pub, --service-account-key-file=/pki/old.pub"};

    for (size_t i = 0; i < sizeof flags / sizeof flags[0]; i++) {
        (void)translate(flags[i], "", "unheard");
        assert_int_equal(findings.lines[FINDING_BLOCKER].count, 1);
    }
    (void)translate(flags[0], "", "a,unheard-of");
    assert_int_equal(findings.lines[FINDING_BLOCKER].count, 0);
}

static void assert_finding(enum finding kind, const char *part)
{
    for (uint32_t i = 0; i < findings.lines[kind].count; i++) {
        struct bytes line = doc_bytes(&findings.lines[kind].elements[i]);

        if (memmem(line.base, line.size, part, strlen(part)) != NULL) {
            return;
        }
    }
    fail_msg("no finding has \"%s\"", part);
}

/* What kind, Cluster API, KubeOne and kubespray add to kubeadm's flags. */
TEST(the_flags_of_installers_do_not_block)
{
    struct doc settings;

    scheduler = "--config=/pki/s, --tls-min-version=VersionTLS13";
    files.scheduler = *yaml_doc("{clientConnection: {qps: 1}, leaderElection: {}, extenders: []}");
    settings = translate(
        "--runtime-config=, --cloud-provider=external, --anonymous-auth=True, --apiserver-count=3, "
        "--endpoint-reconciler-type=lease, --storage-backend=etcd3, --event-ttl=1h0m0s, "
        "--service-account-lookup=True, --request-timeout=1m, "
        "'--enable-admission-plugins=RuntimeClass,ClusterTrustBundleAttest,PodTopologyLabels'",
        "--enable-hostpath-provisioner=true, --cloud-provider=external, "
        "--configure-cloud-routes=false, --terminated-pod-gc-threshold=1000, "
        "'--feature-gates=RotateKubeletServerCertificate=true,KubeletInUserNamespace=true'",
        "");
    assert_int_equal(findings.lines[FINDING_BLOCKER].count, 0);
    assert_int_equal(settings.count, 4);
    assert_finding(FINDING_DIFFERENCE, "reckon's value is 12500, not 1000");
    files.scheduler = *yaml_doc("extenders: [{urlPrefix: a}]");
    (void)translate("", "", "");
    scheduler = "";
    assert_finding(FINDING_BLOCKER, "--config: extenders is not supported");
}

TEST(security_settings_are_carried_over)
{
    struct doc settings = translate(
        "--anonymous-auth=False, --tls-min-version=VersionTLS13, --tls-cipher-suites=A, "
        "--service-account-extend-token-expiration=0, --default-not-ready-toleration-seconds=1, "
        "'--enable-admission-plugins=PodSecurity,EventRateLimit,AlwaysDeny', "
        "--admission-control-config-file=/pki/a, "
        "--requestheader-client-ca-file=/pki/p, --requestheader-username-headers=U",
        "--cluster-signing-duration=24h", "enable-admission-plugins");

    assert_int_equal(findings.lines[FINDING_BLOCKER].count, 0);
    assert_finding(FINDING_DIFFERENCE, "AlwaysDeny is ignored");
    yaml_doc_assert(&settings,
        "{anonymous-auth: 'false', tls-min-version: VersionTLS13, tls-cipher-suites: A, "
        "service-account-extend-token-expiration: 'false', default-not-ready-toleration-seconds: "
        "'1', enable-admission-plugins: EventRateLimit, "
        "admission-control-config-file: /host/a, admission-control-config-mounts: /pki=/host, "
        "requestheader-client-ca-file: /host/p, "
        "requestheader-username-headers: U, certificate-ttl-minutes: '1440', kubelet-insecure-tls: "
        "'true', "
        "disable: 'dns,servicelb,local-storage,node-ipam', tls-san: "
        "'a,kubernetes.default.svc.test', cluster-domain: test}");
}

TEST(resources_that_cannot_be_encrypted_block_by_name)
{
    struct doc settings;

    files.encryption =
        *yaml_doc("resources: [{resources: [events], providers: [{identity: {}}]}, "
                  "{resources: [secrets, a.b.c, pods, '*.*'], providers: [{kms: {}}]}]");
    (void)translate("--encryption-provider-config=/pki/e", "", "");
    assert_int_equal(findings.lines[FINDING_BLOCKER].count, 3);
    assert_finding(FINDING_BLOCKER, "encrypting pods is not supported");
    settings = translate("--encryption-provider-config=/pki/e", "", "encryption-provider-config");
    assert_int_equal(findings.lines[FINDING_BLOCKER].count, 0);
    assert_true(
        text_is(tree_text(&settings, "encrypt-resources"), "a.b.c,configmaps,custom-resources"));
}
