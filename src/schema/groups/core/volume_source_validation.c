/* SPDX-License-Identifier: Apache-2.0 */
/* Validation of the volume sources that pods and PersistentVolumes share. */
#include "base/text.h"
#include "schema/validation/validate.h"

enum { TENANT_MAX = 64, INTERFACE_MAX = 64 };

/* The volume's name and the portal form the name of an iSCSI interface, whose length is limited. */
static void check_portal_length(
    struct validation *validation, const struct doc *source, const struct location *at)
{
    bool is_of_pod = at->above->kind == LOCATION_INDEX;
    const struct doc *owner =
        is_of_pod
            ? &GET(checked_pod_spec_of(validation), PodSpec.volumes)->elements[at->above->index]
            : GET(validation->object, Object.metadata);

    if (GET_TEXT(owner, Volume.name).size + 1 +
            GET_TEXT(source, ISCSIVolumeSource.targetPortal).size >
        INTERFACE_MAX) {
        validate_fail(validation, owner, is_of_pod ? at->above : PATH_TO(NULL, Object.metadata),
            FIELD(Volume.name),
            "Total length of <volume name>:<iscsi.targetPortal> must be under 64 characters if "
            "iscsi.initiatorName is specified.");
    }
}

void checked_iscsi(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    const struct doc *initiator = GET(value, ISCSIVolumeSource.initiatorName);
    const struct doc *secret = GET(value, ISCSIVolumeSource.secretRef);
    struct location at_initiator = location_field(at, "initiatorname");

    if (secret == NULL && (GET_BOOL(value, ISCSIVolumeSource.chapAuthDiscovery) ||
                              GET_BOOL(value, ISCSIVolumeSource.chapAuthSession))) {
        validate_fail_required(validation, at, FIELD(ISCSIVolumeSource.secretRef), "");
    }
    if (secret != NULL && !HAS(secret, SecretReference.name) && at->above->kind == LOCATION_FIELD) {
        validate_fail_required(validation, at, FIELD(ISCSIVolumeSource.secretRef.name), "");
    }
    if (initiator != NULL) {
        check_portal_length(validation, value, at);
        checked_syntax(validation, SCHEMA_FORMAT_iscsi_name, doc_bytes(initiator), &at_initiator);
    }
}

void checked_fibre_channel(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    bool has_targets = HAS(value, FCVolumeSource.targetWWNs),
         has_ids = HAS(value, FCVolumeSource.wwids);

    if (!has_targets && !has_ids) {
        validate_fail_required(validation, at, FIELD(FCVolumeSource.targetWWNs),
            "must specify either targetWWNs or wwids, but not both");
    } else if (has_targets && has_ids) {
        validate_fail(validation, value, at, FIELD(FCVolumeSource.targetWWNs),
            "targetWWNs and wwids can not be specified simultaneously");
    }
    if (has_targets && !HAS(value, FCVolumeSource.lun)) {
        validate_fail_required(validation, at, FIELD(FCVolumeSource.lun),
            "lun is required if targetWWNs is specified");
    }
}

void checked_flocker(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    struct bytes name = GET_TEXT(value, FlockerVolumeSource.datasetName);

    if (value->count == 0) {
        issues_required(validation->issues, at, "one of datasetName and datasetUUID is required");
    } else if (value->count > 1) {
        issues_invalid_text(validation->issues, at, bytes_of_string("resource"),
            "datasetName and datasetUUID can not be specified simultaneously");
    }
    if (name.size > 0 && memchr(name.base, '/', name.size) != NULL) {
        validate_fail(
            validation, value, at, FIELD(FlockerVolumeSource.datasetName), "must not contain '/'");
    }
}

static bool is_in_domain(struct bytes name, const char *domain)
{
    size_t size = strlen(domain);

    return name.size >= size &&
           text_is_alike(bytes_of(name.base + name.size - size, size), domain) &&
           (name.size == size || name.base[name.size - size - 1] == '.');
}

void checked_flex_options(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    for (uint32_t i = 0; i < tree_count(value); i++) {
        struct bytes key = doc_key(&value->members[i]), rest = key, domain;
        struct location below = location_key(at, key);

        if (text_next(&rest, '/', &domain) &&
            (is_in_domain(domain, "kubernetes.io") || is_in_domain(domain, "k8s.io"))) {
            issues_invalid_text(validation->issues, &below, key,
                "kubernetes.io and k8s.io namespaces are reserved");
        }
    }
}

void checked_azure_disk(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    static const char *const of_managed[] = {"/subscriptions/{sub-id}/resourcegroups/{group-name}/"
                                             "providers/microsoft.compute/disks/{disk-id}",
        NULL};
    static const char *const of_blobs[] = {
        "https://{account-name}.blob.core.windows.net/{container-name}/{disk-name}.vhd", NULL};
    bool is_managed = TEXT_IS(value, AzureDiskVolumeSource.kind, "Managed");
    struct bytes uri = GET_TEXT(value, AzureDiskVolumeSource.diskURI);

    if (!text_begins(uri, is_managed ? "/subscriptions/" : "https://")) {
        issues_unsupported(validation->issues, PATH_TO(at, AzureDiskVolumeSource.diskURI), uri,
            is_managed ? of_managed : of_blobs);
    }
}

/* Whether `text` is a comma-separated list of host:port pairs. */
static bool is_registry(struct bytes text)
{
    struct bytes address;

    while (text_next(&text, ',', &address)) {
        if (address.size == 0 || memchr(address.base, ':', address.size) == NULL) {
            return false;
        }
    }
    return true;
}

void checked_quobyte(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    if (GET_TEXT(value, QuobyteVolumeSource.registry).size > 0 &&
        GET_TEXT(value, QuobyteVolumeSource.tenant).size > TENANT_MAX) {
        validate_fail_required(validation, at, FIELD(QuobyteVolumeSource.tenant),
            "must be a UUID and may not exceed a length of 64 characters");
    } else if (!is_registry(GET_TEXT(value, QuobyteVolumeSource.registry))) {
        validate_fail(validation, value, at, FIELD(QuobyteVolumeSource.registry),
            "must be a host:port pair or multiple pairs separated by commas");
    }
}

/* A Secret reference needs a name. In a PersistentVolume, it also needs a namespace. */
void checked_secret_reference(
    struct validation *validation, const struct doc *value, const struct location *at)
{
    bool is_of_csi = text_is(at->above->name, "csi");
    bool is_of_pod = at->above->above->kind == LOCATION_INDEX;

    if (value == NULL) {
        return;
    }
    if (!HAS(value, SecretReference.name)) {
        validate_fail_required(validation, at, FIELD(SecretReference.name), "");
    } else if (is_of_csi) {
        validate_format_if_set(
            validation, value, at, FIELD(SecretReference.name), SCHEMA_FORMAT_dns_subdomain);
    }
    if (!is_of_pod && !HAS(value, SecretReference.namespace)) {
        validate_fail_required(validation, at, FIELD(SecretReference.namespace), "");
    } else if (is_of_csi) {
        validate_format_if_set(
            validation, value, at, FIELD(SecretReference.namespace), SCHEMA_FORMAT_dns_label);
    }
}
